/** One load on one cluster, and what another client sees meanwhile. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { KV } from '../../store/etcd/proto';
import { EtcdClient } from '../clients/etcd-client';
import { ConnectionLost } from '../clients/grpc-connection';
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, VALUE } from '../harness/keys';
import { processUsage } from '../harness/process-usage';
import { runLoad, type Load, type Request } from '../harness/workload';

/** How many writers there are, and their pace. */
export type Writers = Pick<Load, 'inFlight' | 'intervalMs'>;

interface Counts {
  acknowledged: number;
  /** Rejected, timed out or acknowledged too late. */
  failed: number;
}

/** The figures of one load. */
export interface OverloadResult {
  readonly acknowledgedPerSecond: number;
  readonly failedPerSecond: number;
  /** Puts that took effect although their writer got an error or no timely response. */
  readonly unacknowledged: number;
  readonly elections: number;
  /** The most that any member had allocated. */
  readonly memoryBytes: number;
  /**
   * The slowest lease renewal, `/health` and small put of the other client; Infinity if one failed.
   */
  readonly slowestMs: readonly number[];
}

/** Long enough for the queues to fill, which takes a request timeout. */
const WARM_UP_MS = 8_000;
const PROBE_INTERVAL_MS = 200;
const LEASE_SECONDS = 60;
const VALUE_BYTES = 100_000;
/** A response after the deadline does not count. */
const WRITERS_CLIENT = { connections: 4, timeoutSeconds: 10 };

/** Runs the writers, and measures for `seconds` once they are warm. */
export async function measureOverload(
  peer: EtcdPeer,
  writers: Writers,
  seconds: number,
): Promise<OverloadResult> {
  const { client } = peer;
  const probes = await probesOf(peer);
  const before = { term: await client.term(), revision: await client.revision() };
  const writing = new EtcdClient(peer.urls, WRITERS_CLIENT);
  const counts = { acknowledged: 0, failed: 0 };
  const stop = new AbortController();
  const load = runLoad(countedPuts(writing, counts), { ...writers, signal: stop.signal });
  // The load ends early only if a connection fails.
  const during = <T>(work: Promise<T>): Promise<T> => Promise.race([work, load.then(() => work)]);
  try {
    await during(sleep(WARM_UP_MS));
    const { acknowledged, failed } = counts;
    const over = AbortSignal.timeout(seconds * 1_000);
    const probing = Promise.all(probes.all.map((probe) => slowestOf(probe, over)));
    const startMs = performance.now();
    const memoryBytes = await during(peakMemory(peer, over));
    const measured = (performance.now() - startMs) / 1_000;
    const acknowledgedPerSecond = (counts.acknowledged - acknowledged) / measured;
    const failedPerSecond = (counts.failed - failed) / measured;
    stop.abort();
    await load;
    const slowestMs = await probing;
    const applied = (await drainedRevision(client)) - before.revision - probes.puts();
    const elections = (await client.term()) - before.term;
    const unacknowledged = applied - counts.acknowledged;
    return {
      acknowledgedPerSecond,
      failedPerSecond,
      unacknowledged,
      elections,
      memoryBytes,
      slowestMs,
    };
  } finally {
    stop.abort();
    writing.close();
  }
}

/** Puts of new keys, which all share one encoded value. */
function countedPuts(client: EtcdClient, counts: Counts): Request {
  const rest = Buffer.from(KV.put.request.encode({ value: randomBytes(VALUE_BYTES) }));
  return async (sequence) => {
    const deadlineMs = performance.now() + WRITERS_CLIENT.timeoutSeconds * 1_000;
    try {
      await client.send(KV.put, { key: groupKey('overload', sequence) }, { rest });
      counts[performance.now() <= deadlineMs ? 'acknowledged' : 'failed'] += 1;
    } catch (error) {
      if (error instanceof ConnectionLost) throw error;
      counts.failed += 1;
    }
  };
}

interface Probes {
  readonly all: readonly (() => Promise<void>)[];
  /** How many puts they have had acknowledged. */
  readonly puts: () => number;
}

async function probesOf({ urls, client }: EtcdPeer): Promise<Probes> {
  let checks = 0;
  let puts = 0;
  const health = async (): Promise<void> => {
    const response = await fetch(`${urls[checks++ % urls.length] ?? ''}/health`);
    const text = await response.text();
    if (!response.ok) throw new Error(`GET /health returned ${text}`);
  };
  const put = async (): Promise<void> => {
    await client.put(groupKey('probe', 0), VALUE);
    puts += 1;
  };
  return { all: [await client.grantLease(LEASE_SECONDS), health, put], puts: () => puts };
}

async function slowestOf(probe: () => Promise<void>, over: AbortSignal): Promise<number> {
  let slowestMs = 0;
  while (!over.aborted) {
    const startMs = performance.now();
    const tookMs = await probe().then(
      () => performance.now() - startMs,
      () => Infinity,
    );
    slowestMs = Math.max(slowestMs, tookMs);
    await sleep(PROBE_INTERVAL_MS);
  }
  return slowestMs;
}

async function peakMemory(peer: EtcdPeer, over: AbortSignal): Promise<number> {
  let bytes = 0;
  while (!over.aborted) {
    bytes = Math.max(bytes, ...peer.pids().map((pid) => processUsage(pid).anonymousBytes));
    await sleep(PROBE_INTERVAL_MS);
  }
  return bytes;
}

/** A read times out while the cluster still works off what it has accepted. */
async function drainedRevision(client: EtcdClient): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await client.revision();
    } catch (error) {
      if (attempt === 60) throw error;
      await sleep(1_000);
    }
  }
}
