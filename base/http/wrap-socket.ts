/**
 * Keeps a socket's events in JavaScript. Given a bare socket, `node:http2` takes over its native
 * handle and can miss a connection reset during a write, which leaves the session's streams open.
 *
 * It also saves packets, each of which costs both sides a system call and a wake-up. It joins a
 * response and its trailers, which Node writes some turns of the event loop apart, and it paces
 * the bandwidth probes of Go's gRPC client.
 */
/* eslint-disable no-restricted-globals -- counts turns of the event loop, as Node's writes do */
import { Duplex } from 'node:stream';
import { containWith } from './contain-faults';
import type { ReadGate } from './read-pacer';
import { RequestBursts } from './request-bursts';

/** Chunks that are smaller on average are cheaper to copy into one than to write one by one. */
const SMALL_CHUNK_BYTES = 2 * 1024;
/** Only writes below this size are held back for their trailers. */
const SMALL_WRITE_BYTES = 64 * 1024;
/**
 * The most turns that a write waits for its trailers. Node needs three, but flow control or a reset
 * can keep them from coming at all.
 */
const HOLD_TURNS_MAX = 5;
/**
 * Acknowledges the PING by which grpc-go sizes its windows. It sends one for every response unless
 * one is outstanding, so prompt answers double the packets of a call. Keepalives have other bytes.
 */
const PROBE_ACK = Buffer.from('00000806010000000002041010090e0707', 'hex');
const PROBE_DELAY_MS = 20;
/**
 * After so much data, a probe is answered at once. A late answer would make grpc-go widen its
 * windows on a slow link, and a small response would wait behind all that they admit.
 */
const PROBED_BYTES_MIN = 32 * 1024;
/** A chunk that is read ahead counts as at least this, for the memory that its buffer takes. */
const CHUNK_BYTES_MIN = 1024;

type Done = (error?: Error | null) => void;

/** What a relay does with incoming bytes. */
export interface RelayOptions {
  /** May rewrite them. */
  readonly transform?: (chunk: Buffer) => Buffer;
  /** May postpone them. */
  readonly gate?: ReadGate | undefined;
  /** Reading waits for the next turn once so many requests have come in one. Default: never. */
  readonly requestsPerTurnMax?: number;
}

/**
 * Relays a socket and closes with it. The socket has buffers for both directions, so this replaces
 * those of `Duplex`: Node writes each part of a frame by itself, and pauses for every write.
 */
export class SocketRelay extends Duplex {
  /** Called when Node has read, or has finished a write. Either may let it send more. */
  onActivity: (() => void) | undefined;
  /** All that Node has written so far. */
  writtenBytes = 0;
  readonly #socket: Duplex;
  #isPaused = true;
  #awaitsTurn = false;
  #isCorked = false;
  #expectsTrailers = false;
  /** Chunks that the socket has not got yet, their size, and their writers' callbacks. */
  readonly #chunks: Buffer[] = [];
  #bytes = 0;
  readonly #callbacks: Done[] = [];
  /** Chunks that have arrived since Node paused, and what they count as. */
  readonly #readAhead: Buffer[] = [];
  #readAheadBytes = 0;
  #readAheadBytesMax = 0;
  #holdTimer: NodeJS.Immediate | undefined;
  #probeTimer: NodeJS.Timeout | undefined;
  /** {@link writtenBytes} at the last probe. */
  #probedAt = 0;

  constructor(socket: Duplex, { transform, gate, requestsPerTurnMax }: RelayOptions = {}) {
    super();
    this.#socket = socket;
    const retry = (): void => void socket.resume();
    const bursts =
      requestsPerTurnMax === undefined ? undefined : new RequestBursts(requestsPerTurnMax);
    let nextTurn: NodeJS.Immediate | undefined;
    const beginTurn = (): void => {
      nextTurn = undefined;
      bursts?.beginTurn();
    };
    socket.on('data', (chunk: Buffer) => {
      if (this.#isPaused && this.#readAheadBytes < this.#readAheadBytesMax) {
        this.#readAhead.push(chunk);
        this.#readAheadBytes += Math.max(chunk.length, CHUNK_BYTES_MIN);
        return;
      }
      if (this.#isPaused || this.#awaitsTurn || gate?.mayRead(retry) === false) {
        socket.pause().unshift(chunk);
        return;
      }
      if (bursts !== undefined) nextTurn ??= setImmediate(beginTurn);
      const end = bursts?.pauseIn(chunk);
      const passed = end === undefined ? chunk : this.#postponeFrom(end, chunk);
      this.emit('data', transform?.(passed) ?? passed);
      this.onActivity?.();
    });
    socket.on('drain', () => {
      this.#acknowledge();
      this.onActivity?.();
    });
    for (const event of ['end', 'error', 'close']) socket.on(event, () => this.destroy());
  }

