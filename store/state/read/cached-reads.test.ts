/** Which reads of a state use its cache, which must not, and when a record leaves it (S56). */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { ChangeCursor, changeKey } from '../../mvcc';
import { tuningWith, type StoreTuning } from '../../tuning';
import { exported } from '../apply/test-support';
import { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, compact, put, quiet, ReadCounter } from '../test-support';
import { remove, settle, times, txnOf } from '../test-support';

const CORRUPT = { code: 'STORE_CORRUPT' };
const noPause = (): Promise<void> => Promise.resolve();

async function open(engine = new ReadCounter(), tuning: Partial<StoreTuning> = {}) {
  const store = await StateStore.open({ engine, clusterId: CLUSTER, tuning: tuningWith(tuning) });
  /** How many records the engine gave. */
  const costOf = async (read: () => Promise<unknown>): Promise<number> => {
    engine.entries = engine.lookups = 0;
    await read();
    return engine.entries + engine.lookups;
  };
  return { engine, store, costOf, bench: new Bench(engine, store) };
}

const putAll = (value: string) => txnOf(times(30, (i) => quiet(put(`k${10 + i}`, value))));

t.test(
  'writes and reads fill the cache, for gets, ranges, previous values and watches',
  async (t) => {
    const reads: Record<string, (bench: Bench<ReadCounter>) => Promise<unknown>> = {
      get: ({ store }) => store.ranges.get(utf8('k11')),
      range: ({ store }) => store.ranges.list(ALL),
      'old range': ({ store }) => store.ranges.list(ALL, { revision: at(2) }),
      watch: ({ store }) => store.events.read(at(3)),
    };
    const { engine, bench, costOf } = await open();
    await bench.apply(putAll('1'), putAll('2'), quiet(remove('k10')));
    for (const [name, read] of Object.entries(reads)) {
      t.equal(await costOf(() => read(bench)), 0, `${name} after the writes`);
      const started = await open(engine);
      t.not(await costOf(() => read(started.bench)), 0, `${name} after a start`);
      t.equal(await costOf(() => read(started.bench)), 0, `${name} again`);
      t.same(await read(started.bench), await read(bench));
    }
    t.equal(await costOf(() => bench.apply(put('k12', '3'))), 0, 'a previous value');
  },
);

t.test('S56 a scrub, a hash and a backup read the disk, and leave the cache alone', async (t) => {
  const batchLimits = { keysMax: 3, bytesMax: 1e6 };
  const { engine, store, bench } = await open(undefined, { batchLimits });
  await bench.apply(putAll('1'), quiet(remove('k10', 'k20')));
  const scans: ((each: StateStore) => Promise<unknown>)[] = [
    (each) => each.checks.scrub(noPause),
    (each) => each.events.historyHash(at(0)),
    (each) => exported(each),
  ];
  const started = (await open(engine)).store;
  for (const scan of scans) await scan(started);
  t.equal(started.cache.memoryBytes, 0);
  engine.corrupt(changeKey(2, 25), undefined);
  t.equal((await store.ranges.list(ALL)).keyValues.length, 20);
  for (const scan of scans) await t.rejects(scan(store), CORRUPT);
});

t.test('S56 a damaged record does not enter the cache', async (t) => {
  const { engine, bench } = await open();
  await bench.apply(put('a', 'right'));
  const { store } = await open(engine);
  const key = changeKey(2, 0);
  const record = Buffer.from(engine.getSync(key) as Uint8Array);
  engine.corrupt(key, Buffer.from(record.toString('latin1').replace('right', 'wrong'), 'latin1'));
  await t.rejects(store.ranges.get(utf8('a')), CORRUPT);
  await t.rejects(store.ranges.list(ALL), CORRUPT);
  await t.rejects(store.events.read(at(2)), CORRUPT);
  t.equal(store.cache.memoryBytes, 0);
});

t.test('S56 a value leaves the cache with its record, and with its state', async (t) => {
  const { store, bench } = await open();
  await bench.apply(put('secret key', 'secret value'), remove('secret key'), put('b', 'stays'));
  const held = (): boolean[] => ['secret', 'stays'].map((text) => store.cache.holds(utf8(text)));
  t.same(held(), [true, true]);
  await bench.apply(compact(4));
  await settle(store);
  t.same(held(), [false, true]);
  const cursor = new ChangeCursor();
  t.ok(store.cache.read(4, 0, cursor));
  await store.retire();
  t.same([cursor.bytes.some(Boolean), store.cache.memoryBytes], [false, 0]);
});

t.test('a sorted range holds only the bytes of its result', async (t) => {
  const { store, bench } = await open();
  const valueOf = (i: number): string => String(1_000 + ((i * 7) % 1_000)).padEnd(100);
  await bench.apply(txnOf(times(1_000, (i) => quiet(put(`k${1_000 + i}`, valueOf(i))))));
  const selection = { sortBy: 'value', order: 'ascending' } as const;
  const { keyValues, more } = await store.ranges.list(ALL, { selection, limit: 10 });
  const values = keyValues.map(({ value }) => value);
  t.same([values.map(fromUtf8).map(Number), more], [times(10, (i) => 1_000 + i), true]);
  t.same(new Set(values.map(({ buffer }) => buffer.byteLength)), new Set([100]));
});

t.test('a long read from the cache lets the event loop turn', async (t) => {
  const rangeChunk = { records: 5, bytes: 1e6 };
  const lookups = { syncRecords: 2, applySyncRecords: 2, syncMs: 4 };
  const { store, bench, costOf } = await open(undefined, { rangeChunk, lookups, turnBytes: 2_000 });
  await bench.apply(putAll('1'));
  t.equal(await costOf(() => store.ranges.list(ALL)), 2, 'after every other chunk');
  t.equal(await costOf(() => store.events.read(at(2))), 1, 'after a slice of events');
});

t.test('a range that evicts its own records gives them all', async (t) => {
  const { store, bench } = await open(undefined, { recordCache: { bytes: 600, slabBytes: 256 } });
  await bench.apply(txnOf(times(30, (i) => put(`${10 + i}`, `${i}`))));
  for (let round = 0; round < 3; round++) {
    const { keyValues } = await store.ranges.list(ALL);
    t.same(
      keyValues.map(({ value }) => fromUtf8(value)),
      times(30, String),
    );
  }
});
