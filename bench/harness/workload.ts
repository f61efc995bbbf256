/** Load in a closed loop, and what it costs the servers. */
import { performance } from 'node:perf_hooks';
import { sumUsage } from './process-usage';
import type { StorePeer } from './peer';
import type { Figures } from '../store/row';

/** What to do again and again; called with a number that rises by one. */
export type Request = (sequence: number) => Promise<void>;

/** How long a load lasts: for some seconds, or until so many requests have been made. */
export type Extent = { readonly seconds: number } | { readonly requests: number };

/** Runs `request` with `inFlight` at a time. */
export async function runLoad(
  request: Request,
  load: Extent & { readonly inFlight: number },
): Promise<Figures> {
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
  return {
    operations: latencies.length,
    'ms p50': percentile(latencies, 0.5),
    'ms p99': percentile(latencies, 0.99),
  };
}

/** What `work` costs, by the number of `unit` that it says it has done. */
async function measureCost(
  peer: Pick<StorePeer, 'pids'>,
  unit: string,
  work: () => Promise<number>,
): Promise<Figures> {
  const serversBefore = sumUsage(peer.pids()).cpuSeconds;
  const clientBefore = process.cpuUsage();
  const startMs = performance.now();
  const count = await work();
  const seconds = (performance.now() - startMs) / 1000;
  const client = process.cpuUsage(clientBefore);
  const servers = sumUsage(peer.pids()).cpuSeconds - serversBefore;
  return {
    [`${unit}/s`]: count / seconds,
    'server CPU s/10k': (servers * 10_000) / count,
    // Not part of the comparison, but of what the two CPUs had to do meanwhile.
    'client CPU s/10k': ((client.user + client.system) / 1e6 / count) * 10_000,
  };
}

/** Both: rate and cost, then latencies. */
export async function measureLoad(
  peer: Pick<StorePeer, 'pids'>,
  request: Request,
  load: Extent & { readonly inFlight: number },
): Promise<Figures> {
  let latencies: Figures = {};
  const cost = await measureCost(peer, 'operations', async () => {
    const { operations = 0, ...rest } = await runLoad(request, load);
    latencies = rest;
    return operations;
  });
  return { ...cost, ...latencies };
}

/** The value that a share of the sorted ones does not exceed. */
export function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}
