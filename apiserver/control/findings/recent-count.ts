/** Counts the events of the last few seconds, without a timer. */

const SECONDS_KEPT = 20;

/** A ring of one-second buckets. */
export class RecentCount {
  readonly #buckets: { readonly second: number; count: number }[] = [];

  add(timeMs: number): void {
    const second = Math.floor(timeMs / 1000);
    const bucket = this.#buckets[second % SECONDS_KEPT];
    if (bucket?.second === second) bucket.count += 1;
    else this.#buckets[second % SECONDS_KEPT] = { second, count: 1 };
  }

  /** The events of the last 20 s. */
  at(timeMs: number): number {
    const oldest = Math.floor(timeMs / 1000) - SECONDS_KEPT;
    return this.#buckets.reduce((sum, { second, count }) => sum + (second > oldest ? count : 0), 0);
  }
}
