/**
 * Lets callers wait until the scheduler has run the server's own work. The wait is limited by a
 * count of steps and not by time, so what is done by then does not depend on the machine's load.
 */

interface Wait {
  readonly ended: Promise<void>;
  readonly end: () => void;
  stepsLeft: number;
}

/** The part of a scheduler's queue that callers may let go first. */
export class OwnWork {
  /** How many of its slices wait for a slot. */
  waiting = 0;
  #wait: Wait | undefined;
  /** Whether the work has outlasted a wait, and has not ended since. */
  #isLarge = false;

  /** Later callers join the first one's wait, so all go on in the order of their arrival. */
  whenEnded(stepsMax: number): Promise<void> | undefined {
    if (this.#wait === undefined && this.waiting > 0 && !this.#isLarge) {
      const { promise: ended, resolve: end }: PromiseWithResolvers<void> = Promise.withResolvers();
      this.#wait = { ended, end, stepsLeft: stepsMax };
    }
    return this.#wait?.ended;
  }

  count(steps: number): void {
    if (this.#wait !== undefined) this.#wait.stepsLeft -= steps;
  }

  /** To be called between slices, when whatever follows from the last one is in the queue. */
  check(): void {
    if (this.waiting === 0) this.#isLarge = false;
    else if (this.#wait !== undefined && this.#wait.stepsLeft <= 0) this.#isLarge = true;
    else return;
    this.#wait?.end();
    this.#wait = undefined;
  }
}
