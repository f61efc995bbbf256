/**
 * Goal: reads of many keys at an older revision are right, and take few trips through the event
 * loop, each of which is long on a busy member. Method: an engine whose concurrent calls end in the
 * same turn, and which can flush in any turn. Random reads are compared with a model.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import type { EngineSnapshot, KvEngine } from '../../engine';
import type { Operation } from '../../kv';
import { StateStore } from '../state-store';
import { expectSame } from '../sweep/test-support';
import { ALL, at, Bench, CLUSTER, put, ReadCounter, remove } from '../test-support';

/** Counts trips as LevelDB takes them. An iterator-backed snapshot serves one key at a time. */
class TripCounter extends ReadCounter {
  trips = 0;
  openSnapshots = 0;
  /** The trip in which a flush makes all open snapshots iterator-backed. */
  flushTrip = Infinity;
  #flushes = 0;
  #turn: Promise<void> | undefined;
  #serial: Promise<void> = Promise.resolve();

  override snapshot(): EngineSnapshot {
    const snapshot = super.snapshot();
    const close = snapshot.close.bind(snapshot);
    const flushes = this.#flushes;
    this.openSnapshots += 1;
    return Object.defineProperties(snapshot, {
      isIteratorBacked: { get: () => this.#flushes > flushes },
      close: {
        value: () => {
          this.openSnapshots -= 1;
          close();
        },
      },
    });
  }

  override iterate(...given: Parameters<KvEngine['iterate']>): ReturnType<KvEngine['iterate']> {
    const iterator = super.iterate(...given);
    const isSerial = given[1]?.snapshot?.isIteratorBacked === true;
    let isAtEnd = false;
    return {
      close: () => iterator.close(),
      next: async (count) => {
        if (!isAtEnd) await (isSerial ? this.#tripAlone() : this.#trip());
        const chunk = await iterator.next(count);
        isAtEnd = chunk.length < count;
        return chunk;
      },
    };
  }

  override async getMany(
    ...[keys, options]: Parameters<KvEngine['getMany']>
  ): ReturnType<KvEngine['getMany']> {
    const values = super.getMany(keys, options);
    if (options?.snapshot?.isIteratorBacked) await Promise.all(keys.map(() => this.#tripAlone()));
    else if (keys.length > 0) await this.#trip();
    return values;
  }

  #trip(): Promise<void> {
    return (this.#turn ??= nextTurn().then(() => {
      this.#turn = undefined;
      if (++this.trips === this.flushTrip) this.#flushes += 1;
    }));
  }

  #tripAlone(): Promise<void> {
    return (this.#serial = this.#serial.then(() => this.#trip()));
  }
}

const keyOf = (i: number): string => String(i).padStart(4, '0');
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const txn = (success: Operation[]): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});

async function open(engine: TripCounter): Promise<Bench<TripCounter>> {
  const batchLimits = { keysMax: 400, bytesMax: 1e7 };
  return new Bench(engine, await StateStore.open({ engine, clusterId: CLUSTER, batchLimits }));
}

async function readIndex({ counter }: StateStore): Promise<void> {
  while (counter.isDue) await counter.readSlice();
}

const KEYS = 1_200;

/** Each key's changes, oldest first. A put has its revision as its value. */
class Model {
  revision = 1;
  readonly #changes = times(KEYS, () => [] as { revision: number; exists: boolean }[]);

  put(keys: readonly number[]): CommandBody {
    const revision = ++this.revision;
    for (const key of keys) this.#changes[key]!.push({ revision, exists: true });
    return txn(keys.map((key) => put(keyOf(key), String(revision))));
  }

  remove(from: number, to: number): CommandBody {
    const present = this.#changes.slice(from, to).filter((each) => each.at(-1)?.exists);
    if (present.length > 0) this.revision += 1;
    for (const each of present) each.push({ revision: this.revision, exists: false });
    return remove(keyOf(from), keyOf(to));
  }

  pairs(from: number, to: number, revision: number): string[] {
    return this.#changes.slice(from, to).flatMap((changes, i) => {
      const last = changes.findLast((each) => each.revision <= revision);
      return last?.exists ? `${keyOf(from + i)}=${last.revision}` : [];
    });
  }
}

/** One batch. Few change the set of keys, and some of those leave its size alone. */
function drawBatch(random: SeededRandom, model: Model): CommandBody[] {
  const from = 100 * random.below(KEYS / 100 - 3);
  const key = random.below(KEYS);
  const stride = random.pick([1, 3, 10]);
  switch (random.below(12)) {
    case 0:
      return [model.remove(key, key + random.pick([1, 20, 500]))];
    case 1:
      return [model.remove(key, key + 1), model.put([key])];
    case 2:
      return [model.put([key]), model.remove(key, key + 1)];
    default:
      return times(random.pick([1, 2, 20]), () => model.put(times(30, (i) => from + i * stride)));
  }
}

