/**
 * One request and its answer. What the server sends waits here until the client has room for it;
 * what the client sends is given on at once, and no more comes than its reader has asked for.
 */
import { EMPTY_BYTES } from '../encoding/bytes';
import { ERROR, FLAG, FRAME, Http2Error, WINDOW_BYTES_MAX } from './frames';
import { SendQueue } from './send-queue';

/** Whoever the request is for. */
export interface StreamReader {
  /** A piece of the body; may be kept. */
  onData(piece: Uint8Array): void;
  /** The client has sent everything. */
  onEnd(): void;
  /** All that waited for the client has left. */
  onDrain(): void;
  /** The stream is over, however it ended. Nothing follows. */
  onClose(): void;
}

/** What a stream needs of its connection. */
export interface StreamLink {
  /** What a client may send on a stream before it is read. */
  readonly windowBytes: number;
  /** Bytes of data that may be sent now, in one frame. */
  readonly sendable: number;
  write(type: number, flags: number, streamId: number, payload: Uint8Array): void;
  /** Counts data against the connection's window. */
  sent(bytes: number): void;
  /** {@link Http2Stream.resume} is to be called when the connection has room. */
  waits(stream: Http2Stream): void;
  /** So much more waits for the client, or less. */
  queued(bytes: number): void;
  closed(stream: Http2Stream): void;
}

/** By default a request of the usual size comes in one go. */
export const STREAM_WINDOW_BYTES = 256 * 1024;

/** The server's side of a stream. */
export class Http2Stream {
  readonly id: number;
  /** Of its request, held as long as it lasts. */
  readonly headerBytes: number;
  readonly #link: StreamLink;
  #reader: StreamReader | undefined;
  #sendWindow: number;
  /** Received, and not granted again. */
  #received = 0;
  readonly #queue = new SendQueue();
  /** Of the first piece in the queue, what has left. */
  #sentOfFirst = 0;
  /** What the connection was told of the queue. */
  #toldBytes = 0;
  /** Undefined before the answer ends. */
  #trailers: Uint8Array | undefined;
  #isReadToEnd = false;
  #isClosed = false;
  #hasResponded = false;

  constructor(id: number, sendWindow: number, headerBytes: number, link: StreamLink) {
    this.id = id;
    this.headerBytes = headerBytes;
    this.#sendWindow = sendWindow;
    this.#link = link;
  }

  /** What the answer takes that waits for the client. */
  get queuedBytes(): number {
    return this.#queue.heldBytes;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasResponded(): boolean {
    return this.#hasResponded;
  }

  /** Says who reads; before anything arrives. */
  attach(reader: StreamReader): void {
    this.#reader = reader;
  }

