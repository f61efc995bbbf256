/** The stored index: when it is written, and that a start is right with it and without (S76). */
import t, { type Test } from 'tap';
import { observeMarks } from '../../base/mark';
import type { CommandBody } from '../command';
import { MemoryEngine, readAll } from '../engine';
import { changeBounds, changeKey, corrupt, decodeIndexRecord, indexPartKey } from '../mvcc';
import { META_KEYS, NAMESPACE, namespaceBounds, putIndexRecord, RecordWriter } from '../mvcc';
import type { IndexRecord } from '../mvcc';
import { DEFAULT_TUNING, tuningWith, type StoreTuning } from '../tuning';
import { eventsOf, expectSame, exported } from './apply/test-support';
import type { StateStore } from './state-store';
import { ALL, at, Bench, compact, LEASE, put, ReadCounter, remove } from './test-support';
import { settle, times, TINY, txnOf } from './test-support';

const tuningOf = (storedIndex: Partial<StoreTuning['storedIndex']> = {}): StoreTuning =>
  tuningWith({
    ...TINY,
    batchLimits: { keysMax: 3, bytesMax: 1e6 },
    storedIndex: { ...TINY.storedIndex!, stopBytesMin: 0, ...storedIndex },
  });
const OPTIONS = { tuning: tuningOf() };
const putAll = (keys: number, value = 'v', leaseId?: string): CommandBody =>
  txnOf(times(keys, (i) => put(`k${i}`, value, leaseId)));

function storedIn(engine: MemoryEngine): IndexRecord | undefined {
  const value = engine.getSync(META_KEYS.index);
  return value && decodeIndexRecord('memory', value);
}

async function partsIn(engine: MemoryEngine): Promise<number> {
  return (await readAll(engine, namespaceBounds(NAMESPACE.index))).length;
}

/** Returns how often a mark was passed since the last call. */
function countMarks(t: Test, name: string): () => number {
  let count = 0;
  const previous = observeMarks((each) => (count += Number(each === name)));
  t.teardown(() => void observeMarks(previous));
  return () => [count, (count = 0)][0]!;
}

/** All that clients can read. */
async function contentOf(store: StateStore): Promise<unknown> {
  const content: unknown[] = [
    store.stateHash(),
    store.usedBytes(),
    await store.attachedKeys(LEASE),
  ];
  for (let main = Math.max(1, store.compactRevision()); main <= store.revision(); main++) {
    const revision = at(main);
    content.push(await store.ranges.list(ALL, { revision }), await eventsOf(store, revision));
  }
  return [...content, await store.events.historyHash(at(0))];
}

async function filled(options = OPTIONS, engine = new MemoryEngine()): Promise<Bench> {
  const bench = await Bench.open(engine, options);
  await bench.apply(putAll(20), putAll(10));
  return bench;
}

const STEPS: readonly (CommandBody | 'store' | 'drop' | 'remove')[] = [
  { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 },
  putAll(12),
  putAll(6, 'leased', LEASE),
  remove('k7', 'l'),
  'store',
  compact(4),
  { kind: 'leaseRevoke', leaseId: LEASE },
  putAll(8),
  'remove',
  compact(6),
  put('k1', 'last'),
  'remove',
  'store',
  remove('k1'),
  'drop',
  compact(8),
  'remove',
];

t.test('a start is right after a crash at any write of storing or removal (S76)', async (t) => {
  const commands = STEPS.filter((step) => typeof step === 'object');
  const plain = await Bench.open(undefined, OPTIONS);
  const contents = [await contentOf(plain.store)];
  for (const command of commands)
    contents.push(await plain.apply(command).then(() => contentOf(plain.store)));
  await settle(plain.store);
  // A crash leaves a prefix of the batches (S3).
  const crashed: MemoryEngine[] = [];
  const engine: MemoryEngine = new MemoryEngine({ onWrite: () => crashed.push(engine.fork()) });
  const bench = await Bench.open(engine, OPTIONS);
  for (const step of STEPS) {
    if (step === 'remove') while (await bench.store.compactSlice(2));
    else await (typeof step === 'string' ? bench.store.indexStore[step]() : bench.apply(step));
  }
  await bench.store.close();
  const loads = countMarks(t, 'stored index loaded');
  for (const [at, each] of [...crashed, engine].entries()) {
    const replayed = each.fork();
    replayed.corrupt(META_KEYS.index, undefined);
    for (const start of [each, replayed]) {
      const isStored = storedIn(start) !== undefined;
      const again = await Bench.open(start, OPTIONS);
      const { store } = again;
      const { index } = store.applied();
      expectSame(`the use of the index before write ${at}`, loads(), Number(isStored));
      expectSame(`the state before write ${at}`, await contentOf(store), contents[index]);
      for (const command of commands.slice(index)) await again.apply(command);
      await settle(store);
      await store.indexStore.store();
      const changes = await Promise.all(
        [start, plain.engine].map((it) => readAll(it, changeBounds(0))),
      );
      expectSame('what removal leaves', changes[0], changes[1]);
      expectSame('the parts', await partsIn(start), storedIn(start)?.parts);
    }
  }
  t.ok(crashed.length > 30, `${crashed.length} crash points`);
});

