/**
 * Builds the count index in the background: slowly as keys are added or swept, and without
 * pauses once a count has had to scan a missing block.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { KeyCounter } from '../../state';

export interface CountKeeperOptions {
  readonly clock: Clock;
  /** The counter of the current state, which a snapshot may replace. */
  readonly counter: () => Pick<KeyCounter, 'isDue' | 'isWanted' | 'readSlice'>;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** A slice takes about two milliseconds: a fiftieth of the time at most. */
const PAUSE_MS = 100;

/** Reads what the index lacks, slice by slice. */
export class CountKeeper {
  readonly #options: CountKeeperOptions;
  #cancel: Cancel | undefined;
  #isReading = false;
  #isStopped = false;

  constructor(options: CountKeeperOptions) {
    this.#options = options;
    this.wake();
  }

  /** Schedules a read if one is due. Call it when the state changes or is replaced. */
  wake(): void {
    const isBusy = this.#cancel !== undefined || this.#isReading || this.#isStopped;
    if (isBusy || !this.#options.counter().isDue) return;
    this.#cancel = this.#options.clock.after(PAUSE_MS, () => {
      this.#cancel = undefined;
      this.#isReading = true;
      this.#read().then(
        () => {
          this.#isReading = false;
          this.wake();
        },
        (error: unknown) => {
          if (!this.#isStopped) this.#options.fail(error);
        },
      );
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #read(): Promise<void> {
    do await this.#options.counter().readSlice();
    while (this.#options.counter().isWanted && !this.#isStopped);
  }
}
