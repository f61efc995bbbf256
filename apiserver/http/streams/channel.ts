/** The byte streams that share an upgraded connection, and the bound on their unread input. */
import { Duplex } from 'node:stream';
import { Condition } from '../../../base/async/condition';

/** How a protocol carries a channel. */
interface Carrier {
  readonly write: (bytes: Buffer, done: () => void) => void;
  /** Tells the client that nothing more follows, if the protocol can. */
  readonly end?: () => void;
}

/** About what Kubernetes queues before one stream holds up the others. */
const CHANNEL_BYTES_MAX = 2 ** 20;
const CONNECTION_BYTES_MAX = 16 * 2 ** 20;
/** A reader, such as the socket to a Pod, keeps all of a piece until it has passed it on. */
const PIECE_BYTES_MAX = 32 * 1024;
/** About what a piece costs beside its bytes. A client may send one byte per frame. */
const PIECE_OVERHEAD_BYTES = 256;

/** What the channels of one connection have received, and no reader has taken. */
export class UnreadInput {
  bytes = 0;
  readonly shrunk = new Condition();
}

/** Writes never fail: once the client is gone, they are dropped. */
export class Channel extends Duplex {
  readonly #carrier: Carrier;
  readonly #unread: UnreadInput;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;
  #isReaderWaiting = false;
  #isInputOver = false;

  constructor(carrier: Carrier, unread: UnreadInput) {
    // Input waits in `#pieces`, where it is counted.
    super({ readableHighWaterMark: 0 });
    this.#carrier = carrier;
    this.#unread = unread;
    // A reader that stops early destroys the channel with an error.
    this.on('error', () => undefined).once('close', () => {
      this.#pieces.length = 0;
      this.#count(-this.#bytes);
    });
  }

  /** Resolves once there is room for more. No protocol has flow control, so all channels wait. */
  async receive(bytes: Uint8Array): Promise<void> {
    const hasRoom = (): boolean =>
      this.#bytes < CHANNEL_BYTES_MAX && this.#unread.bytes < CONNECTION_BYTES_MAX;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES_MAX) {
      if (this.#isInputOver || this.destroyed) return;
      // A copy, since a view would keep its whole frame or message alive.
      const piece = new Uint8Array(bytes.subarray(at, at + PIECE_BYTES_MAX));
      this.#pieces.push(piece);
      this.#count(piece.length + PIECE_OVERHEAD_BYTES);
      if (this.#isReaderWaiting) this._read();
      await this.#unread.shrunk.until(hasRoom, undefined);
    }
  }

  /** Ends the input. What was already received can still be read. */
  endInput(): void {
    this.#isInputOver = true;
    if (this.#isReaderWaiting) this._read();
  }

  /** Sends what is left and the end, and drops any further input. */
  async finish(last = ''): Promise<void> {
    if (last !== '') this.write(last);
    await new Promise((resolve) => this.end(resolve));
    this.destroy();
  }

  override _read(): void {
    const piece = this.#pieces.shift();
    this.#isReaderWaiting = piece === undefined && !this.#isInputOver;
    if (piece !== undefined) this.#count(-piece.length - PIECE_OVERHEAD_BYTES);
    if (!this.#isReaderWaiting) this.push(piece ?? null);
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.#carrier.write(bytes, () => done());
  }

  override _final(done: () => void): void {
    this.#carrier.end?.();
    done();
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#unread.bytes += bytes;
    if (bytes < 0) this.#unread.shrunk.notify();
  }
}
