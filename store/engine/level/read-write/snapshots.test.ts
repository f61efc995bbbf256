/** Snapshots and iterators that outlast LevelDB's merges (S64). */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { Level } from 'level';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealDisk } from '../../../../base/node';
import { SeededRandom } from '../../../../base/ports/random';
import type { KvEngine } from '../../engine';
import { LevelSnapshots } from './snapshots';
import { CacheCoverage } from './table-cache';
import { openLevelEngine } from '../level-engine';
import { LevelFiles } from '../level-files';
import { splitKeys } from '../recovery/split-keys';

const ALL = { start: new Uint8Array(0) };
const KEY = utf8('key');
const random = new SeededRandom('snapshots');
/** Together they fill several tables. */
const VERSIONS = Array.from({ length: 12 }, () => Buffer.from(random.bytes(300_000)));

function setUp(t: Test) {
  const root = t.testdir();
  const directory = join(root, 'db');
  const files = new LevelFiles({ disk: new RealDisk(root), directory: 'db', location: directory });
  const open = (options = {}) => openLevelEngine({ directory, files, ...options });
  return { directory, open, split: async () => splitKeys((await files.tables()).values()) };
}

function put(engine: KvEngine, keys: readonly Uint8Array[], value: Uint8Array): Promise<void> {
  const batch = engine.batch();
  for (const key of keys) batch.put(key, value);
  return batch.write();
}

t.test('no reader makes a merge keep old versions (S64)', async (t) => {
  const { open, split } = setUp(t);
  const engine = await open();
  await put(engine, [KEY], utf8('first'));
  await engine.flush();
  const iterator = engine.iterate(ALL);
  for (const value of VERSIONS) await put(engine, [KEY], value);
  await engine.reclaim(ALL);
  t.same(await split(), []);
  t.ok((await engine.sizeBytes()) < 400_000);
  t.equal(fromUtf8((await iterator.next(9))[0]!.value), 'first');
  await engine.close();
  await t.rejects(engine.getMany([KEY]), { code: 'STORE_STOPPED' });
});

t.test('a write that may switch logs waits for a lookup that lacks a write (S64)', async (t) => {
  const lookup = Promise.withResolvers<Uint8Array[]>();
  const database = { getMany: () => lookup.promise } as never;
  const snapshots = new LevelSnapshots(database, { maySkipTables: () => true, iteratorBytes: 1 });
  let writes = 0;
  const write = () => Promise.resolve(void (writes += 1));
  const values = snapshots.getMany([KEY]);
  await snapshots.write(write, true);
  const second = snapshots.write(write, true);
  await setImmediate();
  t.equal(writes, 1);
  lookup.resolve([KEY]);
  await Promise.all([values, second]);
  t.equal(writes, 2);
});

t.test('no chunk of an old iterator lacks a block that LevelDB cannot read (S7)', async (t) => {
  const { directory, open } = setUp(t);
  const engine = await open();
  await put(engine, [KEY, utf8('later'), utf8('m')], new Uint8Array(100_000));
  await engine.flush();
  const iterators = [
    engine.iterate({ start: KEY, end: utf8('l') }),
    engine.iterate({ start: KEY }),
  ];
  const name = (await readdir(directory)).find((each) => each.endsWith('.ldb'))!;
  const path = join(directory, name);
  await writeFile(path, (await readFile(path)).fill(0xff, 0, 16), { flag: 'r+' });
  await put(engine, [utf8('z')], KEY);
  await engine.flush();
  for (const iterator of iterators) await t.rejects(iterator.next(1), { code: 'STORE_CORRUPT' });
  await engine.close();
});

t.test('chunks are checked for good once the tables may have outgrown the cache', (t) => {
  let perLevel = 17;
  const coverage = new CacheCoverage(() => String(perLevel), 1024);
  t.ok(coverage.update(), 'and until it is filled');
  coverage.isFilled = true;
  const seen = [17, 18, 1].map((count) => ((perLevel = count), coverage.update()));
  t.same(seen, [false, true, true]);
  t.end();
});

t.test('a key that an earlier release split over tables is written again (S64)', async (t) => {
  const { directory, open, split } = setUp(t);
  const old = new Level(directory, { valueEncoding: 'view', maxFileSize: 1 << 20 }) as Level<
    string,
    Uint8Array
  > & { compactRange(start: string, end: string): Promise<void> };
  await old.put('key', KEY);
  await old.compactRange('a', 'z');
  old.snapshot();
  for (const value of VERSIONS) await old.put('key', value);
  await old.compactRange('a', 'z');
  await old.close();
  t.same((await split()).map(fromUtf8), ['key']);
  const engine = await open();
  await engine.reclaim(ALL);
  t.same(await split(), []);
  t.ok(VERSIONS.at(-1)!.equals(engine.getSync(KEY)!));
  await engine.close();
});
