/** One load on one cluster, and what another client sees meanwhile. */
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdClient } from '../clients/etcd-client';
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, VALUE } from '../harness/keys';
import { processUsage } from '../harness/process-usage';
import { Writers, type WriterOptions } from './writers';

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

/** Runs the writers, and measures for `seconds` once they are warm. */
export async function measureOverload(
  peer: EtcdPeer,
  load: WriterOptions,
  seconds: number,
): Promise<OverloadResult> {
  const client = new EtcdClient(peer.urls, 1);
  const probes = await probesOf(peer, client);
  const before = { term: await client.term(), revision: await client.revision() };
  const writers = new Writers(peer.urls, load);
  try {
    await Promise.race([sleep(WARM_UP_MS), writers.broken]);
    const { acknowledged, failed } = writers;
    const over = AbortSignal.timeout(seconds * 1_000);
    const probing = Promise.all(probes.all.map((probe) => slowestOf(probe, over)));
    const startMs = performance.now();
    const memoryBytes = await Promise.race([peakMemory(peer, over), writers.broken]);
    const measured = (performance.now() - startMs) / 1_000;
    const acknowledgedPerSecond = (writers.acknowledged - acknowledged) / measured;
    const failedPerSecond = (writers.failed - failed) / measured;
    await Promise.race([writers.finish(), writers.broken]);
    const slowestMs = await probing;
    const applied = (await drainedRevision(client)) - before.revision - probes.puts();
    const elections = (await client.term()) - before.term;
    const unacknowledged = applied - writers.acknowledged;
    return {
      acknowledgedPerSecond,
      failedPerSecond,
      unacknowledged,
      elections,
      memoryBytes,
      slowestMs,
    };
  } finally {
    writers.close();
    client.close();
  }
}

interface Probes {
  readonly all: readonly (() => Promise<void>)[];
  /** How many puts they have had acknowledged. */
  readonly puts: () => number;
}

async function probesOf({ urls }: EtcdPeer, client: EtcdClient): Promise<Probes> {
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
