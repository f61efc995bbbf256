/** Bounds the keys that a member keeps for turns, and that it renews in the log for claims. */
import type { KeyModes } from '../claims';

/** A key counts once for each of these bytes, if the keys are longer on average. */
export const BYTES_PER_KEY = 128;

/** What keys count for in a budget. */
export function weightOf(keys: KeyModes): number {
  let bytes = 0;
  for (const id of keys.keys()) bytes += id.length;
  return Math.max(keys.size, Math.ceil(bytes / BYTES_PER_KEY));
}

/** A number of keys, which may be part of a larger budget. */
export class KeyBudget {
  readonly #whole: KeyBudget | undefined;
  #left: number;

  constructor(keysMax: number, whole?: KeyBudget) {
    this.#left = keysMax;
    this.#whole = whole;
  }

  /** Takes nothing and returns false if too little is left. A negative weight is given back. */
  take(weight: number): boolean {
    if (weight > this.#left || this.#whole?.take(weight) === false) return false;
    this.#left -= weight;
    return true;
  }

  giveBack(weight: number): void {
    this.take(-weight);
  }
}
