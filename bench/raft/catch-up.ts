/**
 * A follower that was away for 100,000 entries comes back while the cluster takes writes: how long
 * it needs, and what the writes' latency is before, while it is away, and while it catches up.
 */
import { performance } from 'node:perf_hooks';
import type { FaultCluster, FaultMember } from './fault-cluster';
import { startFaultKeelson } from './fault-keelson';
import { FaultLoad, pause } from './fault-load';

const ENTRIES_AWAY = 100_000;
const IN_FLIGHT_AWAY = 200;
/** Far below what the cluster can take: latency under overload would only measure the queue. */
const IN_FLIGHT_MEASURED = 10;
const MEASURED_MS = 5_000;

/** Measures and prints. */
export async function benchCatchUp(): Promise<void> {
  const cluster = await startFaultKeelson('default');
  try {
    const { member: leader } = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as FaultMember;
    const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT_MEASURED, isProbing: false });
    await load.flows(1_000);
    load.forget();
    await pause(MEASURED_MS);
    print('all members up', load);
    await follower.process.kill();
    load.forget();
    await pause(MEASURED_MS);
    print('follower down', load);
    await writeEntries(cluster, leader);
    follower.process.start();
    load.forget();
    const startMs = performance.now();
    await untilCaughtUp(cluster, leader, follower);
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    print('follower catching up', load);
    console.log(
      `  ${String(ENTRIES_AWAY)} entries behind: caught up in ${seconds} s after its start`,
    );
    await load.stop();
  } finally {
    await cluster.close();
  }
}

async function writeEntries(cluster: FaultCluster, leader: FaultMember): Promise<void> {
  const target = (await cluster.appliedIndex(leader)) + ENTRIES_AWAY;
  const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT_AWAY, isProbing: false });
  while ((await cluster.appliedIndex(leader)) < target) await pause(100);
  await load.stop();
}

async function untilCaughtUp(
  cluster: FaultCluster,
  leader: FaultMember,
  follower: FaultMember,
): Promise<void> {
  for (;;) {
    try {
      const wanted = await cluster.appliedIndex(leader);
      // Writes go on, so it is never level for long: half a second of them is caught up.
      if ((await cluster.appliedIndex(follower)) >= wanted - 1_000) return;
    } catch {
      // It is still starting.
    }
    await pause(50);
  }
}

function print(when: string, load: FaultLoad): void {
  const [p50, p99] = [0.5, 0.99].map((share) => load.latencyMs(share).toFixed(1));
  console.log(
    `  puts, ${String(IN_FLIGHT_MEASURED)} in flight, ${when}: p50 ${p50} ms, p99 ${p99} ms ` +
      `(${String(load.acknowledged)})`,
  );
}
