/**
 * Goal: reclaiming gives way to LevelDB's own merges, but neither forever nor at a stop. A shortage
 * beside one of its merges does not crash the process (S79).
 */
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { Level } from 'level';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealClock } from '../../../../base/node';
import type { Cancel } from '../../../../base/ports/clock';
import { ManualClock } from '../../../../base/test-support/manual-clock';
import { DEFAULT_TUNING } from '../../../tuning';
import type { EngineWriteOptions, Flush, KvEngine } from '../../engine';
import { FreeSpace } from '../../free-space';
import { openLevelEngine } from '../level-engine';
import { fileName } from '../level-files';
import { levelDirectories } from '../test-support';
import { checkRoomToRewrite, pieceBytesOf, reclaimInPieces, type ReclaimedLevel } from './reclaim';

const MIB = 1024 * 1024;
const BEHIND = ['  0        1       16   0 0 0', '  1       20       41   0 0 0'];

/** So many records of 1 MiB. */
function recordsOf(mib: number) {
  const record = { key: utf8(''), value: new Uint8Array(MIB) };
  return {
    next: () => Promise.resolve(mib-- > 0 ? [record] : []),
    close: () => Promise.resolve(),
  };
}

/** Five tables of 64 MiB, which make three pieces. */
function levelWith(rows: string[], bytes = 0) {
  const table = { number: 1, level: 2, size: 64 * MIB };
  const tables = ['b', 'c', 'd', 'e', 'f'].map((key) => ({
    ...table,
    smallest: key,
    largest: key,
  }));
  const level = {
    rows,
    pieces: 0,
    tableBytes: MIB,
    clock: new ManualClock(),
    limits: DEFAULT_TUNING.reclaim,
    isBusy: () => false,
    stats: (): string =>
      ['Level  Files Size(MB) Time(sec) Read(MB) Write(MB)', '-----', ...level.rows].join('\n'),
    sizeBytes: () => Promise.resolve(bytes),
    tables: () => Promise.resolve(tables),
    iterate: () => recordsOf(Infinity),
    flush: () => {
      level.pieces += 1;
      return Promise.resolve({ compacted: Promise.resolve() });
    },
  };
  return level;
}

async function startBehind(t: Test) {
  const level = levelWith(BEHIND);
  const stop = new AbortController();
  const pass = reclaimInPieces(
    level,
    { start: utf8('a') },
    { isCanceled: () => stop.signal.aborted },
  );
  const advance = async (seconds: number) => {
    for (let step = 0; step < 10 * seconds; step++) {
      await setImmediate();
      level.clock.advance(100);
    }
  };
  await advance(10);
  t.equal(level.pieces, 0, 'it waits');
  return { level, stop, pass, advance };
}

t.test('a pass goes on when the merges have caught up', async (t) => {
  const { level, pass, advance } = await startBehind(t);
  level.rows = [];
  await advance(1);
  await pass;
  t.equal(level.pieces, 3);
});

t.test('merges that never catch up only slow a pass', async (t) => {
  const { level, advance } = await startBehind(t);
  await advance(60);
  t.equal(level.pieces, 2);
});

t.test('beside many writes the pieces are smaller, and new tables add none (S79)', async (t) => {
  const level = levelWith([]);
  const tables = await level.tables();
  const starts: string[] = [];
  const flush: ReclaimedLevel['flush'] = ({ start }) => {
    const key = `g${starts.push(fromUtf8(start))}`;
    if (starts.at(-1) === 'e') tables.push({ ...tables[0]!, smallest: key, largest: key });
    return level.flush();
  };
  await reclaimInPieces({ ...level, flush, isBusy: () => true }, { start: utf8('a') }, {});
  t.same(starts, ['a', 'b', 'c', 'd', 'e', 'f']);
});

t.test('a stop ends the wait', async (t) => {
  const { level, stop, pass, advance } = await startBehind(t);
  stop.abort();
  await advance(1);
  await pass;
  t.equal(level.pieces, 0);
});

/** 100 tables of 1 MiB in level 2, on a disk that gets no space back by itself. */
function onTightDisk(freeMib: number) {
  const key = (i: number): string => `k${100 + i}`;
  const tables = Array.from({ length: 100 }, (_, i) => {
    return { number: i, level: 2, size: MIB, smallest: key(i), largest: `${key(i)}z` };
  });
  const disk = { freeBytes: freeMib * MIB, leastBytes: Infinity, merged: [] as string[] };
  const freeBytes = () => Promise.resolve(disk.freeBytes);
  const space = new FreeSpace({ freeBytes, writesBytes: () => 16 * MIB });
  const level: ReclaimedLevel & { clock: ManualClock } = {
    ...levelWith([]),
    tables: () => Promise.resolve(tables),
    space,
    flush: ({ start, end = utf8('z') }) => {
      const inside = tables.filter(
        (it) => it.largest > fromUtf8(start) && it.smallest < fromUtf8(end),
      );
      disk.merged.push(...inside.map(({ smallest }) => smallest));
      disk.freeBytes -= inside.length * MIB;
      disk.leastBytes = Math.min(disk.leastBytes, disk.freeBytes);
      return Promise.resolve({ compacted: Promise.resolve() });
    },
  };
  return { level, disk, space, keys: tables.map(({ smallest }) => smallest) };
}

