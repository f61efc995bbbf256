/** Power cuts, which lose any part of what is not synced. */
import { TOTAL_LOSS, type Severity } from '../disk/file-model';
import { disksOf, NEEDS_DISKS } from './disk-faults';
import type { NamedFault, Ongoing, Scene } from './fault';
import { kill } from './process-faults';
import { leaderOf, majorityOf, oneOf, shuffled } from './victims';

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

/** Kills the replicas, and discards unsynced data. */
async function cutPower(
  scene: Scene,
  names: readonly string[],
  severity?: Severity,
): Promise<Ongoing> {
  const { cluster, random } = scene;
  const disks = await disksOf(scene, names);
  const killed = await kill(scene, names);
  // An overlapping fault may have removed a replica meanwhile.
  const dead = cluster.replicas.filter((name) => names.includes(name));
  try {
    const losses = dead.flatMap((name) => disks.cut(name, random, severity));
    const what = `power of ${names.join(', ')} cut, ${losses.length} files or names affected`;
    return { ...killed, what };
  } catch (error) {
    await killed.heal();
    throw error;
  }
}

/**
 * Kills the leader while so many disks hang that no quorum can make anything durable. If a replica
 * is still elected or acknowledges a write, it relied on unsynced votes or acknowledgements. The
 * replicas that sent those restart first, and alone decide the history until the others start.
 */
async function cutAtElection(scene: Scene): Promise<Ongoing> {
  const { cluster, random } = scene;
  await disksOf(scene, cluster.replicas);
  const leader = leaderOf(scene);
  const others = shuffled(
    cluster.replicas.filter((name) => name !== leader),
    random,
  );
  const hanging = others.slice(0, majorityOf(scene) - 1);
  const first = [leader, ...hanging];
  const last = others.slice(hanging.length);
  const release = cluster.conditions.impose(hanging, { syncDelayMs: HANGS_MS });
  await pause(NOTICE_MS);
  const killed = await kill(scene, [leader]);
  await pause(ELECTION_MS);
  const [early, late] = await Promise.all([
    cutPower(scene, first, TOTAL_LOSS),
    cutPower(scene, last, TOTAL_LOSS),
  ]);
  release();
  const heal = async (): Promise<void> => {
    killed.heal();
    early.heal();
    await Promise.all(first.map((name) => cluster.whenUp(name)));
    await pause(LATE_MS);
    late.heal();
  };
  const what = `${leader} (leader) killed, disks of ${hanging.join(', ')} hang, then no power`;
  return { what, targets: cluster.replicas, heal };
}

/** The power faults, which belong to the `processes` group. */
export const POWER_FAULTS: readonly NamedFault[] = [
  {
    name: 'power-cut',
    forMember: 'power-cut-one',
    group,
    lastsMs: [1, 1_000],
    ...NEEDS_DISKS,
    summary: 'all replicas lose power, and any of their unsynced pages and names',
    begin: (scene) => cutPower(scene, scene.cluster.replicas),
  },
  {
    name: 'power-cut-one',
    member: 'replica',
    group,
    lastsMs: [1, 3_000],
    ...NEEDS_DISKS,
    summary: 'the same for one replica',
    begin: (scene) => cutPower(scene, [oneOf(scene)]),
  },
  {
    name: 'cut-at-election',
    replicasMin: 3,
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    usesDisks: true,
    summary: 'the leader dies, disks hang while others vote, then all lose power',
    begin: cutAtElection,
  },
];