  /** Whether the socket has more than it can send at once. */
  get isBackedUp(): boolean {
    return this.#socket.writableNeedDrain;
  }

  /** Holds the next write, if it is small, until the one after it. */
  expectTrailers(): void {
    this.#expectsTrailers = true;
  }

  /** From now on, takes so many bytes from the socket while it is paused. */
  readAhead(bytesMax: number): void {
    this.#readAheadBytesMax = bytesMax;
  }

  override pause(): this {
    this.#isPaused = true;
    return this;
  }

  override resume(): this {
    this.#isPaused = false;
    if (this.#readAhead.length > 0) this.#socket.pause();
    // They are read again, so that the gate paces them too.
    for (const chunk of this.#readAhead.splice(0).reverse()) this.#socket.unshift(chunk);
    this.#readAheadBytes = 0;
    this.#socket.resume();
    this.onActivity?.();
    return this;
  }

  override cork(): void {
    this.#isCorked = true;
  }

  override write(chunk: Buffer, encoding?: BufferEncoding | Done, done?: Done): boolean {
    const callback = typeof encoding === 'function' ? encoding : done;
    if (callback !== undefined) this.#callbacks.push(callback);
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    this.writtenBytes += chunk.length;
    if (!this.#isCorked) this.uncork();
    return true;
  }

  override uncork(): void {
    this.#isCorked = false;
    const mayHold = this.#holdTimer === undefined && this.#bytes < SMALL_WRITE_BYTES;
    if (this.#isProbeAck()) this.#sendProbeAck();
    else if (this.#expectsTrailers && mayHold) this.#sendAfter(HOLD_TURNS_MAX);
    else this.#send();
    this.#expectsTrailers = false;
    // Node neither writes nor reads until it is called back: that is the backpressure.
    if (!this.#socket.writableNeedDrain) this.#acknowledge();
  }

  override _final(done: Done): void {
    this.#send();
    this.#socket.end(done);
  }

  override _destroy(_error: Error | null, done: Done): void {
    clearTimeout(this.#probeTimer);
    this.#send();
    this.#socket.destroy();
    done(null);
  }

  /** Returns the bytes before `end`. The others are read again in the next turn. */
  #postponeFrom(end: number, chunk: Buffer): Buffer {
    this.#awaitsTurn = true;
    this.#socket.pause().unshift(chunk.subarray(end));
    setImmediate(() => {
      this.#awaitsTurn = false;
      this.#socket.resume();
    });
    return chunk.subarray(0, end);
  }

  #acknowledge(): void {
    for (const done of this.#callbacks.splice(0)) done();
  }

  /** Node writes whole frames, so a write of only these bytes is never part of a body. */
  #isProbeAck(): boolean {
    if (this.#bytes !== PROBE_ACK.length || this.#probeTimer !== undefined) return false;
    return this.#chunks[0]?.equals(PROBE_ACK) === true;
  }

  #sendProbeAck(): void {
    const probedBytes = this.writtenBytes - this.#probedAt;
    this.#probedAt = this.writtenBytes;
    if (probedBytes >= PROBED_BYTES_MIN) {
      this.#send();
      return;
    }
    this.#take();
    this.#probeTimer = setTimeout(() => {
      this.#probeTimer = undefined;
      if (this.#socket.writable) this.#socket.write(PROBE_ACK);
    }, PROBE_DELAY_MS);
  }

  #sendAfter(turns: number): void {
    if (turns === 0) this.#send();
    else this.#holdTimer = setImmediate(() => this.#sendAfter(turns - 1));
  }

  #send(): void {
    const socket = this.#socket;
    const bytes = this.#bytes;
    const chunks = this.#take();
    if (bytes === 0 || !socket.writable) return;
    if (bytes < chunks.length * SMALL_CHUNK_BYTES) socket.write(Buffer.concat(chunks));
    else {
      socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      socket.uncork();
    }
  }

  #take(): Buffer[] {
    clearImmediate(this.#holdTimer);
    this.#holdTimer = undefined;
    this.#bytes = 0;
    return this.#chunks.splice(0);
  }
}

/** Wraps `socket` in a {@link SocketRelay}. */
export function wrapSocket(socket: Duplex, options?: RelayOptions): SocketRelay {
  return containWith(new SocketRelay(socket, options), socket);
}