t.test('a reclaim does not fill a tight disk, but works in pieces that fit (S66)', async (t) => {
  const { level, disk, keys } = onTightDisk(60);
  const pass = reclaimInPieces(level, { start: utf8('a') }, {});
  for (let polls = 0; polls < 20; polls++) {
    await setImmediate();
    disk.freeBytes = 60 * MIB;
    level.clock.advance(500);
  }
  await pass;
  t.same(disk.merged, keys);
  t.ok(disk.leastBytes >= 16 * MIB);
});

t.test('a reclaim of which no piece fits is refused with the cause (S66)', async (t) => {
  const { level, disk } = onTightDisk(30);
  await t.rejects(reclaimInPieces({ ...level, clock: undefined }, { start: utf8('a') }, {}), {
    code: 'STORE_NO_SPACE',
    message: `needs ${39 * MIB} free bytes, and the disk has ${30 * MIB}`,
  });
  t.same(disk.merged, []);
});

t.test('tables that are mostly waste need room only for what remains (S66)', async (t) => {
  const all = { start: utf8('a') };
  const { level, disk, keys } = onTightDisk(30);
  const keeping = (mib: number) => ({ ...level, clock: undefined, iterate: () => recordsOf(mib) });
  await t.rejects(checkRoomToRewrite(keeping(11), all), { message: `needs ${31 * MIB} free` });
  await t.rejects(reclaimInPieces(keeping(11), all, {}), { code: 'STORE_NO_SPACE' });
  const unreadable = { ...recordsOf(0), next: () => Promise.reject(new Error('EMFILE')) };
  await t.rejects(checkRoomToRewrite({ ...level, iterate: () => unreadable }, all), {
    code: 'STORE_NO_SPACE',
  });
  await checkRoomToRewrite(keeping(10), all);
  await reclaimInPieces(keeping(10), all, {});
  t.same(disk.merged, keys);
});

t.test('two jobs do not count on the same space (S78)', async (t) => {
  const { level, space } = onTightDisk(130);
  const all = { start: utf8('a') };
  const merge: PromiseWithResolvers<void> = Promise.withResolvers();
  const flush = () => Promise.resolve({ compacted: merge.promise });
  const first = reclaimInPieces({ ...level, flush }, all, {});
  await setImmediate();
  t.equal(await space.spareBytes(), 14 * MIB);
  await t.rejects(reclaimInPieces({ ...level, clock: undefined }, all, {}), {
    code: 'STORE_NO_SPACE',
  });
  merge.reject(new Error('closed'));
  await t.rejects(first);
  const transfer = space.reserve(100 * MIB);
  transfer.use(30 * MIB);
  t.equal(space.reservedBytes, 86 * MIB, 'what a job has written counts only as used');
  transfer.release();
  transfer.release();
  t.equal(space.reservedBytes, 16 * MIB);
});

t.test('a pass pauses between its pieces (S77)', async (t) => {
  const level = levelWith([]);
  const pausedAfter: number[] = [];
  const pause = () => Promise.resolve(void pausedAfter.push(level.pieces));
  await reclaimInPieces(level, { start: utf8('a') }, { pause });
  t.same(pausedAfter, [1, 2]);
});

t.test('a forced reclaim merges a piece that may not fit', async (t) => {
  const { level, disk, keys } = onTightDisk(30);
  await reclaimInPieces({ ...level, clock: undefined }, { start: utf8('a') }, { isForced: true });
  t.same(disk.merged, keys);
});

t.test('pieces are larger while level 1 is behind, and in a large store', async (t) => {
  const inTime = ['  1       40        9   90 90 90', '  2    1    99   0 0 0'];
  t.equal(await pieceBytesOf(levelWith(BEHIND)), 128 * MIB);
  t.equal(await pieceBytesOf(levelWith(inTime)), 0);
  t.equal(await pieceBytesOf(levelWith(['  0        1       64   90 90 90'])), 0);
  t.equal(await pieceBytesOf(levelWith(inTime, 4_096 * MIB)), 64 * MIB);
});

const BUFFER_BYTES = 64 * 1024;
/** Enough for a merge that outlasts the beginning of a flush. */
const MERGED_KEYS = 150_000;

/** A flush polls for its end, and the merge after it must not be over by then. */
class HastyClock extends RealClock {
  override after(_ms: number, callback: () => void): Cancel {
    return super.after(0, callback);
  }
}

async function openEngine(t: Test) {
  const { root, filesIn } = levelDirectories(t);
  const directory = join(root, 'state');
  const files = filesIn('state');
  const clock = new HastyClock();
  const engine = await openLevelEngine({ directory, files, clock, writeBufferBytes: BUFFER_BYTES });
  t.teardown(() => engine.close());
  return { directory, files, engine };
}

