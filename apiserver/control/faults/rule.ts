/** Decides when one action of a fault fires. */
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { RuleSpec } from './spec';

/** An action with its counters and random stream. */
export class Rule {
  readonly spec: RuleSpec;
  readonly #random: Random;
  #matched = 0;
  #fired = 0;

  constructor(spec: RuleSpec) {
    this.spec = spec;
    this.#random = new SeededRandom(`${spec.seed ?? 0}/${spec.action}`);
  }

  get fired(): number {
    return this.#fired;
  }

  /** Counts a matching request, and returns whether the rule fires on it. */
  draw(): boolean {
    const { times = Infinity, after = 0, probability = 1 } = this.spec;
    this.#matched += 1;
    if (this.#matched <= after || this.#fired >= times) return false;
    if (this.#random.unit() >= probability) return false;
    this.#fired += 1;
    return true;
  }

  /** The duration of one firing; undefined if the rule has none. */
  drawMs(): number | undefined {
    if (!('ms' in this.spec)) return undefined;
    return this.spec.ms + this.#random.below((this.spec.jitterMs ?? 0) + 1);
  }
}
