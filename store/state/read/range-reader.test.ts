/**
 * Goal: a read costs about as many records as its result has, and notices a lost one. Method: count
 * the records that the same reads take from a short and from a ten times longer history.
 * `cluster-test/storage` compares random reads with a model.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { deferred } from '../../../base/async/deferred';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import type { CommandBody } from '../../command';
import type { Operation } from '../../kv';
import { currentKey, historyKey, revisionLogKey } from '../../mvcc';
import { tuningWith, type StoreTuning } from '../../tuning';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, put, ReadCounter, remove } from '../test-support';
import { EntryStream } from './entry-stream';

const KEYS = 20;
const UNINDEXED = { changeIndexBytes: 0 };
const CORRUPT = { code: 'STORE_CORRUPT' };
/** In the order of their numbers. Every other key is the one before with a zero byte. */
const keyOf = (i: number): string => String(i >> 1).padStart(4, '0') + '\0'.repeat(i & 1);
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const txn = (success: Operation[]): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});
const putAll = (keys: number, value = ''): CommandBody =>
  txn(times(keys, (i) => put(keyOf(i), value)));

async function readIndex({ ranges, counter }: StateStore): Promise<void> {
  while (counter.isDue) await counter.readSlice();
  await ranges.count({ start: utf8('0'), end: undefined });
  await counter.readSlice();
}

/** A store after these commands and a put to its first key, and the cost of a read from it. */
async function counted(commands: readonly CommandBody[], tuning: Partial<StoreTuning> = {}) {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine, { tuning: tuningWith(tuning) });
  await bench.apply(...commands, put(keyOf(0), 'last'));
  const costOf = async (read: () => Promise<unknown>): Promise<number> => {
    engine.entries = engine.lookups = engine.iterators = 0;
    await read();
    return engine.entries + engine.lookups;
  };
  const listCost = (revision: number, limit = 0): Promise<number> =>
    costOf(() => bench.store.ranges.list(ALL, { revision: at(revision), limit }));
  return { engine, bench, store: bench.store, costOf, listCost };
}

/** The keys at a revision, which a count must agree with. */
async function keysAt({ ranges }: StateStore, revision: number): Promise<string[]> {
  const { keyValues } = await ranges.list(ALL, { revision: at(revision) });
  t.equal((await ranges.count(ALL, at(revision))).count, keyValues.length);
  return keyValues.map(({ key }) => bytesId(key));
}

/** The next iterator returns nothing until the result is called. */
function stallNextScan(engine: ReadCounter): () => void {
  const { promise, resolve } = deferred<undefined>();
  const iterate = engine.iterate.bind(engine);
  engine.iterate = (...given) => {
    engine.iterate = iterate;
    const iterator = iterate(...given);
    return { ...iterator, next: (count) => promise.then(() => iterator.next(count)) };
  };
  return () => resolve(undefined);
}

t.test('ten times the versions cost a read no more records', async (t) => {
  for (const versions of [100, 1000]) {
    const { store, costOf, listCost } = await counted(times(versions, () => putAll(KEYS)));
    const near = at(versions + 1);
    const far = at(versions / 2);
    t.equal(await listCost(near), KEYS + 1, 'the keys and a previous version');
    t.equal(await listCost(near, 3), 5);
    t.ok((await costOf(() => store.ranges.count(ALL, near))) <= KEYS + 1);
    t.equal(await costOf(() => store.ranges.get(utf8(keyOf(3)), far)), 2);
    t.equal(await listCost(far), 2 * KEYS);
    const scanned = await counted(
      times(versions, () => putAll(KEYS)),
      UNINDEXED,
    );
    t.equal(await scanned.listCost(far), 3 * KEYS, 'without the index, also a change of each key');
    for (const [need, perEvent] of [
      ['nothing', 1],
      ['event', 2],
      ['previous', 3],
    ] as const) {
      t.equal(
        await costOf(() => store.events.read(far, { needs: () => need })),
        1000 * perEvent,
        need,
      );
    }
  }
});

