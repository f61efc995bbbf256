/** What the mixed benchmark needs of a store or an API server. */

/** Reads by title. Each rejects if its result is wrong. */
export type Reads = Readonly<Record<string, () => Promise<void>>>;

/** A running server that has been filled for its reads. */
export interface MixedSubject {
  readonly reads: Reads;
  /** Overwrites something that no read returns. */
  readonly write: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/** Throws unless a result has the expected size. */
export function expectCount(what: string, count: number, expected: number): void {
  if (count !== expected) throw new Error(`Got ${count} ${what} instead of ${expected}`);
}
