/** A real file system that fills, and corrupted or lost data, which only affects a minority. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../../base/ports/random';
import type { Ongoing } from '../../../testing/faults/table/fault';
import { replace } from '../../../testing/faults/table/member-faults';
import { sharedFault } from '../../../testing/faults/table/table';
import { someOf } from '../../../testing/faults/table/victims';
import { waitFor } from '../harness/processes';
import {
  empty,
  fill,
  moveFromSmallDisk,
  moveToSmallDisk,
  smallDiskObstacle,
} from '../harness/small-disk';
import type { TestCluster } from '../harness/test-cluster';
import type { Fault, Scene } from './fault';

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

/** Faults that fill a real disk, or damage or remove data. */
export const LOSSES: readonly Fault[] = [
  {
    ...sharedFault('full-disk'),
    isAlone: true,
    usesDisks: false,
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
