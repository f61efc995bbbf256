/** When compacted history is removed: behind its readers, and behind the stored index. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { fromUtf8 } from '../../base/encoding/bytes';
import type { CommandBody } from '../command';
import { readAll } from '../engine';
import { changeBounds, META_KEYS } from '../mvcc';
import { tuningWith } from '../tuning';
import { eventsOf, expectSame } from './apply/test-support';
import type { StateStoreOptions } from './state-options';
import type { StateStore } from './state-store';
import { ALL, at, Bench, CLUSTER, compact, put, ReadCounter, remove } from './test-support';
import { settle, times, TINY, txnOf } from './test-support';

const putAll = (value: string, keys = 10): CommandBody =>
  txnOf(times(keys, (i) => put(`k${i}`, value)));
const recordsOf = async ({ engine }: Bench): Promise<number> =>
  (await readAll(engine, changeBounds(0))).length;

/** Ten keys with two versions each: revision 3. */
async function open(options: Partial<StateStoreOptions> = {}) {
  const engine = new ReadCounter();
  const compactionSlice = { changesMin: 2, changesMax: 8 };
  const batchLimits = { keysMax: 4, bytesMax: 1e6 };
  const tuning = tuningWith({ ...TINY, compactionSlice, batchLimits });
  const bench = await Bench.open(engine, { tuning, ...options });
  await bench.apply(putAll('a'), putAll('b'));
  return { engine, bench, store: bench.store, removal: bench.store.removal };
}

async function backupOf(store: StateStore): Promise<Buffer> {
  const source = store.export('backup');
  const pieces: Uint8Array[] = [];
  for (let piece; (piece = await source.next(100));) pieces.push(piece);
  source.close();
  return Buffer.concat(pieces);
}

t.test('a reader keeps what it may read, until it has ended', async (t) => {
  const reads: Record<string, (store: StateStore) => Promise<unknown>> = {
    list: (store) => store.ranges.list(ALL, { revision: at(2) }),
    events: (store) =>
      store.events.readPart({ revision: at(3), fromSub: 0, needs: () => 'previous' }),
    hash: (store) => store.events.historyHash(at(0)),
    sizes: (store) => store.sizes({ range: ALL, isHistory: true, startRevision: 0 }),
    backup: backupOf,
    retained: (store) => store.retained.list({ range: ALL, revision: at(2), limit: 0 }),
  };
  for (const [name, read] of Object.entries(reads)) {
    const { engine, bench, store, removal } = await open();
    await bench.apply(compact(2));
    const wanted = await read(store);
    await setImmediate();
    const resume = engine.stallNextRead();
    const reading = read(store);
    await setImmediate();
    await bench.apply(remove('k', 'l'), put('z', ''), compact(5));
    t.notOk(removal.isHistoryDue, name);
    await settle(store);
    t.same([await recordsOf(bench), removal.pinnedBytes], [22, store.index.history.bytesFrom(0)]);
    resume();
    expectSame(name, await reading, wanted);
    await setImmediate();
    t.same([removal.isHistoryDue, removal.pinnedBytes], [true, 0]);
    await settle(store);
    t.same([await recordsOf(bench), removal.isHistoryDue], [1, false]);
    t.equal(store.index.deletedKeysBytes(), 0, 'the deleted keys are forgotten');
  }
});

t.test('removal goes on up to the oldest reader', async (t) => {
  const { bench, store } = await open();
  const readers = [];
  for (const revision of [4, 5]) {
    await bench.apply(putAll('c'), compact(revision));
    readers.push(store.export(), store.export());
  }
  await bench.apply(putAll('d'), compact(6));
  const done = [];
  for (const reader of [undefined, ...readers]) {
    reader?.close();
    reader?.view.release();
    await setImmediate();
    await settle(store);
    done.push(store.compactor.compactDone);
  }
  t.same(done, [4, 4, 5, 5, 6]);
});

t.test('a slice reads nothing, and grows with the writes since the last one', async (t) => {
  const { engine, bench, store } = await open();
  await bench.apply(putAll('c'), putAll('d'), compact(5));
  const sizes = [];
  for (const writes of [0, 0, 3, 0]) {
    for (let i = 0; i < writes; i++) await bench.apply(put(`new${i}`, ''));
    const before = await recordsOf(bench);
    engine.entries = engine.lookups = 0;
    await store.compactSlice();
    t.equal(engine.entries + engine.lookups, 0);
    sizes.push(before - (await recordsOf(bench)));
  }
  t.same(sizes, [8, 2, 6, 2]);
});

t.test('a slice whose write fails has removed nothing from the index', async (t) => {
  const faults = (step: string): void => {
    if (step === 'compactBeforeBatch') throw new Error('ENOSPC');
  };
  const { bench, store } = await open({ faults });
  await bench.apply(putAll('c'), compact(4));
  await t.rejects(store.compactSlice(), /ENOSPC/);
  t.same([store.index.history.length, store.compactor.touchedBelow], [20, 0]);
});