function put(engine: KvEngine, bytes: number, options?: EngineWriteOptions): Promise<void> {
  const batch = engine.batch();
  batch.put(utf8('a'), new Uint8Array(bytes));
  return batch.write(options);
}

/** Resolves when the flush of a reclaim has ended, and its merges begin. */
async function startReclaim(engine: KvEngine): Promise<{ readonly reclaimed: Promise<void> }> {
  const flushed: PromiseWithResolvers<void> = Promise.withResolvers();
  const runFlush = (flush: Flush) => flush(() => undefined).then(() => flushed.resolve());
  const reclaimed = engine.reclaim({ start: utf8('k') }, { runFlush });
  await Promise.race([flushed.promise, reclaimed]);
  return { reclaimed };
}

/** Keeps each `compactRange` running until the returned function is called. */
function prolongMerges(t: Test): () => void {
  const level = Level.prototype as unknown as { compactRange: (...keys: unknown[]) => unknown };
  const { compactRange } = level;
  const end: PromiseWithResolvers<void> = Promise.withResolvers();
  t.teardown(() => (level.compactRange = compactRange));
  level.compactRange = function (...keys) {
    return Promise.all([compactRange.apply(this, keys), end.promise]);
  };
  return () => end.resolve();
}

const SWITCHES: Record<string, (engine: KvEngine) => Promise<void>> = {
  'a flush': (engine) => put(engine, 1).then(() => engine.flush()),
  'a full buffer': (engine) => put(engine, 2 * BUFFER_BYTES).then(() => put(engine, 1)),
};

for (const [cause, switchLog] of Object.entries(SWITCHES)) {
  t.test(`the table of ${cause} cannot be created during a reclaim (S79)`, async (t) => {
    const { directory, files, engine } = await openEngine(t);
    const keys = Array.from({ length: MERGED_KEYS }, (_, i) => utf8(`k${i}`));
    const puts = engine.batch();
    for (const key of keys) puts.put(key, utf8('old'));
    await puts.write();
    await engine.flush();
    // The merge opens its only table for the first key, and so does not fail itself.
    const deletes = engine.batch();
    for (const key of keys.slice(1)) deletes.delete(key);
    await deletes.write();
    await engine.flush();

    const { reclaimed } = await startReclaim(engine);
    const merge = { hasEnded: false };
    void reclaimed.then(() => (merge.hasEnded = true));
    // Nothing but its file tells that the merge is in progress.
    while (!merge.hasEnded && (await files.deadTables()).length === 0);
    const last = Math.max(...readdirSync(directory).map((name) => parseInt(name) || 0));
    const obstacles = [1, 2, 3, 4].map((n) => join(directory, fileName(last + n, 'ldb')));
    for (const path of obstacles) mkdirSync(path);

    // What these report depends on the timing. After a flush, LevelDB has met the failure.
    await Promise.allSettled([switchLog(engine)]);
    await reclaimed;
    await Promise.allSettled([engine.flush()]);
    await t.rejects(put(engine, 1), /\.ldb: Is a directory/);
    t.same(engine.getSync(utf8('k0')), Buffer.from('old'), 'reads go on');
  });
}

for (const valueBytes of [1, 1_000, 5_000]) {
  t.test(`during a merge, writes of ${valueBytes} bytes fill only the buffer (S79)`, async (t) => {
    const { files, engine } = await openEngine(t);
    const endMerges = prolongMerges(t);
    const { reclaimed } = await startReclaim(engine);
    const logs = await files.logs();
    t.ok(engine.flushBlocker, 'no flush falls due');
    while (engine.unflushedBytes <= 0.7 * BUFFER_BYTES) await put(engine, valueBytes);
    const waiting = put(engine, 2);
    // A write that is not held back ends long before these.
    for (let trips = 0; trips < 100; trips++) await files.logs();
    t.same(await files.logs(), logs, 'LevelDB has kept its log');
    t.equal(engine.getSync(utf8('a'))?.length, valueBytes, 'the next write waits');
    endMerges();
    await Promise.all([waiting, reclaimed]);
    t.equal(engine.getSync(utf8('a'))?.length, 2);
    t.equal(engine.flushBlocker, undefined);
  });
}

t.test('during a merge, the log is synced, but not by LevelDB (S79)', async (t) => {
  const { files, engine } = await openEngine(t);
  const endMerges = prolongMerges(t);
  const { reclaimed } = await startReclaim(engine);
  const level = Level.prototype as unknown as { _batch: (...given: unknown[]) => unknown };
  const batches = t.capture(level, '_batch', level._batch);
  const syncs = t.capture(files, 'syncLogs', files.syncLogs.bind(files));
  await put(engine, 5_000, { sync: true });
  await put(engine, 5_000, { sync: true });
  t.match(batches.args(), [
    [Array, { sync: false }],
    [Array, { sync: false }],
  ]);
  t.equal(syncs().length, 2);
  endMerges();
  await reclaimed;
  await put(engine, 5_000, { sync: true });
  t.match(batches.args(), [[Array, { sync: true }]]);
});
