/** Counts the requests that a replica has served, for metrics. */

/** The number of requests of one kind that ended with one outcome. */
export interface RequestCount {
  readonly kind: string;
  /** `ok`, or the code of the failure. */
  readonly outcome: string;
  readonly count: number;
}

/** Counters by request kind and outcome. */
export class RequestCounts {
  readonly #kinds = new Map<string, Map<string, number>>();

  add(kind: string, outcome: string): void {
    let outcomes = this.#kinds.get(kind);
    if (outcomes === undefined) this.#kinds.set(kind, (outcomes = new Map<string, number>()));
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  }

  list(): readonly RequestCount[] {
    return [...this.#kinds].flatMap(([kind, outcomes]) =>
      [...outcomes].map(([outcome, count]) => ({ kind, outcome, count })),
    );
  }
}
