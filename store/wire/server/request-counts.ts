/** Counts the requests that a replica has answered, for whoever watches it. */

/** How often requests of one kind have ended in one way. */
export interface RequestCount {
  readonly kind: string;
  /** `ok`, or the code of the failure. */
  readonly outcome: string;
  readonly count: number;
}

/** All kinds and outcomes that there were. */
export class RequestCounts {
  readonly #kinds = new Map<string, Map<string, number>>();

  add(kind: string, outcome: string): void {
    const outcomes = this.#kinds.get(kind) ?? new Map<string, number>();
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    this.#kinds.set(kind, outcomes);
  }

  list(): readonly RequestCount[] {
    return [...this.#kinds].flatMap(([kind, outcomes]) =>
      [...outcomes].map(([outcome, count]) => ({ kind, outcome, count })),
    );
  }
}
