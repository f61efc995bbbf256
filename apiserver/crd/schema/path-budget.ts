/** Bounds the work of the paths of one table row, during which other requests wait. */
import { JsonNumber, type Json } from '../../machinery/object';

/** An ordinary column takes about ten steps, and `..name` about three for each value. */
export const ROW_STEPS_MAX = 1_000_000;

/** Long texts take time to compare and to parse. */
const CHARACTERS_PER_STEP = 256;

/** Ends the path that has spent the budget. */
export class OutOfSteps extends Error {
  override readonly name = 'OutOfSteps';
}

/** Counts steps, and throws {@link OutOfSteps} beyond the limit. */
export class PathBudget {
  #left = ROW_STEPS_MAX;

  get isSpent(): boolean {
    return this.#left < 0;
  }

  spend(steps: number): void {
    this.#left -= steps;
    if (this.isSpent) throw new OutOfSteps();
  }

  /** Counts a visit of a value, without what is in it. */
  spendOn(value: Json): void {
    const text = value instanceof JsonNumber ? value.text : value;
    this.spend(1 + (typeof text === 'string' ? text.length / CHARACTERS_PER_STEP : 0));
  }
}
