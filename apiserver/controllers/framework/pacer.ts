/**
 * Lets the event loop turn between the steps of controllers. An in-memory store does no I/O, so a
 * large rollout would otherwise keep the server from reading its sockets until it is complete.
 */
import { delay, type Clock } from '../../../base/ports/clock';

/** A write takes about half a millisecond. */
const STEPS_PER_TURN = 32;

/** Admits a limited number of steps per turn, in the order of their arrival. */
export class Pacer {
  readonly #realClock: Clock;
  readonly #waiting: (() => void)[] = [];
  #left = STEPS_PER_TURN;

  constructor(realClock: Clock) {
    this.#realClock = realClock;
  }

  /** Resolves when the caller may take a step. */
  step(): Promise<void> {
    if (this.#left > 0) {
      this.#left--;
      return Promise.resolve();
    }
    // Cannot reject, and ends with the last waiting step.
    if (this.#waiting.length === 0) void this.#admit();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  async #admit(): Promise<void> {
    do {
      await delay(this.#realClock, 0);
      const admitted = this.#waiting.splice(0, STEPS_PER_TURN);
      this.#left = STEPS_PER_TURN - admitted.length;
      for (const resolve of admitted) resolve();
    } while (this.#waiting.length > 0);
  }
}