t.test('large values make a scan seek sooner, and short runs need no seek', async (t) => {
  const large = await counted(
    times(12, () => putAll(KEYS, 'x'.repeat(8_000))),
    UNINDEXED,
  );
  t.ok((await large.listCost(3)) < 5 * KEYS);
  const { engine, listCost } = await counted(
    times(3, () => putAll(100)),
    UNINDEXED,
  );
  await listCost(3);
  t.ok(engine.iterators <= 5, `${engine.iterators} iterators`);
  t.ok((await listCost(3, 3)) < 50, 'a page does not search the rest of the history');
});

t.test('keys that were deleted before a recent revision cost nothing', async (t) => {
  const { store, listCost } = await counted([
    ...times(1000, (i) => put(keyOf(i), '')),
    remove(keyOf(KEYS), '~'),
  ]);
  t.equal(await listCost(store.revision() - 1), KEYS + 1);
});

t.test('the keys of a hot block are looked up until it cools', async (t) => {
  const { engine, bench, store, listCost } = await counted(times(600, (i) => put(keyOf(i), '')));
  await readIndex(store);
  times(12_000, () => store.counter.change(keyOf(0), 0));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, engine.entries], [300, 300], 'the cold block is scanned');
  times(65_536, () => store.counter.change(keyOf(599), 0));
  await listCost(0);
  t.equal(engine.lookups, 0, 'changes elsewhere cool the block');
  await bench.apply(remove('0', keyOf(597)), put(keyOf(1), ''));
  await readIndex(store);
  const { keyValues } = await store.ranges.list(ALL);
  t.same(
    keyValues.map(({ key }) => bytesId(key)),
    [1, 597, 598, 599].map(keyOf),
    'after a merge',
  );
  engine.corrupt(currentKey(utf8(keyOf(598))), undefined);
  await bench.apply(put('z', ''));
  await t.rejects(store.ranges.list(ALL), CORRUPT);
});

t.test('overwrites make a block hot, unless its keys are long', async (t) => {
  const { engine, bench, store, listCost } = await counted([]);
  for (let i = 0; i < 70; i++) await bench.apply(putAll(KEYS));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, engine.iterators], [KEYS, 0]);
  await bench.apply(put('z'.repeat(2000), ''));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, store.counter.isDue], [0, false]);
});

t.test('a lost record never shortens a list at an older revision (S7)', async (t) => {
  for (const tuning of [{}, UNINDEXED]) {
    const commands = [...times(100, () => putAll(3)), remove(keyOf(2))];
    const { engine, bench, store } = await counted(commands, tuning);
    engine.corrupt(revisionLogKey(102, 0), undefined);
    for (const main of [10, 100]) engine.corrupt(historyKey(utf8(keyOf(1)), main, 1), undefined);
    await bench.apply(put('z', ''));
    t.equal((await store.ranges.list(ALL, { revision: at(101) })).keyValues.length, 3);
    for (const main of [10, 100]) {
      await t.rejects(store.ranges.list(ALL, { revision: at(main) }), CORRUPT);
      await t.rejects(store.events.read(at(main)), CORRUPT);
    }
  }
});

t.test('a seek does not hide the damaged version of a key that was deleted since', async (t) => {
  for (const lost of [1, 2]) {
    const { engine, bench, store } = await counted(
      times(400, () => putAll(3)),
      UNINDEXED,
    );
    const keyAt = (main: number): Uint8Array => historyKey(utf8(keyOf(lost)), main, lost);
    // One flipped bit in the revision moves the record to where the scan does not read.
    engine.corrupt(keyAt(11), engine.getSync(keyAt(10)));
    engine.corrupt(keyAt(10), undefined);
    await bench.apply(remove(keyOf(1), '~'));
    await t.rejects(store.ranges.list(ALL, { revision: at(10) }), CORRUPT);
  }
});

