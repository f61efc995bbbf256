/**
 * Keeps a socket's events in JavaScript. Given a bare socket, `node:http2` takes over its native
 * handle and can miss a connection reset during a write, which leaves the session's streams open.
 *
 * It also joins a response and its trailers, which Node writes some turns of the event loop apart.
 * Two writes would cost two system calls, and wake the client twice.
 */
/* eslint-disable no-restricted-globals -- counts turns of the event loop, as Node's writes do */
import { Duplex } from 'node:stream';

/** Smaller writes are copied into one chunk, and may be held. */
const SMALL_WRITE_BYTES = 64 * 1024;
/** Node needs three. Flow control or a reset can keep the trailers from coming at all. */
const HOLD_TURNS_MAX = 5;

type Done = (error?: Error | null) => void;

/** A stream that relays a socket and closes with it. */
export class SocketRelay extends Duplex {
  readonly #socket: Duplex;
  #expectsTrailers = false;
  #held: Buffer[] = [];
  #holdTimer: NodeJS.Immediate | undefined;

  constructor(socket: Duplex, transform: (chunk: Buffer) => Buffer) {
    super();
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => {
      if (!this.push(transform(chunk))) socket.pause();
    });
    for (const event of ['end', 'error', 'close']) socket.on(event, () => this.destroy());
  }

  /** Holds the next write, if it is small, until the one after it. */
  expectTrailers(): void {
    this.#expectsTrailers = true;
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _writev(writes: { readonly chunk: Buffer }[], done: Done): void {
    const chunks = writes.map(({ chunk }) => chunk);
    const isSmall = chunks.reduce((bytes, { length }) => bytes + length, 0) < SMALL_WRITE_BYTES;
    // With unsent bytes, `done` must wait for the socket: that is the backpressure.
    const isFree = this.#held.length === 0 && this.#socket.writableLength === 0;
    const holds = this.#expectsTrailers && isSmall && isFree;
    this.#expectsTrailers = false;
    if (holds) {
      this.#held = chunks;
      this.#releaseAfter(HOLD_TURNS_MAX);
      done();
      return;
    }
    const all = this.#takeHeld().concat(chunks);
    if (isSmall) this.#socket.write(Buffer.concat(all), done);
    else this.#writeEach(all, done);
  }

  override _final(done: Done): void {
    this.#release();
    this.#socket.end(done);
  }

  override _destroy(_error: Error | null, done: Done): void {
    this.#release();
    this.#socket.destroy();
    done(null);
  }

  #writeEach(chunks: readonly Buffer[], done: Done): void {
    this.#socket.cork();
    for (const [i, chunk] of chunks.entries()) {
      this.#socket.write(chunk, i === chunks.length - 1 ? done : undefined);
    }
    this.#socket.uncork();
  }

  #releaseAfter(turns: number): void {
    if (turns === 0) this.#release();
    else this.#holdTimer = setImmediate(() => this.#releaseAfter(turns - 1));
  }

  #release(): void {
    const held = this.#takeHeld();
    if (held.length > 0 && this.#socket.writable) this.#socket.write(Buffer.concat(held));
  }

  #takeHeld(): Buffer[] {
    clearImmediate(this.#holdTimer);
    const held = this.#held;
    this.#held = [];
    return held;
  }
}

/** Wraps `socket`. `transform` may rewrite incoming bytes. */
export function wrapSocket(
  socket: Duplex,
  transform: (chunk: Buffer) => Buffer = (chunk) => chunk,
): Duplex {
  return new SocketRelay(socket, transform);
}
