/**
 * One request on a `node:http2` stream, with memory accounting in both directions. Unlike Node's
 * stream, it may be used after the client has reset it, and never reports a truncated body as
 * complete.
 */
/* eslint-disable no-restricted-globals -- orders work against Node's own stream callbacks */
import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { Readable } from 'node:stream';
import { reuseChunk } from '../encoding/chunk-pool';
import type { Clock } from '../ports/clock';
import { SendQueue } from './send-queue';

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

/** What a stream needs of its connection. */
export interface StreamOptions {
  readonly clock: Clock;
  readonly onQueued: (bytes: number) => void;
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
/** Handed to Node at a time: it copies a shared chunk for each time that it is written. */
const BATCH_BYTES = 256 * 1024;
/** A batch of more chunks, such as watch events, is cheaper to copy than to write one by one. */
const SEPARATE_CHUNKS_MAX = 32;
/**
 * How long the rest of a request body is discarded after the response, before the stream is reset
 * (RFC 9113 8.1). curl loses a response that arrives together with the reset.
 */
const DISCARD_MS = 1_000;

/** The server's side of a stream. */
export class Http2Stream {
  readonly #native: ServerHttp2Stream;
  readonly #options: StreamOptions;
  readonly #queue = new SendQueue();
  #reader: StreamReader | undefined;
  #ungrantedBytes = 0;
  #reportedBytes = 0;
  /** The copy that is being written, if there is one. */
  #joinedBytes = 0;
  #trailers: OutgoingHttpHeaders | undefined;
  #isWriting = false;
  #isEnding = false;
  #isClosed = false;

  constructor(native: ServerHttp2Stream, options: StreamOptions) {
    this.#native = native;
    this.#options = options;
    native.on('close', () => this.#close());
    // After a reset with NO_ERROR, Node would wait for the body to be read, then emit 'end'.
    native.on('aborted', () => process.nextTick(() => native.destroy()));
    native.on('end', () => {
      if (!native.closed) this.#reader?.onEnd();
      // Deferred until the last write has completed: otherwise Node builds an error for it.
      else if (!native.destroyed) setImmediate(() => native.destroy());
    });
    if (!native.endAfterHeaders) native.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  /** Memory held by response data that the client has not yet taken. */
  get queuedBytes(): number {
    return this.#queue.heldBytes + this.#joinedBytes;
  }

  /** Whether the reader's `onClose` has been called. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasResponded(): boolean {
    return this.#native.headersSent;
  }

  /** Sets the reader, before any data arrives. */
  attach(reader: StreamReader): void {
    if (this.#isClosed) return;
    this.#reader = reader;
    if (this.#native.endAfterHeaders) reader.onEnd();
  }

  /** Asks for more of the request body. */
  grant(): void {
    this.#ungrantedBytes = 0;
    if (this.#native.isPaused()) this.#native.resume();
  }

  /** Sends `100 Continue`. */
  sendContinue(): void {
    if (this.#canSend) this.#native.additionalHeaders({ ':status': 100 });
  }

  /** Sends the response headers. A response with trailers is gRPC's, and has no `date`. */
  respond(headers: OutgoingHttpHeaders, { hasTrailers = false } = {}): void {
    const native = this.#native;
    if (!this.#canSend) return;
    // Node.js would add a missing `endStream` to its copy, which is slow before version 22.
    const options = { waitForTrailers: hasTrailers, sendDate: !hasTrailers, endStream: false };
    native.respond(headers, options);
    if (hasTrailers) native.on('wantTrailers', () => native.sendTrailers(this.#trailers ?? {}));
  }

  /** Queues a chunk of the response. The caller must not change it, and gives up a pooled one. */
  write(chunk: Uint8Array): void {
    if (this.#isEnding || !this.#canSend || this.#native.writableEnded) return;
    if (chunk.length === 0) return;
    this.#queue.push(chunk);
    this.#report();
    this.#scheduleFlush();
  }

  /** Ends the response. Without an earlier `respond`, `trailers` are its only headers. */
  end(trailers?: OutgoingHttpHeaders): void {
    if (this.#isEnding || !this.#canSend) return;
    this.#isEnding = true;
    this.#trailers = trailers;
    if (!this.hasResponded) this.#native.respond(trailers, { endStream: true });
    this.grant();
    this.#scheduleFlush();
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
    this.#close();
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

  /** Deferred, so that the chunks of one tick and the end of the stream share frames. */
  #scheduleFlush(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    process.nextTick(() => this.#flush());
  }

  #flush(): void {
    const native = this.#native;
    if (!this.#canSend) return;
    const chunks = this.#queue.peek(BATCH_BYTES);
    const count = chunks.length;
    const batch = count > SEPARATE_CHUNKS_MAX ? this.#join(chunks) : [...chunks];
    const last = batch.pop();
    if (last === undefined) {
      this.#isWriting = false;
      if (this.#isEnding) this.#finish();
      else this.#reader?.onDrain();
      return;
    }
    native.cork();
    for (const chunk of batch) native.write(chunk);
    native.write(last, (error) => {
      // After a failure or a reset, the socket may still be reading the chunks.
      if (!error && !native.destroyed) chunks.forEach(reuseChunk);
      this.#joinedBytes = 0;
      for (let i = 0; i < count; i++) this.#queue.shift();
      this.#report();
      this.#flush();
    });
    if (this.#isEnding && count === this.#queue.length) {
      if (this.#trailers !== undefined) this.#options.onTrailersDue();
      native.end();
    } else native.uncork();
  }

  /** Joins all but the last chunk, which may be of any size. */
  #join(chunks: readonly Uint8Array[]): Uint8Array[] {
    const joined = Buffer.concat(chunks.slice(0, -1));
    this.#joinedBytes = joined.length;
    this.#report();
    return [joined, ...chunks.slice(-1)];
  }

  #finish(): void {
    const native = this.#native;
    // Node resets a stream that was never read, which could overtake the end of the response.
    native.resume();
    if (!native.writableEnded) native.end();
    // A gRPC client keeps its side of a streaming call open until it sees the reset.
    const isUploading = !native.endAfterHeaders && !native.readableEnded;
    if (isUploading) this.#resetAfter(this.#trailers === undefined ? DISCARD_MS : 1);
    this.#close();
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

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#queue.clear();
    this.#joinedBytes = 0;
    this.#report();
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.onClose();
  }

  #report(): void {
    const change = this.queuedBytes - this.#reportedBytes;
    if (change === 0) return;
    this.#reportedBytes += change;
    this.#options.onQueued(change);
  }
}

/** Each chunk that a paused stream buffers, even of one byte, would retain a 64 KiB read buffer. */
function pushCopy(this: Readable, chunk: Uint8Array | null): boolean {
  return Readable.prototype.push.call(this, chunk === null ? null : new Uint8Array(chunk));
}