  /** Begins the answer. */
  respond(headers: Uint8Array): void {
    if (this.#isClosed) return;
    this.#hasResponded = true;
    this.#link.write(FRAME.headers, FLAG.endHeaders, this.id, headers);
  }

  /** Sends a piece of the answer, which must not change any more. */
  write(piece: Uint8Array): void {
    if (this.#isClosed || this.#trailers !== undefined || piece.length === 0) return;
    // What leaves at once, as most answers do, is never queued.
    const sent = this.#queue.first === undefined ? this.#sendFrom(piece, 0) : 0;
    if (sent === piece.length) return;
    if (this.#queue.first === undefined) this.#sentOfFirst = sent;
    this.#queue.push(piece);
    this.#tell();
  }

  /** Ends the answer, with headers behind it or without. */
  end(trailers = EMPTY_BYTES): void {
    if (this.#isClosed || this.#trailers !== undefined) return;
    this.#trailers = trailers;
    this.#send();
  }

  /** Gives the client room for as much as it has sent. */
  grant(): void {
    if (this.#isReadToEnd || this.#isClosed || this.#received < this.#link.windowBytes / 2) return;
    this.#link.write(FRAME.windowUpdate, 0, this.id, uint32(this.#received));
    this.#received = 0;
  }

  /** Ends the stream at once. */
  reset(code: keyof typeof ERROR): void {
    if (this.#isClosed) return;
    this.#link.write(FRAME.resetStream, 0, this.id, uint32(ERROR[code]));
    this.close();
  }

  /** The stream is over, and so is whatever waits for it. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#queue.clear();
    this.#tell();
    this.#link.closed(this);
    const reader = this.#reader;
    // Whatever still knows the stream, as V8 may for long, holds nothing of the request by it.
    this.#reader = undefined;
    reader?.onClose();
  }

  /**
   * Takes data from the client; `bytes` counts padding as well. Who breaks the rules of a stream
   * loses the connection: else it could have its requests reset, and their work go on, at will.
   */
  receive(piece: Uint8Array, bytes: number): void {
    this.#received += bytes;
    if (this.#isReadToEnd) throw new Http2Error('streamClosed', 'data after its end');
    if (this.#received > this.#link.windowBytes) {
      throw new Http2Error('flowControlError', 'more data than its window admits');
    }
    if (piece.length > 0) this.#reader?.onData(piece);
  }

  /** The client has sent everything. */
  receiveEnd(): void {
    if (this.#isClosed) return;
    if (this.#isReadToEnd) throw new Http2Error('streamClosed', 'a second end');
    this.#isReadToEnd = true;
    this.#reader?.onEnd();
  }

  /** The client has room for more. */
  widen(bytes: number): void {
    this.#sendWindow += bytes;
    if (this.#sendWindow > WINDOW_BYTES_MAX) {
      throw new Http2Error('flowControlError', 'a window is too large');
    }
    if (bytes > 0) this.resume();
  }

  /** Sends what waits, as far as there is room. */
  resume(): void {
    if (this.#queue.heldBytes === 0) return;
    this.#send();
    this.#tell();
    if (this.#queue.heldBytes === 0 && !this.#isClosed) this.#reader?.onDrain();
  }

  #tell(): void {
    const bytes = this.#queue.heldBytes - this.#toldBytes;
    if (bytes === 0) return;
    this.#toldBytes += bytes;
    this.#link.queued(bytes);
  }

  #send(): void {
    for (let piece = this.#queue.first; piece !== undefined; piece = this.#queue.first) {
      this.#sentOfFirst = this.#sendFrom(piece, this.#sentOfFirst);
      if (this.#sentOfFirst < piece.length) return;
      this.#queue.shift();
      this.#sentOfFirst = 0;
    }
    if (this.#trailers !== undefined) this.#finish(this.#trailers);
  }

  /** Sends what there is room for, and returns where the rest begins. */
  #sendFrom(piece: Uint8Array, start: number): number {
    let at = start;
    while (at < piece.length) {
      const bytes = Math.min(piece.length - at, this.#sendWindow, this.#link.sendable);
      if (bytes <= 0) {
        // Its own window resumes it by itself.
        if (this.#sendWindow > 0) this.#link.waits(this);
        break;
      }
      const part = bytes === piece.length ? piece : piece.subarray(at, at + bytes);
      this.#link.write(FRAME.data, 0, this.id, part);
      this.#link.sent(bytes);
      this.#sendWindow -= bytes;
      at += bytes;
    }
    return at;
  }

  #finish(trailers: Uint8Array): void {
    if (trailers.length === 0) this.#link.write(FRAME.data, FLAG.endStream, this.id, trailers);
    else {
      this.#link.write(FRAME.headers, FLAG.endHeaders | FLAG.endStream, this.id, trailers);
    }
    // Whatever the client still has to say, nobody wants it.
    if (this.#isReadToEnd) this.close();
    else this.reset('noError');
  }
}

/** Four bytes, as windows and reasons are written. */
export function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}

/** What {@link uint32} wrote. */
export function readUint32(bytes: Uint8Array, at = 0): number {
  if (at + 4 > bytes.length) throw new Http2Error('frameSizeError', 'a frame is too short');
  const [a = 0, b = 0, c = 0, d = 0] = bytes.subarray(at, at + 4);
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
}
