/** Power cuts, which lose any part of what is not synced. `../power` aims them at rare phases. */
import { TOTAL_LOSS, type Severity } from '../disk/file-model';
import { NEEDS_DISKS } from './disk-faults';
import type { Fault, Ongoing, Scene } from './fault';
import { kill } from './process-faults';
import { leaderOf, majorityOf, shuffled, someOf } from './victims';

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
  const killed = await kill(scene, names);
  // An overlapping fault may have removed or restarted a replica meanwhile.
  const dead = cluster.replicas.filter(
    (name) => names.includes(name) && cluster.process(name).pid === undefined,
  );
  const losses = dead.flatMap((name) => cluster.disks?.cut(name, random, severity) ?? []);
  return {
    ...killed,
    what: `power of ${names.join(', ')} cut, ${losses.length} files or names affected`,
  };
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
  await cutPower(scene, cluster.replicas, TOTAL_LOSS);
  for (const name of hanging) cluster.afflict(name, { syncDelayMs: 0 });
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
    name: 'power-cut',
    group,
    lastsMs: [1, 1_000],
    ...NEEDS_DISKS,
    summary: 'all replicas lose power, and any of their unsynced pages and names',
    begin: (scene) => cutPower(scene, scene.cluster.replicas),
  },
  {
    name: 'power-cut-one',
    group,
    lastsMs: [1, 3_000],
    ...NEEDS_DISKS,
    summary: 'the same for one replica',
    begin: (scene) => cutPower(scene, someOf(scene, 1)),
  },
  {
    name: 'cut-at-election',
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    usesDisks: true,
    summary: 'the leader dies, disks hang while others vote, then all lose power',
    begin: cutAtElection,
  },
];
