/**
 * Has the index of counts completed while the store serves: at a leisurely pace after a start and
 * while keys come in, at once where a count has met what is missing.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { KeyCounter } from '../../state';

/** What a keeper is made of. */
export interface CountKeeperOptions {
  readonly clock: Clock;
  /** Of the state in use. */
  readonly counter: () => Pick<KeyCounter, 'isDue' | 'isWanted' | 'readSlice'>;
  /** Told of what must end the process (R95). */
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

  /** The state has changed, or is another one. */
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
        (error: unknown) => this.#options.fail(error),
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
