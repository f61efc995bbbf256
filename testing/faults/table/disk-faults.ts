/** Slow, failing and full disks. */
import { setTimeout as pause } from 'node:timers/promises';
import { CommandError } from '../../../base/failure';
import type { ReplicaDisks } from '../disk/replica-disks';
import type { Fault, NamedFault, Ongoing, Scene } from './fault';
import { transfer } from './member-faults';
import { restartEach } from './process-faults';
import { described, leaderOf, oneOf, severalOf } from './victims';

const MIB = 1024 * 1024;
const REINSTATE_MS = 10_000;
const RETRY_MS = 100;
const group = 'disks';

/** For a fault that is skipped where file operations cannot be intercepted. */
export const NEEDS_DISKS: Pick<Fault, 'usesDisks' | 'obstacle'> = {
  usesDisks: true,
  obstacle: ({ disks }) => disks?.obstacle,
};

/**
 * Returns the simulated disks. A replica gets one only at its start, so those of `names` that have
 * none are restarted in turn, and the leader then gets its role back if the others allow that.
 */
export async function disksOf(scene: Scene, names: readonly string[]): Promise<ReplicaDisks> {
  const { cluster } = scene;
  const disks = await cluster.simulateDisks();
  const [problem] = disks.problems;
  if (problem !== undefined) throw new CommandError(`The simulated disk has failed: ${problem}`);
  const moved = names.filter((name) => cluster.isOffDisk(name));
  if (moved.length === 0) return disks;
  if (disks.obstacle !== undefined) {
    throw new CommandError(`Cannot simulate a disk: ${disks.obstacle}.`);
  }
  const leader = scene.leader();
  // One that another fault holds down needs its disk before it starts.
  await restartEach(scene, moved, (name) => disks.prepare(name, cluster.directoryOf(name)));
  if (leader !== undefined && moved.includes(leader)) await reinstate(scene, leader);
  return disks;
}

/** Tries for a while, since a replica that has just started must catch up first. */
async function reinstate({ cluster }: Scene, leader: string): Promise<void> {
  const deadlineMs = performance.now() + REINSTATE_MS;
  while (performance.now() < deadlineMs && !cluster.holds.isHeld(leader)) {
    if ((await cluster.leader(0).catch(() => undefined)) === leader) return;
    await transfer(cluster, leader).catch(() => pause(RETRY_MS));
  }
}

async function exhaustSpace(scene: Scene): Promise<Ongoing> {
  const targets = severalOf(scene);
  const freeBytes = scene.given.freeBytes ?? scene.random.pick([0, 0, 1, 8]) * MIB;
  const heal = (await disksOf(scene, targets)).limitSpace(targets, freeBytes);
  const free = freeBytes % MIB === 0 ? `${freeBytes / MIB} MiB` : `${freeBytes} bytes`;
  return { what: `${free} left on the disks of ${targets.join(', ')}`, targets, heal };
}

/** Faults in keelson's own syncs of the WAL. */
const LOG_FAULTS: readonly NamedFault[] = [
  {
    name: 'slow-disk',
    member: 'replica',
    takes: ['ms'],
    group,
    lastsMs: [1_000, 20_000],
    summary: "each sync of the leader's WAL takes 10 to 500 ms longer",
    begin: (scene) => {
      const name = scene.given.member ?? leaderOf(scene);
      const syncDelayMs = scene.given.ms ?? 10 + scene.random.below(490);
      const heal = scene.cluster.conditions.impose([name], { syncDelayMs });
      const what = `syncs of ${described(scene, name)} take ${syncDelayMs} ms longer`;
      return { what, targets: [name], heal };
    },
  },
  {
    name: 'broken-disk',
    member: 'replica',
    isFatal: true,
    group,
    lastsMs: [500, 5_000],
    summary: "a replica's WAL syncs fail: it must exit and not rely on unsynced data",
    begin: (scene) => {
      const name = oneOf(scene);
      const heal = scene.cluster.conditions.impose([name], { isSyncFailing: true });
      const what = `syncs of ${described(scene, name)} fail`;
      return { what, targets: [name], heal };
    },
  },
];

/** Faults in LevelDB's syncs of its files. */
const STATE_FAULTS: readonly NamedFault[] = [
  {
    name: 'slow-state',
    member: 'replica',
    takes: ['ms'],
    group,
    lastsMs: [2_000, 20_000],
    ...NEEDS_DISKS,
    summary: 'LevelDB syncs of some replicas take 10 to 1,000 ms longer',
    begin: async (scene) => {
      const names = severalOf(scene);
      const delayMs = scene.given.ms ?? 10 + scene.random.below(990);
      const what = `LevelDB syncs of ${names.join(', ')} take ${delayMs} ms longer`;
      const heal = (await disksOf(scene, names)).trouble(names, { delayMs });
      return { what, targets: names, heal };
    },
  },
  {
    name: 'broken-state',
    member: 'replica',
    isFatal: true,
    group,
    lastsMs: [2_000, 15_000],
    ...NEEDS_DISKS,
    summary: "a replica's LevelDB syncs fail: it must exit and not rely on unsynced data",
    begin: async (scene) => {
      const name = oneOf(scene);
      const what = `LevelDB syncs of ${described(scene, name)} fail`;
      const heal = (await disksOf(scene, [name])).trouble([name], { isFailing: true });
      return { what, targets: [name], heal };
    },
  },
];

/** Disks without space. */
const SPACE_FAULTS: readonly NamedFault[] = [
  {
    name: 'full-disk',
    member: 'replica',
    group,
    lastsMs: [3_000, 15_000],
    ...NEEDS_DISKS,
    summary: 'the disk of a replica is full: it must keep running, and resume by itself',
    begin: async (scene) => {
      const name = oneOf(scene);
      const heal = (await disksOf(scene, [name])).limitSpace([name], 0);
      return { what: `disk of ${name} full`, targets: [name], heal };
    },
  },
  {
    name: 'no-space',
    member: 'replica',
    takes: ['freeBytes'],
    group: 'pressure',
    lastsMs: [3_000, 20_000],
    ...NEEDS_DISKS,
    summary: 'the simulated disks of some or all replicas are full',
    begin: exhaustSpace,
  },
];

/** The faults of disks. */
export const DISK_FAULTS: readonly NamedFault[] = [...LOG_FAULTS, ...STATE_FAULTS, ...SPACE_FAULTS];
