/**
 * A planned transfer of leadership under load (Raft §3.10): how long it takes, how long nothing is
 * acknowledged, and how many requests of an ordinary client fail (none should).
 */
import { performance } from 'node:perf_hooks';
import { etcdVersion } from '../../cluster-test/etcd/etcd-oracle';
import type { FaultCluster } from './fault-cluster';
import { startFaultEtcd } from './fault-etcd';
import { startFaultKeelson } from './fault-keelson';
import { FaultLoad, pause } from './fault-load';
import type { RaftBenchOptions } from './options';
import { printTimes } from './failover';

const IN_FLIGHT = 50;
/** Between two transfers, so that each finds a settled leader. */
const SETTLED_PUTS = 1_000;

/** Measures and prints. */
export async function benchTransfer({ tries }: RaftBenchOptions): Promise<void> {
  const version = etcdVersion('etcd');
  await tryTransfers(await startFaultKeelson('up'), tries);
  await tryTransfers(await startFaultKeelson('default'), tries);
  if (version !== undefined) await tryTransfers(await startFaultEtcd(version), tries);
  else console.log('  etcd: not installed here, so no comparison');
}

async function tryTransfers(cluster: FaultCluster, tries: number): Promise<void> {
  const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT, isProbing: false });
  const times: number[] = [];
  const gaps: number[] = [];
  try {
    await load.flows(SETTLED_PUTS);
    const failuresBefore = load.failures;
    for (let i = 0; i < tries; i++) {
      load.forget();
      await load.flows(SETTLED_PUTS);
      const startMs = performance.now();
      await cluster.transfer();
      times.push(performance.now() - startMs);
      await load.flows();
      await pause(50);
      gaps.push(load.longestGapMs());
    }
    printTimes(`${cluster.name}: leadership transfer`, times);
    printTimes(`${cluster.name}: longest write pause`, gaps);
    console.log(`  ${cluster.name}: ${String(load.failures - failuresBefore)} requests failed`);
  } finally {
    await load.stop();
    await cluster.close();
  }
}
