/** Runs the conformance suite on both engines, then tests what is specific to each. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Level } from 'level';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../base/node';
import { engineConformance } from './conformance';
import { openLevelEngine } from './level/level-engine';
import { fileName, LevelFiles } from './level/level-files';
import { MemoryEngine } from './memory-engine';

const root = mkdtempSync(join(tmpdir(), 'keelson-engine-'));
t.teardown(() => rm(root, { recursive: true, force: true }));
let count = 0;

function freshDirectory(): string {
  count += 1;
  return join(root, String(count));
}

async function openWithFiles() {
  const directory = freshDirectory();
  const disk = new RealDisk(root);
  const files = new LevelFiles({ disk, directory: basename(directory), location: directory });
  const engine = await openLevelEngine({ directory, files, clock: new RealClock() });
  return { directory, files, engine };
}

t.test('memory engine', (t) =>
  engineConformance(t, {
    create: () => Promise.resolve(new MemoryEngine()),
    reopen: (engine) => Promise.resolve(engine.fork()),
  }),
);

t.test('LevelDB engine', (t) =>
  engineConformance(t, {
    create: () => openLevelEngine({ directory: freshDirectory() }),
    reopen: async (engine) => {
      await engine.close();
      return openLevelEngine({ directory: engine.location });
    },
  }),
);

t.test('a crash of the memory engine loses a suffix of unsynced batches', async (t) => {
  for (let kept = 0; kept <= 2; kept++) {
    const engine = new MemoryEngine();
    for (const [key, sync] of [
      ['a', false],
      ['b', true],
      ['c', false],
      ['d', false],
    ] as const) {
      const batch = engine.batch();
      batch.put(utf8(key), utf8(key));
      await batch.write({ sync });
    }
    t.equal(engine.unsyncedBatches, 2);
    const after = engine.crash(kept);
    const found = ['a', 'b', 'c', 'd'].filter((key) => after.getSync(utf8(key)) !== undefined);
    t.same(found, ['a', 'b', 'c', 'd'].slice(0, 2 + kept));
  }
});

t.test('a long scan of the memory engine takes turns, and a short one does not', async (t) => {
  let turns = 0;
  const turn = () => {
    turns += 1;
    return undefined;
  };
  const engine = new MemoryEngine({ turn });
  const batch = engine.batch();
  for (let key = 0; key < 100; key++) batch.put(utf8(String(key)), utf8('v'));
  await batch.write();
  const iterator = engine.iterate({ start: utf8('0'), end: utf8('a') });
  const turnsAfterChunks = [];
  while ((await iterator.next(1_000)).length > 0) turnsAfterChunks.push(turns);
  t.same(turnsAfterChunks, [0, 1, 2, 3]);
});

t.test('a lookup of many keys in memory takes a turn, and a page does not', async (t) => {
  let turns = 0;
  const engine = new MemoryEngine({ turn: () => void (turns += 1) });
  const keys = Array.from({ length: 1_000 }, (_, key) => utf8(String(key)));
  await engine.getMany(keys.slice(0, 501));
  t.equal(turns, 0);
  await engine.getMany(keys);
  t.equal(turns, 1);
});

t.test('opening a locked LevelDB directory fails with a clear message', async (t) => {
  const directory = freshDirectory();
  const engine = await openLevelEngine({ directory });
  await t.rejects(openLevelEngine({ directory }), {
    code: 'STORE_INVALID',
    message: /The store in .* is locked by another process/,
  });
  await engine.close();
});

t.test('reads on a closed engine fail with STORE_STOPPED', async (t) => {
  const engine = await openLevelEngine({ directory: freshDirectory() });
  const batch = engine.batch();
  for (const key of ['a', 'b', 'c']) batch.put(utf8(key), utf8(key));
  await batch.write();
  const iterator = engine.iterate({ start: utf8('a') });
  t.equal((await iterator.next(1)).length, 1);
  await engine.close();
  const stopped = { code: 'STORE_STOPPED' };
  await t.rejects(iterator.next(1), stopped);
  await t.rejects(engine.getMany([utf8('a')]), stopped);
  t.throws(() => engine.getSync(utf8('a')), stopped);
  t.throws(() => engine.iterate({ start: utf8('a') }), stopped);
});

t.test('opening a corrupt LevelDB directory fails with a clear message', async (t) => {
  const directory = freshDirectory();
  const engine = await openLevelEngine({ directory });
  const batch = engine.batch();
  batch.put(utf8('a'), utf8('1'));
  await batch.write();
  await engine.flush();
  await engine.close();
  for (const name of await readdir(directory)) {
    if (!name.startsWith('MANIFEST')) continue;
    const bytes = await readFile(join(directory, name));
    await writeFile(join(directory, name), bytes.subarray(0, 5));
  }
  await t.rejects(openLevelEngine({ directory }), {
    code: 'STORE_CORRUPT',
    message: new RegExp(`The store in ${directory} is corrupt: LevelDB reports corruption`),
  });
  const current = join(directory, 'CURRENT');
  for (const text of ['nothing', 'MANIFEST-999999\n']) {
    await writeFile(current, text);
    await t.rejects(openLevelEngine({ directory }), { code: 'STORE_CORRUPT' }, text);
  }
});

t.test('every kind of read reports a truncated table file as corruption', async (t) => {
  const directory = freshDirectory();
  const engine = await openLevelEngine({ directory });
  const batch = engine.batch();
  for (const key of ['a', 'b', 'c']) batch.put(utf8(key), new Uint8Array(10_000));
  await batch.write();
  await engine.flush();
  await engine.close();
  const table = (await readdir(directory)).find((name) => name.endsWith('.ldb')) ?? '';
  const bytes = await readFile(join(directory, table));
  await writeFile(join(directory, table), bytes.subarray(0, bytes.length - 20));
  const damaged = await openLevelEngine({ directory });
  t.teardown(() => damaged.close());
  const wanted = { code: 'STORE_CORRUPT', message: /The store in .* is corrupt/ };
  t.throws(() => damaged.getSync(utf8('b')), wanted);
  await t.rejects(damaged.getMany([utf8('b')]), wanted);
  await t.rejects(damaged.iterate({ start: utf8('a') }).next(1), wanted);
});

t.test('a flush writes its own table, and waits for no merge with others (R92)', async (t) => {
  const directory = freshDirectory();
  const engine = await openLevelEngine({ directory });
  // LevelDB starts a merge on its own at four tables.
  for (let i = 1; i <= 3; i++) {
    const batch = engine.batch();
    batch.put(utf8('a'), utf8(String(i)));
    await batch.write();
    await engine.flush();
    const tables = (await readdir(directory)).filter((name) => name.endsWith('.ldb'));
    t.equal(tables.length, i);
  }
  await engine.close();
});

t.test('writes resume during a flush as soon as LevelDB has a new log (S4)', async (t) => {
  const directory = freshDirectory();
  const disk = new RealDisk(root);
  const files = new LevelFiles({ disk, directory: basename(directory), location: directory });
  const engine = await openLevelEngine({ directory, files });
  const write = async (key: string): Promise<void> => {
    const batch = engine.batch();
    batch.put(utf8(key), new Uint8Array(3_000_000));
    await batch.write();
  };
  await write('before');
  const [old] = (await readdir(directory)).filter((name) => name.endsWith('.log'));
  let isDone = false;
  const writes: Promise<void>[] = [];
  await engine.flush(() => {
    t.notOk(isDone);
    t.equal(engine.unflushedBytes, 0);
    writes.push(write('beside'));
  });
  isDone = true;
  await Promise.all(writes);
  t.notOk((await readdir(directory)).includes(old ?? ''), 'the old log is gone');
  t.ok(engine.unflushedBytes >= 3_000_000, 'what came beside it is not flushed');
  await engine.close();
  const again = await openLevelEngine({ directory });
  for (const key of ['before', 'beside']) t.ok(again.getSync(utf8(key)), key);
  await again.close();
});

t.test("a reclaim's flush ends before its merges, even if nothing more is written", async (t) => {
  const level = Level.prototype as unknown as { compactRange: (...keys: unknown[]) => unknown };
  const { compactRange } = level;
  let endMerges = () => {};
  const merges = new Promise<void>((resolve) => (endMerges = resolve));
  t.teardown(() => (level.compactRange = compactRange));
  level.compactRange = function (...keys) {
    return Promise.all([compactRange.apply(this, keys), merges]);
  };
  const { directory, files, engine } = await openWithFiles();
  const batch = engine.batch();
  batch.put(utf8('a'), randomBytes(8_000_000));
  await batch.write();
  const [old = ''] = await files.logs();
  const onFlushed = () => {
    t.notOk(existsSync(join(directory, old)), 'the old log is gone');
    endMerges();
  };
  await engine.reclaim(
    { start: utf8('a') },
    { runFlush: (flush) => flush(() => undefined).then(onFlushed) },
  );
  await engine.close();
});

t.test('a flush outlasts a poll that finds no free file descriptor', async (t) => {
  const { directory, files, engine } = await openWithFiles();
  const before = await files.logs();
  const error = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  let calls = 0;
  const logs = files.logs.bind(files);
  files.logs = () => (++calls === 2 ? Promise.reject(error) : logs());
  await engine.flush(() => undefined);
  t.ok(calls > 2);
  t.notOk(existsSync(join(directory, before[0]!)), 'the old log is gone');
  await engine.close();
});

t.test('a flush succeeds if it ends before its first poll', async (t) => {
  const { files, engine } = await openWithFiles();
  let calls = 0;
  const logs = files.logs.bind(files);
  files.logs = () => (++calls === 2 ? new Promise(() => undefined) : logs());
  await t.resolves(engine.flush());
  await engine.close();
});

t.test('a flush fails if LevelDB cannot create its next log (S4)', async (t) => {
  const { directory, files, engine } = await openWithFiles();
  const before = await files.logs();
  // Directories take the next names, and the listing omits them.
  const taken = [1, 2, 3].map((step) => fileName(parseInt(before[0]!, 10) + step, 'log'));
  for (const name of taken) await mkdir(join(directory, name));
  const logs = files.logs.bind(files);
  files.logs = async () => (await logs()).filter((name) => !taken.includes(name));
  const batch = engine.batch();
  batch.put(utf8('a'), utf8('1'));
  await batch.write();
  const onRoom = t.captureFn(() => undefined);
  await t.rejects(engine.flush(onRoom), { message: /cannot create a log/ });
  t.equal(onRoom.calls.length, 0);
  t.ok(engine.unflushedBytes > 0);
  await engine.close();
});

t.test('a flush empties the log of LevelDB (S4)', async (t) => {
  const directory = freshDirectory();
  const engine = await openLevelEngine({ directory });
  const batch = engine.batch();
  for (let i = 0; i < 1000; i++) batch.put(utf8(`key ${String(i)}`), new Uint8Array(200));
  await batch.write();
  await engine.flush();
  const names = await readdir(directory);
  const logs = names.filter((name) => name.endsWith('.log'));
  t.equal(logs.length, 1);
  const log = await readFile(join(directory, logs[0] ?? ''));
  t.equal(log.length, 0, 'all is in a table file');
  t.ok(names.some((name) => name.endsWith('.ldb')));
  await engine.close();
});

t.test('LevelDB keeps the space of what was deleted until it is reclaimed', async (t) => {
  const engine = await openLevelEngine({ directory: freshDirectory() });
  const keys = Array.from({ length: 200 }, (_, i) => utf8(`k${i}`));
  const batch = engine.batch();
  for (const key of keys) batch.put(key, randomBytes(20_000));
  await batch.write();
  await engine.flush();
  const full = await engine.sizeBytes();
  t.ok(full > 4_000_000, `${full}`);
  t.equal(await engine.pieceBytes(), full / 64, 'no merge is behind');
  const deletion = engine.batch();
  for (const key of keys) deletion.delete(key);
  await deletion.write();
  t.ok((await engine.sizeBytes()) >= full);
  await engine.reclaim({ start: utf8('k') });
  t.ok((await engine.sizeBytes()) < 100_000);
  await engine.close();
});

t.test('S6 a synced batch without changes reaches LevelDB, which would skip it', async (t) => {
  const { engine } = await openWithFiles();
  t.teardown(() => engine.close());
  await engine.batch().write();
  t.equal(engine.loggedSequence, 0);
  await engine.batch().write({ sync: true });
  t.equal(engine.loggedSequence, 1);
});
