/**
 * The server's end of an HTTP/2 connection (RFC 9113), as much of it as clients of gRPC use. Node's
 * own costs 100 µs of CPU a call, more than all else that a write takes on three members; this one
 * a tenth of that (`npm run bench -- etcd`). It holds nothing for a client but what the windows of
 * its streams admit.
 */
import type { Socket } from 'node:net';
import { concatBytes, EMPTY_BYTES } from '../encoding/bytes';
import type { Clock } from '../ports/clock';
import {
  ERROR,
  FLAG,
  FRAME,
  FrameWriter,
  HEAD_BYTES,
  Http2Error,
  PAYLOAD_BYTES_MAX,
  SETTING,
  WINDOW_BYTES_MAX,
} from './frames';
import { checkPlace, unpadded } from './frame-rules';
import { HEADER_BYTES_MAX, HeaderDecoder, type Http2Headers } from './headers';
import {
  Http2Stream,
  readUint32,
  STREAM_WINDOW_BYTES,
  uint32,
  type StreamLink,
  type StreamReader,
} from './stream';

/** What a connection is made of. */
export interface Http2ConnectionOptions {
  readonly clock: Clock;
  /** Requests at once; those beyond wait at the client. Default 16,384. */
  readonly streamsMax?: number;
  /** What a client may send on a stream before it is read. Default 256 KiB. */
  readonly windowBytes?: number;
  /** What joins several values of a header, by its name; `, ` by default. */
  readonly separator?: (name: string) => string;
  /** A request has begun: who reads it. */
  readonly onStream: (stream: Http2Stream, headers: Http2Headers) => StreamReader;
  /** So many more bytes wait for the client, or less. */
  readonly onQueued: (bytes: number) => void;
  readonly onClose: () => void;
}

/** Headers so far, and the flags of their first frame. */
interface HeaderBlock {
  readonly streamId: number;
  readonly flags: number;
  readonly pieces: Uint8Array[];
  /** With the heads of the frames: also empty ones come to an end. */
  bytes: number;
}

/** What every client says first. */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const STREAMS_MAX = 16_384;
/**
 * Headers of the calls of one connection, which stay while those last: four times what as many
 * calls of gRPC have. A call beyond is refused.
 */
const HEADERS_HELD_BYTES_MAX = 16 * 1024 * 1024;
/** Before the first headers: none are to be remembered, be the client's limit what it may. */
const NO_TABLE = Uint8Array.of(0x20);
/** Of all streams together: data is read as it comes, or its stream's own window ends. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const FIRST_WINDOW_BYTES = 65_535;
/** For a last word to somebody who may not listen, and for answers that are still on their way. */
const GOODBYE_MS = 1_000;
const LAST_ANSWERS_MS = 30_000;
/**
 * Whoever asks and takes it back makes work that no window bounds, and so does who changes the
 * windows of all streams: some at once, then a rate.
 */
const EXTRAS_AT_ONCE = 4_000;
const EXTRAS_A_SECOND = 100;
/** One client. */
export class Http2Connection implements StreamLink {
  readonly windowBytes: number;
  readonly #socket: Socket;
  readonly #options: Http2ConnectionOptions;
  readonly #output: FrameWriter;
  readonly #headers: HeaderDecoder;
  readonly #streamsMax: number;
  readonly #streams = new Map<number, Http2Stream>();
  #heldHeaderBytes = 0;
  /** Those that have more to send than there is room for. */
  readonly #waiting = new Set<Http2Stream>();
  #rest: Buffer = Buffer.alloc(0);
  #hasPreface = false;
  /** Continues in the next frame. */
  #block: HeaderBlock | undefined;
  #lastId = 0;
  #received = 0;
  #sendWindow = FIRST_WINDOW_BYTES;
  #streamWindow = FIRST_WINDOW_BYTES;
  #extrasLeft = EXTRAS_AT_ONCE;
  #extraMs = 0;
  #hasSentHeaders = false;
  #isClosing = false;
  #isOver = false;

