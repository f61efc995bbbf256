/** How long a client waits that sends one request after another, and repeats those that fail. */

/** The result of a series of requests. */
export interface Waits {
  /** From a request's first attempt until its success, or until it was given up. */
  readonly longestMs: number;
  /** The attempts that failed or timed out. */
  readonly failures: number;
}

/** A series of requests. */
export interface Series {
  readonly attempt: () => Promise<unknown>;
  readonly everyMs: number;
  /** After this, no new request is sent. An open one still runs until it succeeds. */
  readonly isOver: () => boolean;
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<unknown>;
}

const RETRY_MS = 20;
/** Once the series is over, a request that has waited so long is given up. */
export const WAIT_MS_MAX = 120_000;

/** Sends requests until the series is over. */
export async function measureWaits(series: Series): Promise<Waits> {
  const { attempt, everyMs, isOver, nowMs, sleep } = series;
  let longestMs = 0;
  let failures = 0;
  do {
    const sentMs = nowMs();
    while (
      !(await attempt().then(
        () => true,
        () => false,
      ))
    ) {
      failures += 1;
      if (isOver() && nowMs() - sentMs >= WAIT_MS_MAX) break;
      await sleep(RETRY_MS);
    }
    const waitMs = nowMs() - sentMs;
    longestMs = Math.max(longestMs, waitMs);
    if (waitMs < everyMs) await sleep(everyMs - waitMs);
  } while (!isOver());
  return { longestMs, failures };
}

/** Several series as one. */
export function combineWaits(all: readonly Waits[]): Waits {
  return {
    longestMs: Math.max(...all.map(({ longestMs }) => longestMs)),
    failures: all.reduce((sum, { failures }) => sum + failures, 0),
  };
}
