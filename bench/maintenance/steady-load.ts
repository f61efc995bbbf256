/** Overwrites of random keys at a fixed rate, which does not yield to a slow member. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdClient } from '../clients/etcd-client';
import { percentile } from '../harness/workload';
import { pairOf } from './data';

/** What the clients saw. */
export interface LoadResult {
  readonly p99Ms: number;
  /** The longest time in which one member acknowledged no put. */
  readonly stallMs: number;
  readonly failures: number;
}

/** Calls the members in turn while `work` runs. */
export async function overwriteDuring(
  clients: readonly EtcdClient[],
  { keys, putsPerSecond }: { readonly keys: number; readonly putsPerSecond: number },
  work: Promise<unknown>,
): Promise<LoadResult> {
  const startMs = performance.now();
  const lastMs = new Map(clients.map((client) => [client, startMs]));
  const latencies: number[] = [];
  let stallMs = 0;
  let failures = 0;
  const endStall = (client: EtcdClient): void => {
    stallMs = Math.max(stallMs, performance.now() - (lastMs.get(client) ?? startMs));
    lastMs.set(client, performance.now());
  };
  const put = async (client: EtcdClient): Promise<void> => {
    const sentMs = performance.now();
    await client.put(...pairOf(randomInt(keys))).then(
      () => endStall(client),
      () => (failures += 1),
    );
    latencies.push(performance.now() - sentMs);
  };
  const stop = new AbortController();
  const puts: Promise<void>[] = [];
  const send = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      puts.push(put(clients[puts.length % clients.length] as EtcdClient));
      const waitMs = startMs + (1000 * puts.length) / putsPerSecond - performance.now();
      if (waitMs > 0) await sleep(waitMs);
    }
  };
  await Promise.all([work.finally(() => stop.abort()), send()]);
  await Promise.all(puts);
  // A member may have failed every put up to the end.
  clients.forEach(endStall);
  latencies.sort((a, b) => a - b);
  return { p99Ms: percentile(latencies, 0.99), stallMs, failures };
}