  constructor(socket: Socket, options: Http2ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#output = new FrameWriter(socket, options.clock);
    this.#headers = new HeaderDecoder(options.separator);
    this.#streamsMax = options.streamsMax ?? STREAMS_MAX;
    this.windowBytes = options.windowBytes ?? STREAM_WINDOW_BYTES;
    socket.on('data', (bytes: Buffer) => this.#read(bytes));
    socket.on('drain', () => this.#resume());
    socket.on('error', () => socket.destroy());
    // Nobody says goodbye and still listens.
    socket.once('end', () => socket.destroy());
    socket.once('close', () => this.#over());
    const settings = [
      [SETTING.streamsMax, this.#streamsMax],
      [SETTING.windowBytes, this.windowBytes],
      [SETTING.headerBytesMax, HEADER_BYTES_MAX],
    ] as const;
    const payload = settings.flatMap(([name, value]) => [0, name, ...uint32(value)]);
    this.write(FRAME.settings, 0, 0, Uint8Array.from(payload));
    this.write(FRAME.windowUpdate, 0, 0, uint32(WINDOW_BYTES - FIRST_WINDOW_BYTES));
  }

  get sendable(): number {
    return this.#output.isFull ? 0 : Math.min(this.#sendWindow, PAYLOAD_BYTES_MAX);
  }

  /** Whether no request is under way. */
  get isIdle(): boolean {
    return this.#streams.size === 0;
  }

  write(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    if (this.#isOver) return;
    const isFirst = type === FRAME.headers && !this.#hasSentHeaders;
    if (isFirst) this.#hasSentHeaders = true;
    this.#output.write(type, flags, streamId, isFirst ? concatBytes(NO_TABLE, payload) : payload);
  }

  sent(bytes: number): void {
    this.#sendWindow -= bytes;
  }

  waits(stream: Http2Stream): void {
    this.#waiting.add(stream);
  }

  queued(bytes: number): void {
    this.#options.onQueued(bytes);
  }

  closed(stream: Http2Stream): void {
    if (this.#streams.delete(stream.id)) this.#heldHeaderBytes -= stream.headerBytes;
    this.#waiting.delete(stream);
    if (this.#isClosing && this.#streams.size === 0) this.#hangUp(LAST_ANSWERS_MS);
  }

  /** Takes no new requests, and hangs up when those that there are have ended. */
  close(): void {
    if (this.#isClosing || this.#isOver) return;
    this.#isClosing = true;
    this.#sayGoodbye('noError');
    if (this.#streams.size === 0) this.#hangUp(LAST_ANSWERS_MS);
  }

  /** Hangs up. */
  destroy(): void {
    this.#socket.destroy();
  }

  #over(): void {
    this.#isOver = true;
    for (const stream of [...this.#streams.values()]) stream.close();
    this.#options.onClose();
  }

  #sayGoodbye(code: keyof typeof ERROR): void {
    this.write(FRAME.goAway, 0, 0, concatBytes(uint32(this.#lastId), uint32(ERROR[code])));
  }

  /** Cuts a client that has not read all after `ms`, and one that has but stays soon after. */
  #hangUp(ms: number): void {
    this.#output.flush();
    this.#isOver = true;
    const { clock } = this.#options;
    const destroy = (): void => void this.#socket.destroy();
    let cancel = clock.after(ms, destroy);
    this.#socket.once('close', () => cancel());
    this.#socket.end(() => {
      cancel();
      cancel = clock.after(GOODBYE_MS, destroy);
    });
  }

  #read(piece: Buffer): void {
    if (this.#isOver) return;
    try {
      this.#rest = this.#readFrames(
        this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]),
      );
      if (this.#output.isFlooded) throw new Http2Error('enhanceYourCalm', 'answers are not read');
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#sayGoodbye(error.code);
      this.#hangUp(GOODBYE_MS);
    }
  }

  /** Returns what is no whole frame yet. */
  #readFrames(bytes: Buffer): Buffer {
    let at = 0;
    if (!this.#hasPreface) {
      if (bytes.length < PREFACE.length) return bytes;
      if (!bytes.subarray(0, PREFACE.length).equals(PREFACE)) {
        throw new Http2Error('protocolError', 'this is not HTTP/2');
      }
      this.#hasPreface = true;
      at = PREFACE.length;
    }
    while (at + HEAD_BYTES <= bytes.length && !this.#isOver) {
      const length = bytes.readUIntBE(at, 3);
      if (length > PAYLOAD_BYTES_MAX) throw new Http2Error('frameSizeError', 'a frame is too long');
      const end = at + HEAD_BYTES + length;
      if (end > bytes.length) break;
      const [type = 0, flags = 0] = [bytes[at + 3], bytes[at + 4]];
      const streamId = bytes.readUInt32BE(at + 5) & 0x7fff_ffff;
      this.#readFrame(type, flags, streamId, bytes.subarray(at + HEAD_BYTES, end));
      at = end;
    }
    return bytes.subarray(at);
  }

  #readFrame(type: number, flags: number, streamId: number, payload: Buffer): void {
    this.#check(type, streamId, payload);
    switch (type) {
      case FRAME.data:
        this.#readData(flags, streamId, payload);
        return;
      case FRAME.headers: {
        const padded = unpadded(flags, payload);
        const piece = (flags & FLAG.priority) === 0 ? padded : padded.subarray(5);
        this.#readBlock({ streamId, flags, pieces: [], bytes: 0 }, piece, flags);
        return;
      }
      case FRAME.continuation: {
        const begun = this.#block;
        if (begun?.streamId !== streamId)
          throw new Http2Error('protocolError', 'nothing continues');
        this.#readBlock(begun, payload, flags);
        return;
      }
      case FRAME.resetStream:
        this.#countExtra();
        this.#streams.get(streamId)?.close();
        return;
      case FRAME.settings:
        if ((flags & FLAG.ack) === 0) this.#readSettings(payload);
        return;
      case FRAME.ping:
        if ((flags & FLAG.ack) === 0) this.write(FRAME.ping, FLAG.ack, 0, payload);
        return;
      case FRAME.windowUpdate:
        this.#widen(streamId, readUint32(payload) & 0x7fff_ffff);
        return;
      case FRAME.pushPromise:
        throw new Http2Error('protocolError', 'a client promises nothing');
      default:
      // What has no meaning here, or none yet, is passed over.
    }
  }

  /** Whether such a frame may come now. */
  #check(type: number, streamId: number, { length }: Buffer): void {
    if (this.#block !== undefined && type !== FRAME.continuation) {
      throw new Http2Error('protocolError', 'headers do not continue');
    }
    checkPlace(type, streamId, length, this.#lastId);
  }

  #readData(flags: number, streamId: number, payload: Buffer): void {
    this.#received += payload.length;
    if (this.#received > WINDOW_BYTES) throw new Http2Error('flowControlError', 'too much data');
    if (this.#received >= WINDOW_BYTES / 2) {
      this.write(FRAME.windowUpdate, 0, 0, uint32(this.#received));
      this.#received = 0;
    }
    // Of a stream that is over something may still be under way.
    const stream = this.#streams.get(streamId);
    stream?.receive(unpadded(flags, payload), payload.length);
    if ((flags & FLAG.endStream) !== 0) stream?.receiveEnd();
  }

  #readBlock(block: HeaderBlock, piece: Uint8Array, flags: number): void {
    block.pieces.push(piece);
    block.bytes += HEAD_BYTES + piece.length;
    if (block.bytes > HEADER_BYTES_MAX) {
      throw new Http2Error('enhanceYourCalm', 'too many headers');
    }
    if ((flags & FLAG.endHeaders) === 0) {
      this.#block = block;
      return;
    }
    this.#block = undefined;
    // Also where nobody wants them: the next ones may refer to them.
    const headers = this.#headers.decode(concatBytes(...block.pieces));
    const isEnd = (block.flags & FLAG.endStream) !== 0;
    if (block.streamId > this.#lastId) this.#open(block.streamId, headers);
    else if (!isEnd) throw new Http2Error('protocolError', 'headers inside a body');
    if (isEnd) this.#streams.get(block.streamId)?.receiveEnd();
  }

  #open(streamId: number, headers: Http2Headers): void {
    if (streamId % 2 === 0) throw new Http2Error('protocolError', 'a client has odd streams');
    this.#lastId = streamId;
    const headerBytes = this.#headers.bytes;
    const isFull =
      this.#streams.size >= this.#streamsMax ||
      this.#heldHeaderBytes + headerBytes > HEADERS_HELD_BYTES_MAX;
    if (this.#isClosing || isFull) {
      this.write(FRAME.resetStream, 0, streamId, uint32(ERROR.refusedStream));
      return;
    }
    const stream = new Http2Stream(streamId, this.#streamWindow, headerBytes, this);
    this.#streams.set(streamId, stream);
    this.#heldHeaderBytes += headerBytes;
    stream.attach(this.#options.onStream(stream, headers));
  }

  #readSettings(payload: Buffer): void {
    if (payload.length % 6 !== 0) throw new Http2Error('frameSizeError', 'settings are cut');
    let bytes = this.#streamWindow;
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) === SETTING.windowBytes) bytes = readUint32(payload, at + 2);
    }
    if (bytes > WINDOW_BYTES_MAX) throw new Http2Error('flowControlError', 'a window is too large');
    const more = bytes - this.#streamWindow;
    this.#streamWindow = bytes;
    if (more !== 0) {
      this.#countExtra();
      for (const stream of [...this.#streams.values()]) stream.widen(more);
    }
    this.write(FRAME.settings, FLAG.ack, 0, EMPTY_BYTES);
  }

  #widen(streamId: number, bytes: number): void {
    if (bytes === 0) throw new Http2Error('protocolError', 'a window that grows by nothing');
    if (streamId !== 0) {
      this.#streams.get(streamId)?.widen(bytes);
      return;
    }
    this.#sendWindow += bytes;
    if (this.#sendWindow > WINDOW_BYTES_MAX) {
      throw new Http2Error('flowControlError', 'a window cannot be so large');
    }
    this.#resume();
  }

  /** Streams take turns where there is not room for all. */
  #resume(): void {
    for (const stream of this.#waiting) {
      if (this.sendable === 0) return;
      this.#waiting.delete(stream);
      stream.resume();
    }
  }

  #countExtra(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const refilled = this.#extrasLeft + ((nowMs - this.#extraMs) / 1_000) * EXTRAS_A_SECOND;
    this.#extrasLeft = Math.min(EXTRAS_AT_ONCE, refilled) - 1;
    this.#extraMs = nowMs;
    if (this.#extrasLeft < 0) throw new Http2Error('enhanceYourCalm', 'too much is taken back');
  }
}