t.test('a start reads only the stored index and the later changes', async (t) => {
  const engine = new ReadCounter();
  const bench = await filled(OPTIONS, engine);
  const readByStart = async (): Promise<number> => {
    engine.entries = 0;
    await Bench.open(engine, OPTIONS);
    return engine.entries;
  };
  const replayed = await readByStart();
  await bench.store.indexStore.store();
  const { parts, bytes } = storedIn(engine)!;
  t.equal(await readByStart(), replayed - 30 + parts);
  const values = (await readAll(engine, namespaceBounds(NAMESPACE.index))).map((it) => it.value);
  t.same(
    [bench.store.indexStore.storedBytes, bytes],
    times(2, () => Buffer.concat(values).length),
  );
  t.ok(parts > 1 && values.every(({ length }) => length < 1_400), `${parts} parts`);
});

t.test('applies and removal go on between the parts, and change none of them', async (t) => {
  const later = [putAll(25, 'later'), compact(4), remove('k1', 'k3')];
  const pending: Promise<unknown>[] = [];
  let index = 2;
  const faults = (step: string): void => {
    const body = step === 'indexBeforeBatch' ? later.shift() : undefined;
    if (body === undefined) return;
    const entry = { ...bench.entries([body])[0]!, index: ++index };
    pending.push(Promise.resolve(store.apply([entry], store.applied().confState)));
    if (later.length === 0) pending.push(store.compactSlice());
  };
  const bench = await filled({ ...OPTIONS, faults } as typeof OPTIONS);
  const { store, engine } = bench;
  await store.indexStore.store();
  await Promise.all(pending);
  t.same([storedIn(engine)?.revision, store.revision(), store.compactor.touchedBelow], [3, 5, 4]);
  const loads = countMarks(t, 'stored index loaded');
  const again = await Bench.open(engine.fork(), OPTIONS);
  t.same(await contentOf(again.store), await contentOf(store));
  t.equal(loads(), 1);
});

t.test('a stored index that is damaged or does not fit costs only time', async (t) => {
  const bench = await filled();
  await bench.store.indexStore.store();
  await bench.apply(compact(3), remove('k1'), put('k2', ''), compact(5));
  const first = storedIn(bench.engine)!;
  const outdated = await readAll(bench.engine, namespaceBounds(NAMESPACE.index));
  await settle(bench.store);
  const record = storedIn(bench.engine)!;
  const content = await contentOf(bench.store);
  const rewrite = (engine: MemoryEngine, changed: IndexRecord): void => {
    const put = engine.corrupt.bind(engine);
    putIndexRecord(new RecordWriter(), { put, delete: () => undefined }, changed);
  };
  const lastPart = indexPartKey(record.generation, record.parts - 1);
  const faults: Record<string, (engine: MemoryEngine) => void> = {
    'a missing part': (engine) => engine.corrupt(lastPart, undefined),
    'a damaged part': (engine) => engine.corrupt(lastPart, new Uint8Array(9)),
    'a damaged record': (engine) => engine.corrupt(META_KEYS.index, new Uint8Array(9)),
    'another hash': (engine) => rewrite(engine, { ...record, hash: first.hash }),
    'a later revision': (engine) => rewrite(engine, { ...record, revision: 6 }),
    'one that removal has passed': (engine) => {
      for (const { key, value } of outdated) engine.corrupt(key, value);
      rewrite(engine, first);
    },
  };
  const loads = countMarks(t, 'stored index loaded');
  for (const [name, fault] of Object.entries(faults)) {
    const engine = bench.engine.fork();
    fault(engine);
    const { store } = await Bench.open(engine, OPTIONS);
    expectSame(name, await contentOf(store), content);
    await store.indexStore.drop();
    t.same(
      [loads(), await partsIn(engine), engine.getSync(META_KEYS.index)],
      [0, 0, undefined],
      name,
    );
  }
  const engine = bench.engine.fork();
  const getSync = engine.getSync.bind(engine);
  engine.getSync = (key) => (key === META_KEYS.index ? fail(new Error('EIO')) : getSync(key));
  await t.rejects(Bench.open(engine, OPTIONS), /EIO/, 'another failure is not hidden');
});

