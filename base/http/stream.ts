/**
 * One request on a `node:http2` stream, with memory accounting in both directions. Unlike Node's
 * stream, it may be used after the client has reset it, and never reports a truncated body as
 * complete.
 */
/* eslint-disable no-restricted-globals -- orders work against Node's own stream callbacks */
import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { Duplex, Readable } from 'node:stream';
import { reuseChunk } from '../encoding/chunk-pool';
import type { Clock } from '../ports/clock';
import { SendQueue } from './send-queue';
import type { Sender, SendTurns } from './send-turns';

/** The consumer of a request. */
export interface StreamReader {
  /** A chunk of the body. It shares memory with the socket's read buffer: copy it to keep it. */
  onData(chunk: Uint8Array): void;
  /** The body is complete. */
  onEnd(): void;
  /** Everything queued for the client has been sent. */
  onDrain(): void;
  /** The response is complete, or the stream was reset. Nothing follows. */
  onClose(): void;
}

export interface StreamOptions {
  readonly clock: Clock;
  readonly turns: SendTurns;
  readonly onQueued: (bytes: number) => void;
  readonly onSent: ((bytes: number) => void) | undefined;
  /** The last data of a response is being written, and trailers follow. */
  readonly onTrailersDue: () => void;
}

const RESET_CODES = {
  cancel: constants.NGHTTP2_CANCEL,
  internalError: constants.NGHTTP2_INTERNAL_ERROR,
  refusedStream: constants.NGHTTP2_REFUSED_STREAM,
} as const;

/** Body bytes delivered without a call of `grant`. */
const READ_AHEAD_BYTES = 64 * 1024;
/** A batch of more chunks, such as watch events, is cheaper to copy than to write one by one. */
const SEPARATE_CHUNKS_MAX = 32;
/**
 * How long the rest of a request body is discarded after the response, before the stream is reset
 * (RFC 9113 8.1). curl loses a response that arrives together with the reset.
 */
const DISCARD_MS = 1_000;
/** Options of `respond`. Node.js would add a missing `endStream` to a copy. */
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false, endStream: false };
const WITHOUT_TRAILERS = { waitForTrailers: false, sendDate: true, endStream: false };

/** The server's side of a stream. */
export class Http2Stream implements Sender {
  /** Told of each change in {@link queuedBytes}, as the connection is. */
  onQueued: ((bytes: number) => void) | undefined;
  /** Told whenever the client has taken a part of the response. */
  onSent: (() => void) | undefined;
  readonly #native: ServerHttp2Stream;
  readonly #options: StreamOptions;
  readonly #queue = new SendQueue();
  #reader: StreamReader | undefined;
  #ungrantedBytes = 0;
  #reportedBytes = 0;
  /** The copy that is being written, if there is one. */
  #joinedBytes = 0;
  #trailers: OutgoingHttpHeaders | undefined;
  #isUploading = true;
  #isWriting = false;
  #isEnding = false;
  #isClosed = false;

  constructor(native: ServerHttp2Stream, options: StreamOptions) {
    this.#native = native;
    this.#options = options;
  }

  /** Memory held by response data that the client has not yet taken. */
  get queuedBytes(): number {
    return this.#queue.heldBytes + this.#joinedBytes;
  }

  /** Whether data waits for the window of this very stream, and not for the connection. */
  get awaitsReader(): boolean {
    return this.#options.turns.awaitsReader(this);
  }

