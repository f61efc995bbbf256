/** Slow, full and failing disks, and corrupted or lost data, which only ever affects a minority. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../../base/ports/random';
import {
  empty,
  fill,
  moveFromSmallDisk,
  moveToSmallDisk,
  smallDiskObstacle,
} from '../../../cluster-test/fault-injection/harness/small-disk';
import type { SyncTrouble } from '../disk/control-file';
import { waitFor } from '../../../cluster-test/fault-injection/harness/processes';
import type { TestCluster } from '../../../cluster-test/fault-injection/harness/test-cluster';
import type { Fault, Ongoing, Scene } from './fault';
import { replace } from './member-faults';
import { described, leaderOf, someOf } from './victims';

const group = 'disks';
/** A member with a damaged state exits once and rebuilds it; a second exit is permanent. */
const ENDS_ALLOWED = 2;

/** Starts a replica with damaged data, and replaces it if it rejects that data. */
async function startOrReplace(cluster: TestCluster, name: string): Promise<void> {
  const victim = cluster.process(name);
  const sinceMs = performance.now();
  victim.start();
  while (!victim.isReady) {
    const ends = cluster.ownEnds.filter((end) => end.name === name && end.atMs > sinceMs);
    if (ends.length > ENDS_ALLOWED) {
      await victim.kill();
      await replace(cluster, name);
      return;
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Stops a replica that the quorum can spare, and damages its files. */
async function damage(
  scene: Scene,
  part: 'state' | 'wal' | 'all',
  hurt: (directory: string, random: Random) => string,
): Promise<Ongoing> {
  const { cluster, random } = scene;
  const [name = ''] = someOf(scene, 1);
  await cluster.process(name).kill();
  cluster.disks?.detach(name);
  if (part === 'wal') cluster.damagedLogs.add(name);
  const what = `${name}: ${hurt(cluster.directoryOf(name), random)}`;
  cluster.disks?.attach(name);
  return { what, targets: [name], heal: () => startOrReplace(cluster, name) };
}

/** Flips a random bit in the content of a random file. */
function flipBit(directory: string, names: RegExp, random: Random): string {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) =>
    names.test(file),
  );
  const file = random.pick(files.sort());
  const path = join(directory, file);
  const bytes = readFileSync(path);
  const used = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const at = random.below(Math.max(1, used));
  if (at < bytes.length) bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
  writeFileSync(path, bytes);
  return `a bit of ${file} flipped at ${at}`;
}

/** Truncates the newest segment of the log. */
function truncateLog(directory: string, random: Random): string {
  const log = join(directory, 'wal');
  const segment = readdirSync(log)
    .filter((name) => name.endsWith('.wal'))
    .sort()
    .at(-1);
  const path = join(log, segment ?? '');
  const bytes = readFileSync(path);
  const kept = random.below(bytes.length);
  writeFileSync(path, bytes.subarray(0, kept));
  return `WAL truncated to ${kept} bytes`;
}

/** For a fault that is skipped where file operations cannot be intercepted. */
export const NEEDS_DISKS: Pick<Fault, 'usesDisks' | 'obstacle'> = {
  usesDisks: true,
  obstacle: ({ disks }) => disks?.obstacle,
};

function troubleState(
  { cluster }: Scene,
  targets: readonly string[],
  trouble: SyncTrouble,
  what: string,
): Ongoing {
  const impose = (each: SyncTrouble): void => {
    for (const name of targets) cluster.disks?.trouble(name, each);
  };
  impose(trouble);
  return { what, targets, heal: () => impose({ delayMs: 0, isFailing: false }) };
}

async function fillDisk(scene: Scene): Promise<Ongoing> {
  const { cluster, observer } = scene;
  const [name = ''] = someOf(scene, 1);
  const victim = cluster.process(name);
  const directory = cluster.directoryOf(name);
  await victim.stop();
  cluster.disks?.detach(name);
  cluster.noteMount(directory);
  moveToSmallDisk(directory);
  victim.start();
  await victim.ready();
  fill(directory);
  const heal = async (): Promise<void> => {
    const fullAt = Math.max(...observer.now.members.map(({ commitIndex }) => commitIndex));
    empty(directory);
    await waitFor(`${name} resumes by itself`, () => {
      const member = observer.now.members.find((each) => each.name === name);
      const hasResumed = member !== undefined && member.appliedIndex > fullAt;
      return hasResumed ? Promise.resolve() : Promise.reject(new Error('it applies nothing'));
    });
    await victim.stop();
    moveFromSmallDisk(directory);
    cluster.disks?.attach(name);
    victim.start();
  };
  return { what: `disk of ${name} full`, targets: [name], heal };
}

/** Faults in keelson's own syncs of the WAL. */
const LOG_FAULTS: readonly Fault[] = [
  {
    name: 'slow-disk',
    group,
    lastsMs: [1_000, 20_000],
    summary: "each sync of the leader's WAL takes 10 to 500 ms longer",
    begin: (scene) => {
      const name = leaderOf(scene);
      const syncDelayMs = 10 + scene.random.below(490);
      scene.cluster.afflict(name, { syncDelayMs });
      const heal = (): void => scene.cluster.afflict(name, { syncDelayMs: 0 });
      const what = `syncs of ${described(scene, name)} take ${syncDelayMs} ms longer`;
      return { what, targets: [name], heal };
    },
  },
  {
    name: 'broken-disk',
    group,
    lastsMs: [500, 5_000],
    summary: "a replica's WAL syncs fail: it must exit and not rely on unsynced data",
    begin: (scene) => {
      const [name = ''] = someOf(scene, 1);
      scene.cluster.afflict(name, { isSyncFailing: true });
      const heal = (): void => scene.cluster.afflict(name, { isSyncFailing: false });
      const what = `syncs of ${described(scene, name)} fail`;
      return { what, targets: [name], heal };
    },
  },
];

/** Faults in LevelDB's syncs of its files. */
const STATE_FAULTS: readonly Fault[] = [
  {
    name: 'slow-state',
    group,
    lastsMs: [2_000, 20_000],
    ...NEEDS_DISKS,
    summary: 'LevelDB syncs of some replicas take 10 to 1,000 ms longer',
    begin: (scene) => {
      const names = someOf(scene, 1 + scene.random.below(scene.cluster.replicas.length));
      const delayMs = 10 + scene.random.below(990);
      const what = `LevelDB syncs of ${names.join(', ')} take ${delayMs} ms longer`;
      return troubleState(scene, names, { delayMs, isFailing: false }, what);
    },
  },
  {
    name: 'broken-state',
    group,
    lastsMs: [2_000, 15_000],
    ...NEEDS_DISKS,
    summary: "a replica's LevelDB syncs fail: it must exit and not rely on unsynced data",
    begin: (scene) => {
      const [name = ''] = someOf(scene, 1);
      const what = `LevelDB syncs of ${described(scene, name)} fail`;
      return troubleState(scene, [name], { delayMs: 0, isFailing: true }, what);
    },
  },
];

/** Faults that fill a disk, or damage or remove data. */
const LOSSES: readonly Fault[] = [
  {
    name: 'full-disk',
    group,
    lastsMs: [3_000, 15_000],
    isAlone: true,
    summary: 'the disk of a replica is full: it must keep running, and resume by itself',
    obstacle: smallDiskObstacle,
    begin: fillDisk,
  },
  {
    name: 'rot-state',
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    summary: "a bit flips in a stopped replica's LevelDB",
    begin: (scene) =>
      damage(scene, 'state', (directory, random) =>
        flipBit(directory, /^state\/.*(\.ldb|\.log|MANIFEST-\d+)$/, random),
      ),
  },
  {
    name: 'rot-log',
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    summary: "a bit flips in a stopped replica's WAL",
    begin: (scene) =>
      damage(scene, 'wal', (directory, random) => flipBit(directory, /^wal\/.*\.wal$/, random)),
  },
  {
    name: 'truncate-log',
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    summary: "a stopped replica's WAL is truncated",
    begin: (scene) => damage(scene, 'wal', truncateLog),
  },
  {
    name: 'delete-data',
    group,
    needsPeers: true,
    lastsMs: [1, 1_000],
    isAlone: true,
    summary: 'the directory of a replica is deleted',
    begin: (scene) =>
      damage(scene, 'all', (directory) => {
        if (existsSync(directory)) rmSync(directory, { recursive: true });
        return 'data directory deleted';
      }),
  },
];

/** The faults of the `disks` group. */
export const DISK_FAULTS: readonly Fault[] = [...LOG_FAULTS, ...STATE_FAULTS, ...LOSSES];
