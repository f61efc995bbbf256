/** Power cuts of all replicas at once, which lose all unsynced data. */
import type { TestCluster } from '../harness/test-cluster';
import { stateSyncsObstacle } from './disk-faults';
import type { Fault, Ongoing, Scene } from './fault';
import { kill } from './process-faults';
import { leaderOf, majorityOf, shuffled } from './victims';

const group = 'processes';
/** Time for an election, during which the voters' disks hang. */
const ELECTION_MS = 2_000;
const HANGS_MS = 60_000;
/** Time for replicas to notice a disk fault: the election follows the kill at once. */
const NOTICE_MS = 60;
/** Time for the others to elect a leader and write, before the last replicas start. */
const LATE_MS = 1_000;

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Discards the unsynced data of dead replicas; returns its size in bytes. */
function forgetUnsynced(cluster: TestCluster, names: readonly string[]): number {
  const { stateSyncs } = cluster;
  // Without the record of syncs, all data would count as unsynced.
  if (stateSyncs === undefined || stateSyncs.obstacle !== undefined) return 0;
  return names.reduce((sum, name) => {
    return sum + stateSyncs.forgetUnsynced(name, cluster.stateDirectoryOf(name));
  }, 0);
}

/**
 * Kills the leader while so many disks hang that no quorum can make anything durable. If a replica
 * is still elected or acknowledges a write, it relied on unsynced votes or acknowledgements. The
 * replicas that sent those restart first, and alone decide the history until the others start.
 */
async function cutAtElection(scene: Scene): Promise<Ongoing> {
  const { cluster, random } = scene;
  const leader = leaderOf(scene);
  const others = shuffled(
    cluster.replicas.filter((name) => name !== leader),
    random,
  );
  const hanging = others.slice(0, majorityOf(scene) - 1);
  const first = [leader, ...hanging].map((name) => cluster.process(name));
  const last = others.slice(hanging.length).map((name) => cluster.process(name));
  for (const name of hanging) cluster.afflict(name, { syncDelayMs: HANGS_MS });
  await pause(NOTICE_MS);
  await cluster.process(leader).kill();
  await pause(ELECTION_MS);
  await Promise.all([...first, ...last].map((victim) => victim.kill()));
  for (const name of hanging) cluster.afflict(name, { syncDelayMs: 0 });
  forgetUnsynced(cluster, cluster.replicas);
  const heal = async (): Promise<void> => {
    for (const victim of first) victim.start();
    await Promise.all(first.map((victim) => victim.ready()));
    await pause(LATE_MS);
    for (const victim of last) victim.start();
  };
  const what = `${leader} (leader) killed, disks of ${hanging.join(', ')} hang, then no power`;
  return { what, targets: cluster.replicas, heal };
}

/** The power faults, which belong to the `processes` group. */
export const POWER_FAULTS: readonly Fault[] = [
  {
    ...{ name: 'power-cut', group, lastsMs: [1, 1_000] },
    summary: 'SIGKILL of all replicas at once, with loss of unsynced writes',
    obstacle: stateSyncsObstacle,
    begin: async (scene) => {
      const { cluster } = scene;
      const killed = await kill(scene, cluster.replicas);
      const lost = forgetUnsynced(cluster, killed.targets);
      return { ...killed, what: `power of all replicas cut, ${lost} bytes lost` };
    },
  },
  {
    ...{ name: 'cut-at-election', group, lastsMs: [1, 1_000], isAlone: true },
    summary: 'the leader dies, disks hang while others vote, then all lose power',
    begin: cutAtElection,
  },
];
