/**
 * Goal: a database that serves before its tables are verified never returns what a damaged table
 * has influenced (S72).
 *
 * Method: a level of several tables, one of them with a flipped bit. The background check is held at
 * the first, so that only the reads verify.
 */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../../base/node';
import type { Disk } from '../../../../base/ports/disk';
import { nullLogger } from '../../../../base/ports/logger';
import { SeededRandom } from '../../../../base/ports/random';
import { readAll, type KvEngine } from '../../engine';
import { openLevelEngine } from '../level-engine';
import { fileName, LevelFiles } from '../level-files';
import type { LevelTable } from '../formats/manifest';
import { inLevels, tablesRead } from './read-spans';

type Compacting = { compactRange(start: string, end: string): Promise<void> };

const CORRUPT = { code: 'STORE_CORRUPT', message: /file \d+\.ldb: checksum mismatch/ };
/** The keys of table `c` are `c0` to `c9`. */
const TABLES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

const root = mkdtempSync(join(tmpdir(), 'keelson-unverified-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));
const valueOf = (key: string): Uint8Array => new SeededRandom(key).bytes(100);
const rangeOf = (start: string, end: string) => ({ start: utf8(start), end: utf8(end) });
const filesOf = (directory: string, disk: Disk = new RealDisk(root)) =>
  new LevelFiles({ disk, directory, location: join(root, directory) });
let copies = 0;

async function write(engine: KvEngine, keys: readonly string[]): Promise<void> {
  const batch = engine.batch();
  for (const key of keys) batch.put(utf8(key), valueOf(key));
  await batch.write();
}

/** A first table spans all keys in level 2, so that the others stay in level 1. */
t.before(async () => {
  const level = new Level<string, Uint8Array>(join(root, 'sound'), { valueEncoding: 'view' });
  const flush = () => (level as typeof level & Compacting).compactRange('~', '~');
  await level.batch(['a', 'h'].map((key) => ({ type: 'put', key, value: valueOf(key) })));
  await flush();
  for (const table of TABLES) {
    for (let n = 0; n < 10; n++) await level.put(`${table}${n}`, valueOf(`${table}${n}`));
    await flush();
  }
  await level.close();
});

/** A copy of the database, in which the table with the keys `damaged` has a flipped bit. */
async function copy(damaged?: string, from = 'sound'): Promise<string> {
  const directory = `copy-${++copies}`;
  cpSync(join(root, from), join(root, directory), { recursive: true });
  for (const { number, smallest } of (await filesOf(directory).tables()).values()) {
    if (smallest !== `${damaged}0`) continue;
    const path = join(root, directory, fileName(number, 'ldb'));
    const bytes = readFileSync(path);
    bytes[500] = bytes[500]! ^ 1;
    writeFileSync(path, bytes);
  }
  return directory;
}

/** Opens it, and holds the background check until `resume`. */
async function open(t: Test, directory: string, change: Partial<Disk> = {}) {
  const held: PromiseWithResolvers<void> = Promise.withResolvers();
  const real = new RealDisk(root);
  const first = [...(await filesOf(directory).tables()).values()].find(
    ({ smallest }) => smallest === 'a0',
  );
  const heldPath = `${directory}/unverified/${fileName(first!.number, 'ldb')}`;
  const own: Partial<Disk> = {
    open: async (path, options) => {
      if (path === heldPath) await held.promise;
      return real.open(path, options);
    },
    ...change,
  };
  const disk = new Proxy(real, {
    get: (_, name: keyof Disk) =>
      name === 'isFsyncWeak' ? real[name] : (own[name] ?? real[name].bind(real)),
  });
  const engine = await openLevelEngine({
    directory: join(root, directory),
    files: filesOf(directory, disk),
    clock: new RealClock(),
    verifiedFirstBytesMax: 0,
  });
  const close = (): Promise<void> => {
    const closing = engine.close();
    held.resolve();
    return closing;
  };
  t.teardown(close);
  return { engine, resume: held.resolve, close };
}

const hasLinks = (directory: string): boolean => existsSync(join(root, directory, 'unverified'));

/** Writes beside table `e` until LevelDB merges it with those writes. It reads no key. */
async function mergeUnread(engine: KvEngine, directory: string): Promise<void> {
  const tables = async () => [...(await filesOf(directory).tables()).values()];
  const { number } = (await tables()).find(({ smallest }) => smallest === 'e0')!;
  while ((await tables()).some((table) => table.number === number)) {
    await write(engine, ['e0', 'e9']);
    await engine.flush();
  }
}

t.test('a sound database serves at once, and ends up as if verified first', async (t) => {
  const directory = await copy();
  const { engine, resume } = await open(t, directory);
  t.equal(engine.isVerifying, true);
  t.same(engine.getSync(utf8('c3')), Buffer.from(valueOf('c3')));
  t.equal((await readAll(engine, rangeOf('d', 'f'))).length, 20);
  t.ok(hasLinks(directory));
  resume();
  await engine.verified();
  t.equal(engine.isVerifying, false);
  t.notOk(hasLinks(directory));
});

t.test('each kind of read fails if it uses a damaged table, and only then (S72)', async (t) => {
  const keysOf = async (engine: KvEngine, start: string, end: string) =>
    (await readAll(engine, rangeOf(start, end))).map(({ key }) => fromUtf8(key));
  const failing: Record<string, (engine: KvEngine) => unknown> = {
    getSync: (engine) => engine.getSync(utf8('e0')),
    getMany: (engine) => engine.getMany([utf8('c0'), utf8('e0')]),
    'a scan across it': (engine) => keysOf(engine, 'c', 'g5'),
    'a scan that reads its first key': (engine) => keysOf(engine, 'c', 'da'),
    'an estimate': (engine) => engine.sizeBytes(rangeOf('c', 'e5')),
  };
  const { engine } = await open(t, await copy('e'));
  t.equal((await keysOf(engine, 'b', 'd5')).length, 25);
  t.same(await keysOf(engine, 'g3', 'g5'), ['g3', 'g4']);
  t.ok(engine.getSync(utf8('f0')));
  for (const [name, read] of Object.entries(failing)) {
    await t.rejects(Promise.resolve(engine).then(read), CORRUPT, name);
    const { engine: unaware } = await open(t, await copy('e'));
    await t.rejects(Promise.resolve(unaware).then(read), CORRUPT, `${name}, as the first`);
  }
  t.ok(engine.getSync(utf8('d0')), 'the other tables stay readable');
});

t.test('damage that no read meets is reported, and the next start fails', async (t) => {
  const directory = await copy('e');
  const { engine, resume, close } = await open(t, directory);
  resume();
  const startsAtFailure = () => readFileSync(join(root, directory, 'unverified/starts'), 'utf8');
  t.equal(await engine.verified().catch(startsAtFailure), '3\n', 'it is noted before anyone exits');
  await t.rejects(engine.verified(), CORRUPT);
  await t.rejects(
    engine.checkFiles(() => Promise.resolve()),
    CORRUPT,
  );
  await t.rejects(engine.reclaim({ start: utf8('') }), CORRUPT);
  await close();
  await t.rejects(open(t, directory), CORRUPT);
  await t.rejects(open(t, directory), CORRUPT, 'and so does each later one');
});

t.test('the only copy opens again despite a damaged table, and serves the others', async (t) => {
  const directory = await copy('e');
  const location = { directory: join(root, directory), files: filesOf(directory) };
  for (let start = 0; start < 5; start++) {
    const error = t.captureFn(() => undefined);
    const logger = { ...nullLogger, error };
    const options = { ...location, clock: new RealClock(), logger, isOnlyCopy: true };
    const engine = await openLevelEngine(options);
    t.match(engine.damage, CORRUPT);
    t.match(error.args(), [[String, { cause: /checksum mismatch.*keelson repair/ }]]);
    t.same(engine.getSync(utf8('c3')), Buffer.from(valueOf('c3')));
    t.throws(() => engine.getSync(utf8('e0')), CORRUPT);
    await engine.close();
  }
  await t.rejects(open(t, directory), CORRUPT, 'a member with peers still rejects it');
});

t.test('a merge of a truncated table fails writes as corruption (S7)', async (t) => {
  const directory = await copy();
  const files = filesOf(directory);
  const table = [...(await files.tables()).values()].find(({ smallest }) => smallest === 'e0')!;
  truncateSync(join(root, directory, fileName(table.number, 'ldb')), 500);
  const location = { directory: join(root, directory), files };
  const engine = await openLevelEngine({ ...location, clock: new RealClock(), isOnlyCopy: true });
  t.teardown(() => engine.close());
  await t.rejects(mergeUnread(engine, directory), { code: 'STORE_CORRUPT' });
});

t.test('a merge of a damaged table fails every read, also after a crash (S72)', async (t) => {
  const directory = await copy('e');
  const { engine } = await open(t, directory);
  await mergeUnread(engine, directory);
  const crashed = await copy(undefined, directory);
  t.throws(() => engine.getSync(utf8('c0')), CORRUPT);
  await t.rejects(engine.getMany([utf8('c0')]), CORRUPT);
  await t.rejects(readAll(engine, rangeOf('c0', 'c5')), CORRUPT);
  await t.rejects(open(t, crashed), CORRUPT);
});

t.test('a close verifies what was merged, and keeps the evidence', async (t) => {
  for (const damaged of [undefined, 'e']) {
    const directory = await copy(damaged);
    const { engine, close } = await open(t, directory);
    await mergeUnread(engine, directory);
    await close();
    t.equal(hasLinks(directory), damaged !== undefined);
  }
});

t.test('after three crashes during the check, a start verifies first', async (t) => {
  let directory = await copy();
  const deferrals = [];
  for (let start = 0; start < 5; start++) {
    const { engine } = await open(t, directory);
    deferrals.push(engine.isVerifying);
    directory = await copy(undefined, directory);
  }
  t.same(deferrals, [true, true, true, false, true]);
});

t.test('a start that cannot link the tables verifies them first', async (t) => {
  const real = new RealDisk(root);
  const makeDirectory = (path: string): Promise<void> =>
    path.endsWith('unverified') ? Promise.resolve() : real.makeDirectory(path);
  await t.rejects(open(t, await copy('e'), { makeDirectory }), CORRUPT);
});

t.test('a read uses the tables in its span, and the next one of each level', (t) => {
  const table = (level: number, smallest: string, largest: string): LevelTable => ({
    number: 0,
    size: 1,
    level,
    smallest,
    largest,
  });
  const [level] = inLevels([table(1, 'm', 'p'), table(1, 'b', 'd'), table(1, 'f', 'h')]);
  const read = (first: string, last?: string): string =>
    tablesRead(level!, { first, last })
      .map(({ smallest }) => smallest)
      .join('');
  t.same([read('c', 'c'), read('d', 'd'), read('e', 'e'), read('a', 'g')], ['b', 'bf', 'f', 'bf']);
  t.same([read('g'), read('q')], ['fm', '']);
  t.end();
});