function fail(error: Error): never {
  throw error;
}

t.test(
  'the index is due once a start would replay enough, and several times its size',
  async (t) => {
    const value = 'v'.repeat(10_000);
    for (const storedIndex of [
      { replayedBytesMin: 30_000, replayedFactor: 0 },
      { replayedBytesMin: 0, replayedFactor: 10 },
    ]) {
      const options = { tuning: tuningOf(storedIndex) };
      const bench = await Bench.open(undefined, options);
      const isDue = async (): Promise<boolean[]> => {
        const again = await Bench.open(bench.engine.fork(), options);
        return [bench, again].map(({ store }) => store.indexStore.isDue);
      };
      const { indexStore } = bench.store;
      await bench.apply(put('a', value), put('a', value));
      t.same(await isDue(), [false, false]);
      await bench.apply(put('a', value), put('a', value));
      t.same(await isDue(), [true, true]);
      const storing = indexStore.store();
      t.same([indexStore.isDue, indexStore.store() === storing], [false, true]);
      await storing;
      t.same(await isDue(), [false, false]);
      await indexStore.drop();
      t.same(await isDue(), [true, true], 'a start replays everything again');
      const off = await Bench.open(bench.engine.fork(), { ...options, storesIndex: false });
      await bench.store.retire();
      t.same([off.store.indexStore.isDue, indexStore.isDue], [false, false]);
    }
  },
);

t.test('small changes count by their number', async (t) => {
  const options = { tuning: tuningOf({ replayedBytesMin: 30 * 1024, replayedFactor: 0 }) };
  const { store, engine } = await filled(options);
  t.ok(store.indexStore.isDue);
  t.ok((await Bench.open(engine.fork(), options)).store.indexStore.isDue);
  await store.indexStore.store();
  await store.indexStore.drop();
  t.ok(store.indexStore.isDue);
});

t.test('a tight disk postpones the index', async (t) => {
  const bench = await filled({ tuning: tuningOf({ replayedBytesMin: 5_000, replayedFactor: 0 }) });
  const { indexStore, index } = bench.store;
  let spareBytes = DEFAULT_TUNING.reclaim.spareBytes + 2 * index.memoryBytes - 1;
  Object.assign(bench.engine, { space: { spareBytes: () => Promise.resolve(spareBytes) } });
  await indexStore.store();
  t.same([await partsIn(bench.engine), indexStore.isDue], [0, false]);
  await bench.apply(putAll(5));
  t.ok(indexStore.isDue, 'it is tried again after more writes');
  spareBytes = DEFAULT_TUNING.reclaim.spareBytes + 2 * index.memoryBytes;
  await indexStore.store();
  t.equal(storedIn(bench.engine)?.revision, 4);
  await bench.apply(putAll(5));
  t.ok(indexStore.isDue);
});

t.test('a stop stores the index if that shortens the next start', async (t) => {
  const cases = [
    [true, OPTIONS],
    [false, { tuning: tuningOf({ stopBytesMin: 1e6 }) }],
    [false, { tuning: tuningOf({ changeBytes: 0 }) }],
    [false, { ...OPTIONS, storesIndex: false }],
  ] as const;
  for (const [isStored, options] of cases) {
    const { store, engine } = await filled(options);
    await store.close();
    t.equal(storedIn(engine.crash(0)) !== undefined, isStored);
  }
  const { store, engine } = await filled();
  Object.assign(engine, { damage: corrupt('memory', 'a bad block') });
  await store.close();
  t.equal(storedIn(engine), undefined, 'not into a damaged engine');
});