  /** Whether the reader's `onClose` has been called. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  get id(): number {
    return this.#native.id ?? 0;
  }

  get hasResponded(): boolean {
    return this.#native.headersSent;
  }

  /** Sets the reader, and gives it what has arrived with the headers: usually the whole body. */
  attach(reader: StreamReader): void {
    if (!this.#isClosed) this.#reader = reader;
    const native = this.#native;
    const body = readWholeBody(native);
    if (body === null) {
      // After a reset with NO_ERROR, Node would wait for the body to be read, then emit 'end'.
      native.on('aborted', () => process.nextTick(() => native.destroy()));
      native.on('end', () => (native.closed ? destroyLater(native) : this.#receiveEnd()));
    } else this.#receive(body);
    if (body !== null || native.endAfterHeaders) {
      // Node resets a stream that neither flows nor is paused, which could overtake the response.
      native.pause();
      this.#receiveEnd();
    } else native.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  /** Asks for more of the request body. */
  grant(): void {
    if (this.#ungrantedBytes >= READ_AHEAD_BYTES) this.#native.resume();
    this.#ungrantedBytes = 0;
  }

  /** Sends `100 Continue`. */
  sendContinue(): void {
    if (this.#canSend) this.#native.additionalHeaders({ ':status': 100 });
  }

  /** Sends the response headers. A response with trailers is gRPC's, and has no `date`. */
  respond(headers: OutgoingHttpHeaders, { hasTrailers = false } = {}): void {
    const native = this.#native;
    if (!this.#canSend) return;
    native.respond(headers, hasTrailers ? WITH_TRAILERS : WITHOUT_TRAILERS);
    if (hasTrailers) native.on('wantTrailers', () => native.sendTrailers(this.#trailers ?? {}));
  }

  /** Queues a chunk of the response. The caller must not change it, and gives up a pooled one. */
  write(chunk: Uint8Array): void {
    if (this.#isEnding || !this.#canSend || chunk.length === 0) return;
    this.#enqueue(chunk);
    this.#scheduleFlush();
  }

  /**
   * Ends the response, after writing `last`. Without an earlier `respond`, `trailers` are its only
   * headers. The reader's `onClose` is never called from here.
   */
  end(last: readonly Uint8Array[] = [], trailers?: OutgoingHttpHeaders): void {
    if (this.#isEnding || !this.#canSend) return;
    this.#isEnding = true;
    this.#trailers = trailers;
    if (!this.hasResponded) this.#native.respond(trailers, { endStream: true });
    for (const chunk of last) if (chunk.length > 0) this.#enqueue(chunk);
    this.grant();
    if (this.#isWriting || this.#queue.length === 0) this.#scheduleFlush();
    else this.#flush();
  }

  /** Resets an unfinished stream. Once headers are sent, the client sees INTERNAL_ERROR. */
  reset(code: keyof typeof RESET_CODES): void {
    if (this.#isClosed) return;
    const native = this.#native;
    // Never inside nghttp2's callbacks: see `connection.ts`.
    setImmediate(() => {
      // `close` would first end the response normally, so a truncated one could look complete.
      if (native.headersSent) native.destroy(new Error(`The stream was reset: ${code}`));
      else native.close(RESET_CODES[code]);
    });
    this.release();
  }

  /** Drops what is queued, and tells the reader. The connection calls it on close. */
  release(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.turns.leave(this);
    this.#queue.clear();
    this.#joinedBytes = 0;
    this.#report();
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.onClose();
  }

  /** Writes the front of the queue. Only the connection's turns call it. */
  send(bytesMax: number): number {
    if (!this.#canSend) return 0;
    const native = this.#native;
    const { chunks, bytes, isAll } = this.#queue.peek(bytesMax);
    if (chunks.length > 1) {
      native.cork();
      for (const chunk of this.#joined(chunks.slice(0, -1))) native.write(chunk);
    }
    native.write(chunks.at(-1), (error) => this.#afterWrite(bytes, error));
    if (this.#isEnding && isAll) {
      if (this.#trailers !== undefined) this.#options.onTrailersDue();
      else if (!native.endAfterHeaders) native.destroy = destroyAfterWrite;
      native.end();
    } else native.uncork();
    return bytes;
  }

  get #canSend(): boolean {
    return !this.#isClosed && !this.#native.closed;
  }

  #receive(chunk: Buffer): void {
    if (this.#isEnding || this.#isClosed) return;
    this.#ungrantedBytes += chunk.length;
    this.#reader?.onData(chunk);
    if (this.#ungrantedBytes < READ_AHEAD_BYTES) return;
    this.#native.push = pushCopy;
    this.#native.pause();
  }

  #receiveEnd(): void {
    this.#isUploading = false;
    this.#reader?.onEnd();
  }

  #enqueue(chunk: Uint8Array): void {
    // Node itself ends a response that may have no body, such as a 204.
    if (this.#native.writableEnded) return;
    this.#queue.push(chunk);
    this.#report();
  }

  /** Deferred, so that the chunks of one tick and the end of the stream share frames. */
  #scheduleFlush(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    process.nextTick(() => this.#flush());
  }

  #flush(): void {
    if (!this.#canSend) return;
    this.#isWriting = this.#queue.length > 0;
    if (this.#isWriting) this.#options.turns.ask(this);
    else if (this.#isEnding) this.#finish();
    else this.#reader?.onDrain();
  }

  #afterWrite(bytes: number, error: Error | null | undefined): void {
    // After a failure or a reset, the socket may still be reading the chunks.
    const isSent = !error && !this.#native.destroyed;
    this.#queue.advance(bytes, isSent ? reuseChunk : undefined);
    this.#joinedBytes = 0;
    this.#options.turns.sent(this);
    if (isSent) {
      this.#options.onSent?.(bytes);
      this.onSent?.();
    }
    this.#report();
    this.#flush();
  }

  /** Joins many chunks into one. Not for the last chunk of a batch, which may be of any size. */
  #joined(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
    if (chunks.length < SEPARATE_CHUNKS_MAX) return chunks;
    const joined = Buffer.concat(chunks);
    this.#joinedBytes = joined.length;
    this.#report();
    return [joined];
  }

  #finish(): void {
    if (!this.#native.writableEnded) this.#native.end();
    // A gRPC client keeps its side of a streaming call open until it sees the reset.
    if (this.#isUploading) this.#resetAfter(this.#trailers === undefined ? DISCARD_MS : 1);
    this.release();
  }

  #resetAfter(ms: number): void {
    const native = this.#native;
    const cancel = this.#options.clock.after(ms, () => {
      native.off('close', cancel);
      // A reset would overtake the last frame of the response, if that is still queued.
      if (native.state.localClose === 0) this.#resetAfter(Math.min(2 * ms, DISCARD_MS));
      else native.close();
    });
    native.on('close', cancel);
  }

  #report(): void {
    const change = this.queuedBytes - this.#reportedBytes;
    if (change === 0) return;
    this.#reportedBytes += change;
    this.#options.onQueued(change);
    this.onQueued?.(change);
  }
}

/** Returns null unless a small body is complete: only then does `read` give less than was asked. */
function readWholeBody(native: ServerHttp2Stream): Buffer | null {
  const bytes = native.readableLength;
  // Asking for more than the high-water mark would raise it.
  if (bytes === 0 || bytes >= native.readableHighWaterMark) return null;
  return native.read(bytes + 1) as Buffer | null;
}

/**
 * Node destroys a stream as it sends the last frame, before that write completes. The write would
 * then look cancelled, so its chunks would not be reused, and Node would build an unused error.
 */
function destroyAfterWrite(this: ServerHttp2Stream, error?: Error): ServerHttp2Stream {
  this.destroy = (Duplex.prototype as ServerHttp2Stream).destroy.bind(this);
  const hasEnded = this.closed && this.rstCode === constants.NGHTTP2_NO_ERROR;
  if (!hasEnded || this.session?.destroyed !== false || error) return this.destroy(error);
  process.nextTick(destroyLater, this);
  return this;
}

/** Runs after the completion of a write that the socket took at once. */
function destroyLater(native: ServerHttp2Stream): void {
  if (!native.destroyed) setImmediate(() => native.destroy());
}

/** Pushes a copy: each chunk that a paused stream buffers would retain a 64 KiB read buffer. */
function pushCopy(this: Readable, chunk: Uint8Array | null): boolean {
  return Readable.prototype.push.call(this, chunk === null ? null : new Uint8Array(chunk));
}
