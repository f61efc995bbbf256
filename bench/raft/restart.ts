/** From the start of all members, which were killed at once, to the first acknowledged put. */
import { performance } from 'node:perf_hooks';
import { restartAll } from './fault-cluster';
import { startFaultKeelson } from './fault-keelson';
import { FaultLoad } from './fault-load';
import { printTimes } from './failover';
import type { RaftBenchOptions } from './options';

const IN_FLIGHT = 50;

/** Measures and prints. */
export async function benchRestart({ tries }: RaftBenchOptions): Promise<void> {
  const cluster = await startFaultKeelson('up');
  const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT, isProbing: true });
  const times: number[] = [];
  try {
    for (let i = 0; i < tries; i++) {
      await load.flows();
      await restartAll(cluster.members.map((member) => member.process));
      const startedMs = performance.now();
      load.forget();
      times.push(await load.untilAcknowledgedSince(startedMs));
    }
  } finally {
    await load.stop();
    await cluster.close();
  }
  printTimes(`${cluster.name}: all killed, from restart to the next write`, times);
}
