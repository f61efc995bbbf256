/** Exponential backoff. A caller that wants jitter scales the result by a draw of its own. */

/** The shortest and the longest wait of a backoff, in one unit. Both are positive. */
export interface BackoffRange {
  readonly first: number;
  readonly max: number;
}

/** The wait after `first` was doubled this many times, but at most `max`. */
export function backoff({ first, max }: BackoffRange, doublings: number): number {
  return Math.min(first * 2 ** doublings, max);
}
