/**
 * Goal: reads of many keys at an older revision take few trips through the event loop, each of
 * which is long on a busy member. Method: an engine whose concurrent calls end in the same turn,
 * and which can flush in any turn. `cluster-test/storage` compares random reads with a model.
 */
import t from 'tap';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import type { Operation } from '../../kv';
import { tuningWith } from '../../tuning';
import { StateStore } from '../state-store';
import { expectSame } from '../sweep/test-support';
import { ALL, at, Bench, CLUSTER, put, remove } from '../test-support';
import { ByteCounter, TripCounter } from './test-support';

const keyOf = (i: number): string => String(i).padStart(4, '0');
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const txn = (success: Operation[]): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});

const NUMBERED = { start: utf8('0'), end: utf8('1') };

/** Without `isIndexed`, the change index has no memory, and every read scans. */
async function open(engine: TripCounter, isIndexed = false): Promise<Bench<TripCounter>> {
  const batchLimits = { keysMax: 400, bytesMax: 1e7 };
  const tuning = tuningWith({ batchLimits, ...(!isIndexed && { changeIndexBytes: 0 }) });
  return new Bench(engine, await StateStore.open({ engine, clusterId: CLUSTER, tuning }));
}

async function readIndex({ counter }: StateStore): Promise<void> {
  while (counter.isDue) await counter.readSlice();
}

const LEASE = '0000000000000001';

t.test('a key that exists only within a batch is listed and counted there', async (t) => {
  const batches = [
    [put('b', ''), remove('b')],
    [put('b', ''), remove('b'), put('b', '')],
  ];
  for (const batch of batches) {
    const bench = await open(new TripCounter());
    await bench.apply(put('a', ''));
    await readIndex(bench.store);
    await bench.apply(...batch, ...times(50, () => put('a', '')));
    const { keyValues } = await bench.store.ranges.list(ALL, { revision: at(3) });
    const { count } = await bench.store.ranges.count(ALL, at(3));
    t.same([keyValues.map(({ key }) => bytesId(key)), count], [['a', 'b'], 2]);
  }
});

/** 1,000 keys, of which every `step`th has 40 versions. */
async function history(step: number, isIndexed = false) {
  const engine = new TripCounter();
  const bench = await open(engine, isIndexed);
  const putAll = (stride: number): CommandBody[] =>
    times(10 / stride, (n) =>
      txn(times(100, (i) => put(keyOf((100 * n + i) * stride), '', LEASE))),
    );
  await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 60 }, ...putAll(1));
  await readIndex(bench.store);
  await bench.apply(...times(19, () => putAll(step)).flat());
  const old = bench.store.revision();
  await bench.apply(...times(20, () => putAll(step)).flat());
  /** The trips and the records of a read, which a flush interrupts in trip `flushTrip`. */
  const costOf = async (read: () => Promise<unknown>, flushTrip = Infinity) => {
    engine.trips = engine.entries = engine.lookups = engine.iterators = engine.bareKeys = 0;
    engine.flushTrip = flushTrip;
    await read();
    return { trips: engine.trips, records: engine.entries + engine.lookups - engine.bareKeys };
  };
  return { engine, bench, store: bench.store, old, costOf };
}

async function backUp(store: StateStore): Promise<void> {
  const backup = store.export('backup');
  await backup.meta();
  while ((await backup.next(1024 * 1024)) !== undefined);
  backup.close();
}

/** The most trips for each read, beyond the change index: without deleted keys, and with some. */
const TRIPS_MAX = {
  get: [1, 1],
  list: [3, 3],
  'keys only': [3, 3],
  count: [0, 0],
  'old list': [12, 27],
  'old page': [6, 45],
  'old count': [0, 31],
  events: [20, 20],
  hash: [13, 13],
  sizes: [2, 2],
  backup: [35, 35],
  "a lease's keys": [2, 2],
} as const;

t.test('no read of 1,000 keys takes a trip for each few of them', async (t) => {
  for (const step of [1, 10]) {
    const { bench, store, old, costOf } = await history(step);
    const { ranges, events } = store;
    const reads: Record<keyof typeof TRIPS_MAX, () => Promise<unknown>> = {
      get: () => ranges.get(utf8(keyOf(0)), old),
      list: () => ranges.list(ALL),
      'keys only': () => ranges.list(ALL, { keysOnly: true }),
      count: () => ranges.count(ALL),
      'old list': () => ranges.list(ALL, { revision: old }),
      'old page': () => ranges.list(ALL, { revision: old, limit: 500, withCount: true }),
      'old count': () => ranges.count(ALL, old),
      events: () => events.read(old),
      hash: () => events.historyHash(at(0)),
      sizes: () => store.sizes({ range: ALL, isHistory: true, startRevision: at(0) }),
      backup: () => backUp(store),
      "a lease's keys": () => store.attachedKeys(LEASE),
    };
    for (const column of [0, 1] as const) {
      for (const name of Object.keys(reads) as (keyof typeof reads)[]) {
        const { trips } = await costOf(reads[name]);
        const title = `${name}, step ${step}, column ${column}`;
        t.ok(trips <= TRIPS_MAX[name][column], `${title}: ${trips} trips`);
        // What is in flight at a flush ends in the slow view.
        const flushed = (await costOf(reads[name], 6)).trips;
        t.ok(flushed <= trips + 2 * 16, `${title}, with a flush: ${flushed} trips`);
      }
      await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
    }
  }
});

t.test('with the change index, an old list takes few trips, and no seek', async (t) => {
  const { engine, bench, store, old, costOf } = await history(1, true);
  await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
  const { trips, records } = await costOf(() => store.ranges.list(ALL, { revision: old }));
  t.same([records, engine.iterators], [990 + 1_000, 1]);
  t.ok(trips <= 6, `${trips} trips`);
});

