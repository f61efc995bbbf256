/**
 * Flushes an idle state. A start checks everything written since the last flush (S7), and with 16
 * MiB of that, three members on two CPUs take a second longer to start.
 */
import { delay, type Clock } from '../../../base/ports/clock';
import type { StateUpkeep } from '../../state';

/** The part of a state that the idle flush uses. */
export interface RestingState {
  applied(): { readonly index: number };
  readonly upkeep: Pick<StateUpkeep, 'unflushedBytes' | 'flush'>;
}

export interface RestFlushOptions {
  readonly state: RestingState;
  readonly clock: Clock;
  /** Called with an engine error, which must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** A second without a write counts as idle. */
const INTERVAL_MS = 1_000;
/** Less is checked in a few milliseconds, and each flush makes a file that is merged later. */
const BYTES_MIN = 1024 * 1024;

/** Checks every second until it is stopped. */
export class RestFlush {
  readonly #options: RestFlushOptions;
  readonly #stop = new AbortController();

  constructor(options: RestFlushOptions) {
    this.#options = options;
    this.#run().catch((error: unknown) => options.fail(error));
  }

  stop(): void {
    this.#stop.abort();
  }

  async #run(): Promise<void> {
    const { state, clock } = this.#options;
    const { signal } = this.#stop;
    for (let before = 0; ;) {
      await delay(clock, INTERVAL_MS, signal);
      if (signal.aborted) return;
      const { index } = state.applied();
      const { upkeep } = state;
      if (index === before && upkeep.unflushedBytes >= BYTES_MIN) await upkeep.flush();
      before = index;
    }
  }
}