async function compare(
  { engine, store }: Bench<TripCounter>,
  model: Model,
  random: SeededRandom,
): Promise<void> {
  const back = random.below(random.pick([3, 30, 1000]));
  const revision = at(Math.max(model.revision - back, store.compactRevision(), 1));
  const from = random.pick([0, random.below(KEYS)]);
  const to = from + random.pick([30, 300, KEYS]);
  const limit = random.pick([0, 0, 7, 200]);
  const range = { start: utf8(keyOf(from)), end: to < KEYS ? utf8(keyOf(to)) : undefined };
  const pairs = model.pairs(from, to, revision);
  engine.flushTrip = engine.trips + random.below(20);
  const { keyValues, count } = await store.ranges.list(range, { revision, limit, withCount: true });
  expectSame(
    `the keys from ${from} at ${revision} of ${model.revision}`,
    [keyValues.map(({ key, value }) => `${bytesId(key)}=${bytesId(value)}`), count],
    [pairs.slice(0, limit || undefined), pairs.length],
  );
}

async function runModel(seed: number): Promise<number> {
  const random = new SeededRandom(`past reads ${seed}`);
  const model = new Model();
  let bench = await open(new TripCounter());
  await bench.apply(...times(KEYS / 100, (n) => model.put(times(100, (i) => 100 * n + i))));
  for (let step = 0; step < 60; step++) {
    const { engine, store } = bench;
    await bench.apply(...drawBatch(random, model));
    if (random.below(3) > 0) await readIndex(store);
    for (let i = 0; i < 4; i++) await compare(bench, model, random);
    if (random.below(3) === 0) await store.sweeper.finish(store.revision());
    if (step === 40) await bench.apply({ kind: 'compact', revision: at(model.revision >> 2) });
    if (step > 40) await store.compactSlice();
    if (step !== 30) continue;
    await store.flush();
    bench = await open(engine);
  }
  return bench.engine.openSnapshots;
}

t.test('lists and counts of many keys match a model, through flushes and a restart', async (t) => {
  for (let seed = 0; seed < (isLongRun ? 100 : 1); seed++) {
    t.ok((await runModel(seed)) <= 2, 'only the cached views stay open');
  }
});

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

/** 1,000 keys, of which every `step`th has 40 versions, and after them many other changes. */
async function history(step: number) {
  const engine = new TripCounter();
  const bench = await open(engine);
  const putAll = (stride: number): CommandBody[] =>
    times(10 / stride, (n) => txn(times(100, (i) => put(keyOf((100 * n + i) * stride), ''))));
  await bench.apply(...putAll(1));
  await readIndex(bench.store);
  await bench.apply(...times(19, () => putAll(step)).flat());
  const old = bench.store.revision();
  await bench.apply(...times(20, () => putAll(step)).flat());
  /** The trips and the records of a read, which a flush interrupts in trip `flushTrip`. */
  const costOf = async (read: () => Promise<unknown>, flushTrip = Infinity) => {
    engine.trips = engine.entries = engine.lookups = engine.iterators = 0;
    engine.flushTrip = flushTrip;
    await read();
    return { trips: engine.trips, records: engine.entries + engine.lookups };
  };
  return { engine, bench, store: bench.store, old, costOf };
}

/** The most trips for each read: without a deleted key in the range, and with some. */
const TRIPS_MAX = {
  get: [1, 1],
  list: [3, 3],
  'keys only': [3, 3],
  count: [0, 0],
  'old list': [12, 25],
  'old page': [6, 42],
  'old count': [0, 29],
  events: [20, 20],
  hash: [13, 13],
  sizes: [2, 2],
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
      sizes: () => events.sizes({ range: ALL, isHistory: true, startRevision: at(0) }),
    };
    for (const column of [0, 1] as const) {
      for (const name of Object.keys(reads) as (keyof typeof reads)[]) {
        const { trips } = await costOf(reads[name]);
        const title = `${name}, step ${step}, column ${column}`;
        t.ok(trips <= TRIPS_MAX[name][column], `${title}: ${trips} trips`);
        // What is in flight at a flush ends in the slow view: at most a group of 32 events.
        const flushed = (await costOf(reads[name], 6)).trips;
        t.ok(flushed <= trips + 2 * 32, `${title}, with a flush: ${flushed} trips`);
      }
      await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
    }
  }
});

t.test('long histories cost a list few records, and removed ones no seeks', async (t) => {
  const { engine, bench, store, old, costOf } = await history(1);
  const others = times(170, () => txn(times(100, (i) => put(`z${i}`, ''))));
  const quietSince = store.revision();
  const range = { start: utf8('0'), end: utf8('1') };
  const listCost = (revision: number) =>
    costOf(() => store.ranges.list(range, { revision: at(revision) }));
  await bench.apply(...others, put(keyOf(1_000), ''));
  await readIndex(store);
  t.equal((await listCost(quietSince)).records, 1_000, 'unchanged keys need no history');
  await listCost(old);
  t.ok(engine.iterators < 10, 'the start of the log names the versions');
  await bench.apply(txn(times(300, (i) => put(keyOf(i), ''))));
  const late = await listCost(quietSince);
  t.ok(engine.iterators > 300 && late.trips <= 20, `late changes are sought: ${late.trips} trips`);
  await bench.apply(...times(10, (i) => remove(keyOf(100 * i + 50))));
  for (const revision of [old, quietSince]) {
    const { records, trips } = await listCost(revision);
    t.ok(records < 4_000 && trips <= 30, `${records} of 40,000 records in ${trips} trips`);
  }
  await bench.apply({ kind: 'compact', revision: at(quietSince + 1) });
  while (await store.compactSlice());
  await bench.apply(...times(40, () => put(keyOf(0), '')));
  await listCost(quietSince + 1);
  t.ok(engine.iterators < 400, `${engine.iterators} iterators for 300 changed keys`);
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