t.test('removal stores the index again before it passes it (S76)', async (t) => {
  const { bench, store, removal } = await open();
  const { indexStore } = store;
  await indexStore.store();
  await bench.apply(putAll('c', 1), putAll('d', 1), compact(5));
  while (removal.isHistoryDue) await removal.historySlice();
  t.same(
    [store.compactor.compactDone, indexStore.neededRevision],
    [4, 4],
    'little is not worth it',
  );
  await bench.apply(putAll('x'.repeat(indexStore.storedBytes), 1), putAll('e', 1), put('z', ''));
  t.notOk(removal.isHistoryDue, 'only compacted history counts');
  await bench.apply(compact(8));
  t.ok(removal.isHistoryDue);
  const storing = indexStore.store();
  t.notOk(removal.isHistoryDue, 'it waits for an index that is being stored');
  await storing;
  await bench.apply(putAll('f', 1), put('z', ''), compact(10));
  await settle(store);
  t.same([store.compactor.compactDone, indexStore.neededRevision], [10, 11]);
});

t.test('a need for space does not wait for more history', async (t) => {
  const alarm = { kind: 'noSpace', memberId: CLUSTER } as const;
  const needs: ((bench: Bench) => unknown)[] = [
    (bench) => bench.apply({ kind: 'alarm', alarm, isRaised: true }),
    ({ store }) => (store.retainer.passes.wanted = { mode: 'reclaim', revision: 5 }),
    ({ store }) => (store.removal.isUrgent = true),
  ];
  for (const need of needs) {
    const { bench, store, removal } = await open();
    await store.indexStore.store();
    await bench.apply(putAll('c', 1), putAll('d', 1), compact(5));
    while (removal.isHistoryDue) await removal.historySlice();
    await need(bench);
    t.ok(removal.isHistoryDue);
  }
});

t.test('on a tight disk, removal drops the stored index instead (S76)', async (t) => {
  const { engine, bench, store } = await open();
  await store.indexStore.store();
  Object.assign(engine, { space: { spareBytes: () => Promise.resolve(0) } });
  await bench.apply(putAll('c'), putAll('d'), compact(5));
  await settle(store);
  t.same([await recordsOf(bench), engine.getSync(META_KEYS.index)], [20, undefined]);
  const again = await Bench.open(engine.fork());
  t.equal(fromUtf8((await eventsOf(again.store, at(5)))[9]!.previous!.value), 'c');
});

t.test('removal that meets the first index while it is stored keeps it', async (t) => {
  const reached = Promise.withResolvers<undefined>();
  const resumed = Promise.withResolvers<undefined>();
  const { engine, bench, store } = await open();
  await bench.apply(compact(3));
  const room = store.flusher.room.bind(store.flusher);
  store.flusher.room = () => {
    store.flusher.room = room;
    reached.resolve(undefined);
    return resumed.promise;
  };
  void store.indexStore.store();
  await reached.promise;
  await bench.apply(putAll('c'), putAll('d'), compact(5));
  await store.compactSlice(100);
  t.equal(store.compactor.compactDone, 4, 'a start will replay from there');
  const settled = settle(store);
  resumed.resolve(undefined);
  await settled;
  t.equal(store.compactor.compactDone, 5);
  t.ok(engine.getSync(META_KEYS.index));
});

t.test('a start forgets the keys whose history was removed after the index', async (t) => {
  const { engine, bench, store } = await open();
  await bench.apply(remove('k', 'l'), put('a', ''), put('a', ''), put('a', ''), compact(7));
  await store.indexStore.store();
  await settle(store);
  const again = (await Bench.open(engine.fork(), { retainsHistory: true })).store;
  t.ok(again.removal.isHistoryDue);
  await settle(again);
  t.same([again.removal.isHistoryDue, again.index.deletedKeysBytes()], [false, 0]);
});

t.test('removal stays due until the deleted keys are forgotten', async (t) => {
  const { bench, store, removal } = await open();
  await bench.apply(putAll('c', 40), remove('k', 'l'), put('z', ''), compact(6));
  await store.compactSlice(1_000);
  t.same([await recordsOf(bench), removal.isHistoryDue, removal.isDoneBelow(6)], [1, true, false]);
  await settle(store);
  t.same(
    [removal.isHistoryDue, removal.isDoneBelow(6), removal.isDoneBelow(7)],
    [false, true, false],
  );
});

t.test('a closed state removes nothing', async (t) => {
  const { bench, store, removal } = await open();
  await bench.apply(putAll('c'), compact(4));
  await store.retire();
  t.same(
    [removal.isHistoryDue, await store.compactSlice(), await recordsOf(bench)],
    [false, false, 30],
  );
});
