/**
 * Failover on an overloaded machine. keelson and etcd run side by side among spinning processes,
 * and their leaders are killed in turns and restarted at once. The schedule does not wait for the
 * restarted member, so a slow start shows as a longer pause at the next kill.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { performance } from 'node:perf_hooks';
import { etcdVersion } from '../../cluster-test/etcd/etcd-oracle';
import { leaderOf, printTimes } from './failover';
import type { FaultCluster } from './fault-cluster';
import { startFaultEtcd } from './fault-etcd';
import { startFaultKeelson } from './fault-keelson';
import { FaultLoad, pause } from './fault-load';
import type { RaftBenchOptions } from './options';

/** The load generator has as little CPU as any other process. */
const PROBE_INTERVAL_MS = 100;

interface Subject {
  readonly cluster: FaultCluster;
  readonly load: FaultLoad;
  readonly firstTerm: number;
  readonly pausesMs: number[];
}

/** Measures and prints. */
export async function benchBusy(options: RaftBenchOptions): Promise<void> {
  const { spinners, kills, killIntervalMs, profile = 'up' } = options;
  const version = etcdVersion('etcd');
  const subjects: Subject[] = [];
  let spinning: ChildProcess[] = [];
  try {
    subjects.push(await putUnderLoad(await startFaultKeelson(profile)));
    if (version === undefined) console.log('  etcd: not installed here, so no comparison');
    else subjects.push(await putUnderLoad(await startFaultEtcd(version)));
    console.log(`  ${spinners} spinning processes, a leader kill every ${killIntervalMs} ms`);
    spinning = Array.from({ length: spinners }, startSpinner);
    for (let kill = 0; kill < kills; kill++) {
      for (const subject of subjects) {
        await Promise.all([killLeader(subject), pause(killIntervalMs / subjects.length)]);
      }
    }
    await printPauses(subjects);
  } finally {
    for (const spinner of spinning) spinner.kill('SIGKILL');
    for (const { cluster, load } of subjects) {
      await load.stop();
      await cluster.close();
    }
  }
}

async function putUnderLoad(cluster: FaultCluster): Promise<Subject> {
  const probes = { isProbing: true, probeIntervalMs: PROBE_INTERVAL_MS };
  const load = new FaultLoad(cluster, { inFlight: 0, ...probes });
  await load.flows(30);
  return { cluster, load, firstTerm: (await leaderOf(cluster)).term, pausesMs: [] };
}

/** Spins for as long as this process exists. */
function startSpinner(): ChildProcess {
  return spawn('sh', ['-c', `while kill -0 ${process.pid}; do :; done`], { stdio: 'ignore' });
}

async function killLeader({ cluster, load, pausesMs }: Subject): Promise<void> {
  const { member } = await leaderOf(cluster);
  load.forget();
  const killedMs = performance.now();
  await member.process.kill();
  member.process.start();
  pausesMs.push(await load.untilAcknowledgedSince(killedMs));
}

async function printPauses(subjects: readonly Subject[]): Promise<void> {
  const medians: number[] = [];
  for (const { cluster, firstTerm, pausesMs } of subjects) {
    const terms = (await leaderOf(cluster)).term - firstTerm;
    medians.push(printTimes(`${cluster.name}: SIGKILL of the leader to the next write`, pausesMs));
    console.log(`    in order: ${pausesMs.map(Math.round).join(', ')} ms; ${terms} new terms`);
  }
  const [ours, theirs] = medians;
  if (ours === undefined || theirs === undefined) return;
  console.log(`  ratio    ${(ours / theirs).toFixed(2)} x etcd's median`);
}
