/** Load in a closed loop. */
import { performance } from 'node:perf_hooks';

/** What to do again and again; called with a number that rises by one. */
export type Request = (sequence: number) => Promise<void>;

/** How long a load lasts: for some seconds, or until so many requests have been made. */
export type Extent = { readonly seconds: number } | { readonly requests: number };

/** Runs `request` with `inFlight` at a time. */
export async function runLoad(
  request: Request,
  load: Extent & { readonly inFlight: number },
): Promise<{ readonly operations: number; readonly medianMs: number }> {
  const latencies: number[] = [];
  const requests = 'requests' in load ? load.requests : Infinity;
  const endMs = 'seconds' in load ? performance.now() + load.seconds * 1000 : Infinity;
  let sequence = 0;
  const worker = async (): Promise<void> => {
    while (sequence < requests) {
      const sentMs = performance.now();
      if (sentMs >= endMs) return;
      await request(sequence++);
      latencies.push(performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: load.inFlight }, worker));
  latencies.sort((a, b) => a - b);
  return { operations: latencies.length, medianMs: percentile(latencies, 0.5) };
}

/** The value that a share of the sorted ones does not exceed. */
export function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}
