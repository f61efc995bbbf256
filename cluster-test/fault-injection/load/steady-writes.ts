/** Writers that keep a cluster at about half of its best rate, whatever the machine's speed. */
import { isStoreError } from '../../../store';
import { pause } from './notebook';
import { several } from './workload';

const WRITERS = 2;
const LOOK_MS = 50;
const RETRY_MS = 100;

/** Repeats a write until it is stopped, and tolerates every store error. */
export class SteadyWrites {
  readonly #writers: Promise<unknown>;
  #bytes = 0;
  #isRunning = true;

  /** `write` resolves with the number of bytes that it has written. */
  constructor(write: () => Promise<number>) {
    this.#writers = Promise.all(several(WRITERS, () => this.#work(write)));
    // `stop` reports the failure.
    this.#writers.catch(() => (this.#isRunning = false));
  }

  /** Resolves when this many further bytes are acknowledged, or after `timeoutMs`. */
  async advance(bytes: number, timeoutMs = Infinity): Promise<void> {
    const goal = this.#bytes + bytes;
    const endMs = performance.now() + timeoutMs;
    while (this.#isRunning && this.#bytes < goal && performance.now() < endMs) await pause(LOOK_MS);
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#writers;
  }

  async #work(write: () => Promise<number>): Promise<void> {
    while (this.#isRunning) {
      const startMs = performance.now();
      try {
        const bytes = await write();
        this.#bytes += bytes;
        await pause(performance.now() - startMs);
      } catch (error) {
        if (!isStoreError(error)) throw error;
        await pause(RETRY_MS);
      }
    }
  }
}
