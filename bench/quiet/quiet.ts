/**
 * `npm run bench -- quiet`: the bytes that a store sends to its disk for five small updates a
 * second, as from the Leases of a small Kubernetes. All stores run at the same time.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { asEtcd, sidesOf, type Build } from '../harness/builds';
import { formatRatio, formatValue, printMachine } from '../harness/comparison';
import { runLoad } from '../harness/workload';
import { startLibrary, startServers, type Subject } from './subjects';

const FILL = { keys: 800, valueBytes: 3_000 } as const;
const UPDATES = { keys: 10, valueBytes: 500, perSecond: 5 } as const;
/** For the background work that follows the fill. */
const SETTLE_MS = 20_000;
const DAY_SECONDS = 86_400;

interface Row {
  readonly title: string;
  readonly peer: Subject;
  /** One for each build. */
  readonly ours: readonly Subject[];
}

/** Prints a table, and returns the exit code. */
export async function benchQuiet(seconds: number, beside: readonly Build[]): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined || process.platform !== 'linux' || process.geteuid?.() !== 0) {
    console.error('This benchmark needs etcd on PATH, and root on Linux to mount loop devices');
    return 2;
  }
  // Only an exit unmounts the volumes, which have a listener each.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  process.setMaxListeners(0);
  const builds = sidesOf(beside);
  const rows = await startRows(builds);
  const subjects = [...new Set(rows.flatMap(({ peer, ours }) => [peer, ...ours]))];
  for (const subject of subjects) await fill(subject);
  await sleep(SETTLE_MS);
  const daily = await measure(subjects, seconds);
  await Promise.all(subjects.map((subject) => subject.close()));

  printMachine();
  const names = builds.flatMap(({ name }) => [name, "share of etcd's"]);
  const head = ['GB a day on ext4, for each member', `etcd ${version}`, ...names];
  console.log(`| ${head.join(' | ')} |\n|${'---|'.repeat(head.length)}`);
  const gb = (subject: Subject): number => (daily.get(subject) ?? NaN) / 1e9;
  for (const { title, peer, ours } of rows) {
    const cells = ours.flatMap((each) => [formatValue(gb(each)), formatRatio(gb(each) / gb(peer))]);
    console.log(`| ${[title, formatValue(gb(peer)), ...cells].join(' | ')} |`);
  }
  return 0;
}

async function startRows(builds: readonly Build[]): Promise<readonly Row[]> {
  const startEach = async (start: (build: Build) => Promise<Subject>): Promise<Subject[]> => {
    const subjects: Subject[] = [];
    for (const build of builds) subjects.push(await start(build));
    return subjects;
  };
  const servers = async (title: string, count: number): Promise<Row> => ({
    title,
    peer: await startServers({ command: 'etcd' }, count),
    ours: await startEach(({ command }) => startServers(asEtcd(command), count)),
  });
  const one = await servers('one member', 1);
  const three = await servers('three members', 3);
  const libraries = await startEach(startLibrary);
  return [one, three, { ...one, title: '`openStore`', ours: libraries }];
}

async function fill(subject: Subject): Promise<void> {
  for (let n = 0; n < FILL.keys; n++) {
    await subject.put(`/registry/things/${n}`, randomBytes(FILL.valueBytes));
  }
}

/** The mean bytes of a member for a day's updates. A stall delays updates, and batches none. */
async function measure(
  subjects: readonly Subject[],
  seconds: number,
): Promise<ReadonlyMap<Subject, number>> {
  const count = Math.ceil(seconds * UPDATES.perSecond);
  const before = subjects.map(meanBytes);
  const load = { inFlight: 1, intervalMs: 1_000 / UPDATES.perSecond, requests: count };
  const update = (subject: Subject): Promise<unknown> =>
    runLoad(
      (n) => subject.put(`/registry/leases/${n % UPDATES.keys}`, randomBytes(UPDATES.valueBytes)),
      load,
    );
  await Promise.all(subjects.map(update));
  const scale = (DAY_SECONDS * UPDATES.perSecond) / count;
  return new Map(subjects.map((each, i) => [each, (meanBytes(each) - (before[i] ?? NaN)) * scale]));
}

function meanBytes({ volumes }: Subject): number {
  return volumes.reduce((sum, volume) => sum + volume.writtenBytes(), 0) / volumes.length;
}