t.test('long histories cost a list few records, and removed ones no seeks', async (t) => {
  const { engine, bench, store, old, costOf } = await history(1);
  const quietSince = store.revision();
  const listCost = (revision: number) =>
    costOf(() => store.ranges.list(NUMBERED, { revision: at(revision) }));
  await bench.apply(put(keyOf(1_000), ''));
  await readIndex(store);
  t.equal((await listCost(quietSince)).records, 1_000, 'unchanged keys need no history');
  await listCost(old);
  t.ok(engine.iterators < 10, 'the start of the log names the versions');
  // Too many changes to find the next ones in the revision log.
  await bench.apply(...times(30, () => txn(times(100, (i) => put(`z${i}`, '')))));
  await bench.apply(txn(times(300, (i) => put(keyOf(i), ''))));
  const late = await listCost(quietSince);
  t.ok(engine.iterators > 300 && late.trips <= 20, `late changes are sought: ${late.trips} trips`);
  await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
  for (const revision of [old, quietSince]) {
    const { records, trips } = await listCost(revision);
    t.ok(records < 5_000 && trips <= 30, `${records} of 40,000 records in ${trips} trips`);
  }
  await bench.apply({ kind: 'compact', revision: at(quietSince + 1) });
  while (await store.compactSlice());
  await bench.apply(...times(40, () => put(keyOf(0), '')));
  await listCost(quietSince + 1);
  t.ok(engine.iterators < 620, `${engine.iterators} iterators for 300 changed keys`);
});

t.test('a list of hot keys goes on with a scan after a flush', async (t) => {
  const { engine, store, costOf } = await history(10);
  times(10_000, () => store.counter.change(keyOf(0), 0));
  await store.ranges.list(ALL);
  await readIndex(store);
  const list = async (): Promise<void> => {
    const { keyValues } = await store.ranges.list(ALL);
    expectSame(
      'the keys',
      keyValues.map(({ key }) => bytesId(key)),
      times(1_000, keyOf),
    );
  };
  const { trips } = await costOf(list, 1);
  t.ok(engine.lookups > 0 && trips < 10, `${engine.lookups} lookups in ${trips} trips`);
});

t.test('deleted keys with long histories share their trips, and cost few records', async (t) => {
  const versions = isLongRun ? 500 : 100;
  const engine = new TripCounter();
  const bench = await open(engine);
  const round = (value: number): CommandBody[] =>
    times(5, (n) => txn(times(100, (i) => put(keyOf(100 * n + i), String(value)))));
  for (let value = 1; value <= versions; value++) await bench.apply(...round(value));
  const beforeDelete = bench.store.revision();
  // Two deletes are too small for a sweep, which would keep the keys in a shadow column.
  await bench.apply(remove('0', keyOf(250)), remove('0', '1'));
  for (const back of [0, 50]) {
    engine.trips = engine.entries = engine.lookups = engine.bareKeys = 0;
    const revision = at(beforeDelete - 5 * back);
    const { keyValues } = await bench.store.ranges.list(NUMBERED, { revision });
    t.same(
      keyValues.map(({ key, value }) => `${bytesId(key)}=${bytesId(value)}`),
      times(500, (i) => `${keyOf(i)}=${versions - back}`),
    );
    const records = engine.entries + engine.lookups - engine.bareKeys;
    t.ok(records < 1_200 && engine.trips <= 40, `${records} records in ${engine.trips} trips`);
  }
});

const LARGE = 'x'.repeat(128 * 1024);
const mostMiB = (counts: Map<number, number>): number => Math.max(...counts.values()) / 2 ** 20;

t.test('a trip of a list reads about 1 MiB, also where large values follow small', async (t) => {
  const engine = new ByteCounter();
  const bench = await open(engine);
  const values = times(300, (i) => (i < 200 ? '' : LARGE));
  await bench.apply(...times(40, () => put(keyOf(0), '')));
  await bench.apply(...values.map((value, i) => put(keyOf(i), value)));
  const revision = bench.store.revision();
  await bench.apply(...times(300, (i) => put(keyOf(i), '')));
  await bench.apply(...times(40, () => put(keyOf(0), '')), remove(keyOf(1)));
  for (const bytesMax of [1e8, 1e5]) {
    engine.bytesByTrip.clear();
    const { keyValues } = await bench.store.ranges.list(NUMBERED, { revision, bytesMax });
    t.same(
      keyValues.map(({ value }) => value.length),
      values.slice(0, bytesMax > 1e5 ? 300 : 201).map(({ length }) => length),
    );
    t.ok(mostMiB(engine.bytesByTrip) < 2.5, `${mostMiB(engine.bytesByTrip)} MiB in a trip`);
  }
});

t.test('a watch reads about 1 MiB at a time, also where large values follow small', async (t) => {
  const engine = new ByteCounter();
  const bench = await open(engine);
  await bench.apply(...times(28, () => put('a', '')), ...times(40, () => put('a', LARGE + LARGE)));
  engine.bytesByTrip.clear();
  engine.syncBytesByTrip.clear();
  const { changes } = await bench.store.events.read(at(2));
  t.equal(changes.length, 31);
  t.ok(mostMiB(engine.syncBytesByTrip) < 1.3, `${mostMiB(engine.syncBytesByTrip)} MiB at once`);
  const total = [...engine.bytesByTrip.values()].reduce((sum, bytes) => sum + bytes);
  t.ok(total < 3 * 2 ** 20, `${total} bytes for a slice`);
});