t.test('a stop after a failed scrub keeps the names of lost keys for a salvage', async (t) => {
  const storedAfter = async (isStored: boolean, ...lost: Uint8Array[]): Promise<unknown> => {
    const bench = await filled({ tuning: tuningOf({ stopBytesMin: isStored ? 0 : 1e6 }) });
    const { store, engine } = bench;
    if (isStored) await store.indexStore.store();
    await bench.apply(putAll(9), putAll(8));
    for (const key of lost) engine.corrupt(key, undefined);
    const scrub = store.checks.scrub(() => Promise.resolve());
    await t.rejects(scrub, { code: 'STORE_CORRUPT' });
    await store.close();
    return storedIn(engine)?.revision;
  };
  const old = changeKey(3, 9);
  t.equal(await storedAfter(false, old), 5);
  t.equal(await storedAfter(true, old), 3, 'it writes nothing if the stored index has them');
  t.equal(await storedAfter(true, changeKey(4, 8)), 5);
  t.equal(await storedAfter(true, changeKey(5, 7)), 5);
  t.equal(await storedAfter(true, old, indexPartKey(1, 0)), 5);
});

t.test('a stop removes the parts that an unfinished copy has left', async (t) => {
  const { store, engine } = await filled();
  engine.corrupt(indexPartKey(1, 999), Uint8Array.of(0));
  await store.close();
  t.equal(await partsIn(engine), storedIn(engine)?.parts);
});

t.test('an index that is ahead of a failed batch is never stored', async (t) => {
  const { store, engine } = await filled();
  const bench = await Bench.open(engine, { ...OPTIONS, faults: () => fail(new Error('ENOSPC')) });
  await t.rejects(bench.apply(putAll(3)), /ENOSPC/);
  await t.rejects(bench.store.indexStore.store(), /ENOSPC/);
  await t.rejects(bench.store.close(), /ENOSPC/);
  t.equal(await partsIn(engine), 0);
  t.equal((await Bench.open(engine, OPTIONS)).store.stateHash(), store.stateHash());
});

t.test('a replaced state ends its storing, and writes no more', async (t) => {
  const reached = Promise.withResolvers<undefined>();
  const resumed = Promise.withResolvers<undefined>();
  const faults = (step: string) => {
    if (step !== 'indexBeforeBatch') return undefined;
    reached.resolve(undefined);
    return resumed.promise;
  };
  const { store, engine } = await filled({ ...OPTIONS, faults } as typeof OPTIONS);
  void store.indexStore.store();
  await reached.promise;
  const retired = store.retire();
  resumed.resolve(undefined);
  await retired;
  t.equal(store.indexStore.isStoring, false);
  await store.indexStore.store();
  await store.indexStore.drop();
  t.same([await partsIn(engine), storedIn(engine)], [1, undefined]);
});

t.test('a received state starts from its index, unless it is small', async (t) => {
  const bench = await filled();
  await bench.apply(remove('k1', 'k3'), compact(3));
  const loads = countMarks(t, 'stored index loaded');
  await exported(bench.store);
  t.equal(loads(), 0);
  const { store } = await exported(bench.store, OPTIONS.tuning);
  t.equal(loads(), 1);
  t.same(await store.events.historyHash(at(0)), await bench.store.events.historyHash(at(0)));
  t.same(await eventsOf(store, at(4)), await eventsOf(bench.store, at(4)));
});

t.test('an erasure leaves no name of a deleted key in the engine', async (t) => {
  const hasName = async (engine: MemoryEngine): Promise<boolean> =>
    (await readAll(engine, ALL)).some(({ value }) => Buffer.from(value).includes('secret'));
  for (const isStoring of [false, true]) {
    const bench = await filled({ tuning: tuningOf({ replayedBytesMin: 1e9 }) });
    const { store, engine } = bench;
    const { indexStore, retainer } = store;
    await bench.apply(...times(10, (i) => put(`k${i}-secret`, '')));
    await indexStore.store();
    await bench.apply(...times(10, (i) => remove(`k${i}-secret`)), put('k0', ''));
    await bench.apply(compact(store.revision()));
    if (isStoring) void indexStore.store();
    await retainer.erase();
    await indexStore.store();
    t.same([indexStore.isDue, await partsIn(engine)], [false, 0]);
    while (!store.removal.isDoneBelow(store.compactRevision())) await store.compactSlice();
    t.notOk(await hasName(engine));
    retainer.passes.wanted = undefined;
    retainer.passes.reclaimed();
    t.ok(indexStore.isDue, 'however small the state is, for a salvage after a crash');
    await indexStore.store();
    t.ok(storedIn(engine));
    t.notOk(indexStore.isDue);
    t.notOk(await hasName(engine));
  }
});
