/**
 * From SIGKILL of the leader to the first acknowledged put that began afterwards, under load: each
 * profile of keelson next to etcd. The killed member is started again before the next try.
 */
import { performance } from 'node:perf_hooks';
import { etcdVersion } from '../../cluster-test/etcd/etcd-oracle';
import type { FaultCluster } from './fault-cluster';
import { startFaultEtcd } from './fault-etcd';
import { startFaultKeelson } from './fault-keelson';
import { FaultLoad, pause } from './fault-load';
import { waitFor } from '../../cluster-test/harness/processes';
import type { RaftBenchOptions } from './options';

const IN_FLIGHT = 50;

/** Measures and prints. */
export async function benchFailover({ tries, profile }: RaftBenchOptions): Promise<void> {
  if (profile !== undefined) {
    await measure(() => startFaultKeelson(profile), tries);
    return;
  }
  const version = etcdVersion('etcd');
  const starts = [
    () => startFaultKeelson('up'),
    () => startFaultKeelson('default'),
    () => startFaultKeelson('fast'),
    ...(version === undefined ? [] : [() => startFaultEtcd(version)]),
  ];
  const medians: number[] = [];
  for (const start of starts) medians.push(await measure(start, tries));
  const peer = medians[3];
  if (peer === undefined) console.log('  etcd: not installed here, so no comparison');
  else
    console.log(`  ratio    up ${((medians[0] ?? Number.NaN) / peer).toFixed(2)} x etcd's median`);
}

/** Prints how long it took, and returns the median. */
async function measure(start: () => Promise<FaultCluster>, tries: number): Promise<number> {
  const cluster = await start();
  const times = await tryFailovers(cluster, tries).finally(() => cluster.close());
  return printTimes(`${cluster.name}: SIGKILL of the leader to the next write`, times);
}

async function tryFailovers(cluster: FaultCluster, tries: number): Promise<number[]> {
  const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT, isProbing: true });
  const times: number[] = [];
  try {
    for (let i = 0; i < tries; i++) {
      await load.flows();
      const { member } = await leaderOf(cluster);
      load.forget();
      const killedMs = performance.now();
      await member.process.kill();
      times.push(await load.untilAcknowledgedSince(killedMs));
      member.process.start();
      await caughtUp(cluster);
    }
  } finally {
    await load.stop();
  }
  return times;
}

/** Waits until every member has applied what the leader had when asked. */
async function caughtUp(cluster: FaultCluster): Promise<void> {
  await waitFor(
    'all members have caught up',
    async () => {
      const { member } = await leaderOf(cluster);
      const wanted = await cluster.appliedIndex(member);
      for (const each of cluster.members) {
        const deadlineMs = performance.now() + 5_000;
        while ((await cluster.appliedIndex(each)) < wanted) {
          if (performance.now() > deadlineMs) throw new Error(`${each.name} lags behind`);
          await pause(50);
        }
      }
    },
    60_000,
  );
}

/** Waits until a member reports that it leads. */
export async function leaderOf(cluster: FaultCluster): ReturnType<FaultCluster['leader']> {
  let found: Awaited<ReturnType<FaultCluster['leader']>> | undefined;
  await waitFor('a member leads', async () => {
    found = await cluster.leader();
  });
  if (found === undefined) throw new Error('No member leads');
  return found;
}

/** Prints the spread of some times, and returns the median. */
export function printTimes(what: string, times: readonly number[]): number {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
  console.log(
    `  ${what}: median ${at(0.5).toFixed(0)} ms, min ${at(0).toFixed(0)} ms, ` +
      `max ${at(1).toFixed(0)} ms (${String(sorted.length)} tries)`,
  );
  return at(0.5);
}
