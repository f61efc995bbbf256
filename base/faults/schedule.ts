/** Decides when one action of a fault fires. */
import { SeededRandom, type Random } from '../ports/random';

/** Which of the matching requests a fault fires on; all of them by default. */
export interface FaultSchedule {
  /** Fire at most this many times. */
  readonly times?: number;
  /** Let this many matching requests pass first. */
  readonly after?: number;
  /** From 0 to 1. */
  readonly probability?: number;
  /** Determines the draws for `probability` and `jitterMs`; 0 by default. */
  readonly seed?: number | string;
}

/** `ms`, plus a seeded random amount of up to `jitterMs`. */
export interface Duration {
  readonly ms: number;
  readonly jitterMs?: number;
}

/** What every action of a fault has. */
export type Scheduled = FaultSchedule & Partial<Duration> & { readonly action: string };

/** Whether a rule says which of the matching requests it fires on. */
export function hasSchedule({ times, after, probability }: FaultSchedule): boolean {
  return (times ?? after ?? probability) !== undefined;
}

/**
 * Limits the actions from which no client could recover if they fired on every retry: those in
 * `once`, and those that end a watch.
 */
export function withDefaultTimes<Spec extends Scheduled>(
  spec: Spec,
  once: readonly Spec['action'][],
  openWatches: number,
): Spec {
  if ((spec.times ?? spec.probability) !== undefined) return spec;
  if (once.includes(spec.action)) return { ...spec, times: 1 };
  const endsWatch = spec.action === 'watch-close' || spec.action === 'watch-expire';
  return endsWatch ? { ...spec, times: Math.max(1, openWatches - (spec.after ?? 0)) } : spec;
}

/** An action with its counters and random stream. */
export class Rule<Spec extends Scheduled> {
  readonly spec: Spec;
  readonly #random: Random;
  #matched = 0;
  #fired = 0;

  constructor(spec: Spec) {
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
    const { ms, jitterMs = 0 } = this.spec;
    return ms === undefined ? undefined : ms + this.#random.below(jitterMs + 1);
  }
}
