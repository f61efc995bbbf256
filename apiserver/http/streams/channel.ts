/** One of the byte streams that share an upgraded connection. */
import { Duplex } from 'node:stream';
import { Condition } from '../../../base/async/condition';

/** How a protocol carries a channel. */
interface Carrier {
  readonly write: (bytes: Buffer, done: () => void) => void;
  /** Tells the client that nothing more follows, if the protocol can. */
  readonly end?: () => void;
}

/** About what Kubernetes queues before one stream holds up the others. */
const UNREAD_BYTES_MAX = 2 ** 20;

/** Writes never fail: once the client is gone, they are dropped. */
export class Channel extends Duplex {
  readonly #carrier: Carrier;
  readonly #room = new Condition();
  #isFull = false;
  #isInputOver = false;

  constructor(carrier: Carrier) {
    super({ readableHighWaterMark: UNREAD_BYTES_MAX });
    this.#carrier = carrier;
    // A reader that stops early destroys the channel with an error.
    this.on('error', () => undefined).once('close', () => this.#room.notify());
  }

  /** Resolves once there is room for more. No protocol has flow control, so all channels wait. */
  async receive(bytes: Uint8Array): Promise<void> {
    if (this.#isInputOver || this.destroyed || bytes.length === 0) return;
    this.#isFull = !this.push(bytes);
    await this.#room.until(() => !this.#isFull || this.destroyed, undefined);
  }

  /** What was received can still be read. */
  endInput(): void {
    this.#isInputOver = true;
    this.push(null);
  }

  /** Sends what is left and the end, and drops any further input. */
  async finish(last = ''): Promise<void> {
    if (last !== '') this.write(last);
    await new Promise((resolve) => this.end(resolve));
    this.destroy();
  }

  override _read(): void {
    this.#isFull = false;
    this.#room.notify();
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.#carrier.write(bytes, () => done());
  }

  override _final(done: () => void): void {
    this.#carrier.end?.();
    done();
  }
}
