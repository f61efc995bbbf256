/** The two generators of load: a closed loop, which yields to a slow server, and an open one. */
import { setTimeout as sleep } from 'node:timers/promises';

/** What to do again and again; called with a number that rises by one. */
export type Request = (sequence: number) => Promise<unknown>;

/** How long a load lasts: for some seconds, for so many requests, or until an abort. */
export type Extent =
  { readonly seconds: number } | { readonly requests: number } | { readonly signal: AbortSignal };

/** The clients of a closed loop. Each has one request in flight at most. */
export type Load = Extent & {
  readonly inFlight: number;
  /** The least time between the requests of one client. The clients begin spread over it. */
  readonly intervalMs?: number;
};

/** What a closed loop achieved. */
export interface LoadResult {
  readonly operations: number;
  /** Until the last response. */
  readonly seconds: number;
  readonly medianMs: number;
}

/** Runs `request` with `inFlight` at a time, and waits for all responses. */
export async function runLoad(request: Request, load: Load): Promise<LoadResult> {
  const { inFlight, intervalMs = 0 } = load;
  const startMs = performance.now();
  const requests = 'requests' in load ? load.requests : Infinity;
  const endMs = 'seconds' in load ? startMs + load.seconds * 1000 : Infinity;
  const signal = 'signal' in load ? load.signal : undefined;
  const latencies: number[] = [];
  let sequence = 0;
  const runClient = async (client: number): Promise<void> => {
    if (intervalMs > 0) await sleep((client / inFlight) * intervalMs);
    while (sequence < requests && signal?.aborted !== true) {
      const sentMs = performance.now();
      if (sentMs >= endMs) return;
      await request(sequence++);
      const tookMs = performance.now() - sentMs;
      latencies.push(tookMs);
      if (tookMs < intervalMs) await sleep(intervalMs - tookMs);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, client) => runClient(client)));
  const seconds = (performance.now() - startMs) / 1000;
  latencies.sort((a, b) => a - b);
  return { operations: latencies.length, seconds, medianMs: percentile(latencies, 0.5) };
}

/** Starts requests at a fixed rate until the abort. Waits for them, and returns how many failed. */
export async function runAtRate(
  request: Request,
  perSecond: number,
  signal: AbortSignal,
): Promise<number> {
  const startMs = performance.now();
  const sent: Promise<unknown>[] = [];
  let failures = 0;
  while (!signal.aborted) {
    sent.push(request(sent.length).catch(() => (failures += 1)));
    const waitMs = startMs + (1000 * sent.length) / perSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
  }
  await Promise.all(sent);
  return failures;
}

/** The value that a share of the sorted ones does not exceed. */
export function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}