t.test('the change index stays within its memory, and a compaction empties it', async (t) => {
  const changeIndexBytes = 16_000;
  const commands = times(60, (i) => (i % 2 === 0 ? putAll(KEYS) : remove(keyOf(1), '~')));
  const changeIndex = { segments: 8, searchedKeys: 3 };
  const { bench, store } = await counted([], { changeIndexBytes, changeIndex });
  for (const command of commands) await bench.apply(command);
  const { bytes } = store.changes;
  t.ok(bytes <= changeIndexBytes && bytes > changeIndexBytes / 2, `${bytes} bytes`);
  for (let revision = 40; revision < 62; revision++) {
    t.same(await keysAt(store, revision), times(revision % 2 === 1 ? KEYS : 1, keyOf));
  }
  await bench.apply({ kind: 'compact', revision: store.revision() });
  t.equal(store.changes.bytes, 0);
});

t.test('a search of the index that one segment ends early ends there in all', async (t) => {
  const changeIndex = { segments: 1e6, searchedKeys: 3 };
  const { bench, store } = await counted([putAll(6)], { changeIndex });
  await bench.apply(remove(keyOf(5)));
  await bench.apply(remove('0', '~'));
  t.same(await keysAt(store, 3), times(6, keyOf));
});

t.test('a scan finds the version of a key that was created again, and changed often', async (t) => {
  const commands = [putAll(2), remove(keyOf(1)), ...times(20, () => putAll(2))];
  t.same(await keysAt((await counted(commands, UNINDEXED)).store, 2), times(2, keyOf));
});

t.test('a lost record of the log hides no deleted key from a list or a count', async (t) => {
  for (const [main, sub] of [
    [3, 0],
    [3, 1],
    [3, 2],
    [4, 0],
  ] as const) {
    const { engine, bench, store } = await counted([
      putAll(4),
      remove(keyOf(1), '~'),
      remove(keyOf(0)),
    ]);
    engine.corrupt(revisionLogKey(main, sub), undefined);
    await bench.apply(put('z', ''));
    t.same(await keysAt(store, 2), times(4, keyOf), `without record ${main}.${sub}`);
  }
});

t.test('the keys of a large delete are listed before, during and after its sweep', async (t) => {
  const { bench, store } = await counted(
    times(KEYS, (i) => put(keyOf(i), '')),
    {
      batchLimits: { keysMax: 6, bytesMax: 1e6 },
    },
  );
  const revision = store.revision();
  await bench.apply(remove(keyOf(0), '~'));
  t.equal(store.sweeper.count, 1);
  while (store.sweeper.isDue) {
    t.same(await keysAt(store, revision), times(KEYS, keyOf));
    await store.sweeper.step();
  }
  t.same(await keysAt(store, revision), times(KEYS, keyOf));
});

t.test('a read leaves out the changes that the index has got after its view', async (t) => {
  const { engine, bench, store } = await counted([putAll(3), put('z', '')]);
  const resume = stallNextScan(engine);
  const listed = store.ranges.list(ALL, { revision: at(2), limit: 2, withCount: true });
  await bench.apply(putAll(2), remove(keyOf(2)));
  resume();
  const { keyValues, count } = await listed;
  t.same([keyValues.map(({ modRevision }) => modRevision), count], [[2, 2], 3]);
});

t.test('a failed read ahead fails the stream that needs it, and nothing else', async (t) => {
  const failure = new Error('unreadable');
  const entry = { key: utf8('a'), value: utf8('1') };
  const chunks = [[entry]];
  const next = () => (chunks.length > 0 ? Promise.resolve(chunks.pop()!) : Promise.reject(failure));
  const iterator = { next, close: () => Promise.resolve() };
  const stream = new EntryStream({
    fullChunkSize: 500,
    iterator,
    decode: (each) => each,
  });
  await stream.fill();
  // A rejection without a handler would end the process in this turn.
  await nextTurn();
  t.equal(stream.head, entry);
  stream.advance();
  await t.rejects(Promise.resolve(stream.fill()), failure);
  await t.resolves(stream.close());
});
