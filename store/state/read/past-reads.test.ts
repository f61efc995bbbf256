/**
 * Goal: reads of many keys at an older revision take few trips through the event loop, each of
 * which is long on a busy member. Method: an engine whose concurrent calls end in the same turn.
 * `cluster-test/storage` compares random reads with a model.
 */
import t from 'tap';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import { NO_CACHE, tuningWith } from '../../tuning';
import { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, put, remove, times, txnOf } from '../test-support';
import { ByteCounter, TripCounter } from './test-support';

const keyOf = (i: number): string => String(i).padStart(4, '0');

const NUMBERED = { start: utf8('0'), end: utf8('1') };

async function open(engine: TripCounter): Promise<Bench<TripCounter>> {
  const batchLimits = { keysMax: 400, bytesMax: 1e7 };
  const tuning = tuningWith({ ...NO_CACHE, batchLimits });
  return new Bench(engine, await StateStore.open({ engine, clusterId: CLUSTER, tuning }));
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
    await bench.apply(...batch, ...times(50, () => put('a', '')));
    const { keyValues } = await bench.store.ranges.list(ALL, { revision: at(3) });
    const { count } = await bench.store.ranges.count(ALL, at(3));
    t.same([keyValues.map(({ key }) => bytesId(key)), count], [['a', 'b'], 2]);
  }
});

/** 1,000 keys, of which every `step`th has 40 versions. */
async function history(step: number) {
  const engine = new TripCounter();
  const bench = await open(engine);
  const putAll = (stride: number): CommandBody[] =>
    times(10 / stride, (n) =>
      txnOf(times(100, (i) => put(keyOf((100 * n + i) * stride), '', LEASE))),
    );
  await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 60 }, ...putAll(1));
  await bench.apply(...times(19, () => putAll(step)).flat());
  const old = bench.store.revision();
  await bench.apply(...times(20, () => putAll(step)).flat());
  /** The trips and the records of a read. */
  const costOf = async (read: () => Promise<unknown>) => {
    engine.trips = engine.entries = engine.lookups = engine.iterators = 0;
    await read();
    return { trips: engine.trips, records: engine.entries + engine.lookups };
  };
  return { engine, bench, store: bench.store, old, costOf };
}

async function backUp(store: StateStore): Promise<void> {
  const backup = store.export('backup');
  await backup.meta();
  while ((await backup.next(1024 * 1024)) !== undefined);
  backup.close();
}

/** The most trips for each read. */
const TRIPS_MAX = {
  get: 0,
  list: 3,
  'keys only': 3,
  count: 0,
  'old list': 6,
  'old page': 6,
  'old count': 0,
  events: 20,
  hash: 45,
  sizes: 2,
  backup: 45,
  "a lease's keys": 0,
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
    for (const keys of ['all', 'some deleted']) {
      for (const name of Object.keys(reads) as (keyof typeof reads)[]) {
        const { trips } = await costOf(reads[name]);
        const title = `${name}, step ${step}, ${keys}`;
        t.ok(trips <= TRIPS_MAX[name], `${title}: ${trips} trips`);
      }
      await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
    }
  }
});

t.test('deleted keys with long histories share their trips, and cost few records', async (t) => {
  const versions = isLongRun ? 500 : 100;
  const engine = new TripCounter();
  const bench = await open(engine);
  const round = (value: number): CommandBody[] =>
    times(5, (n) => txnOf(times(100, (i) => put(keyOf(100 * n + i), String(value)))));
  for (let value = 1; value <= versions; value++) await bench.apply(...round(value));
  const beforeDelete = bench.store.revision();
  await bench.apply(remove('0', '1'));
  for (const back of [0, 50]) {
    engine.trips = engine.entries = engine.lookups = 0;
    const revision = at(beforeDelete - 5 * back);
    const { keyValues } = await bench.store.ranges.list(NUMBERED, { revision });
    t.same(
      keyValues.map(({ key, value }) => `${bytesId(key)}=${bytesId(value)}`),
      times(500, (i) => `${keyOf(i)}=${versions - back}`),
    );
    const records = engine.entries + engine.lookups;
    t.ok(records === 500 && engine.trips <= 3, `${records} records in ${engine.trips} trips`);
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
