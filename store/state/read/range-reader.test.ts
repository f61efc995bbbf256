/**
 * Goal: a read costs as many records as its result has. Method: count the records that reads take
 * from short and long histories. `cluster-test/storage` compares random reads with a model.
 */
import t from 'tap';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import type { CommandBody } from '../../command';
import type { KeyValue } from '../../kv';
import { changeKey, pairPicker } from '../../mvcc';
import { tuningWith, type StoreTuning } from '../../tuning';
import {
  ALL,
  at,
  Bench,
  compact,
  put,
  ReadCounter,
  remove,
  times,
  TINY,
  txnOf,
} from '../test-support';
import type { RangeRead } from './range-reader';

const KEYS = 20;
/** In the order of their numbers. Every other key is the one before with a zero byte. */
const keyOf = (i: number): string => String(i >> 1).padStart(4, '0') + '\0'.repeat(i & 1);
const putAll = (keys: number, value = ''): CommandBody =>
  txnOf(times(keys, (i) => put(keyOf(i), value)));
const keysOf = (pairs: readonly KeyValue[]): string[] => pairs.map(({ key }) => bytesId(key));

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
  const listCost = (read: RangeRead = {}): Promise<number> =>
    costOf(() => bench.store.ranges.list(ALL, read));
  return { engine, bench, store: bench.store, costOf, listCost };
}

t.test('ten times the versions cost a read no more records', async (t) => {
  for (const versions of [20, 200]) {
    const { store, costOf, listCost } = await counted(times(versions, () => putAll(KEYS)));
    for (const revision of [0, versions + 1, versions / 2].map(at)) {
      t.equal(await listCost({ revision }), KEYS);
      t.equal(await listCost({ revision, limit: 3, withCount: true }), 4, 'one shows `more`');
      t.equal(await costOf(() => store.ranges.count(ALL, revision)), 0);
      t.equal(await costOf(() => store.ranges.get(utf8(keyOf(3)), revision)), 1);
      t.equal(await costOf(() => store.ranges.get(utf8('absent'), revision)), 0);
    }
  }
});

t.test('keys without values need only the records of versions that have ended', async (t) => {
  const { store, costOf, listCost } = await counted([putAll(KEYS, 'value'), putAll(3, 'value')]);
  t.equal(await listCost({ keysOnly: true }), 0);
  t.equal(await listCost({ keysOnly: true, revision: at(2) }), 3);
  t.equal(await costOf(() => store.ranges.get(utf8(keyOf(0)), at(0), true)), 0);
  const pairs: KeyValue[] = [];
  await store.ranges.walk(ALL, at(3), (pair) => pairs.push(pair) > 0, true);
  t.same(
    pairs.map(({ key, value, version }) => [bytesId(key), value.length, version]),
    times(KEYS, (i) => [keyOf(i), 0, i < 3 ? 2 : 1]),
  );
});

t.test('a selected pair alone has its value read, unless values decide', async (t) => {
  const { store, listCost } = await counted(times(KEYS, (i) => put(keyOf(i), String(99 - i))));
  const pages = [
    [{ sortBy: 'modRevision', order: 'descending' }, 0, 1],
    [{ sortBy: 'key', order: 'descending' }, 19, 2],
    [{ sortBy: 'key', order: 'descending', maxCreateRevision: at(5) }, 3, 1],
    [{ minCreateRevision: at(7) }, 5, 1],
    [{ sortBy: 'value', order: 'ascending' }, 19, KEYS],
  ] as const;
  for (const [selection, key, cost] of pages) {
    const { keyValues, more } = await store.ranges.list(ALL, { selection, limit: 1 });
    t.same([keysOf(keyValues), more], [[keyOf(key)], true]);
    t.ok(keyValues.every(({ value }) => value.length > 0));
    t.equal(await listCost({ selection, limit: 1 }), cost);
  }
});

t.test('a walk that stops early has read little, and a long one few chunks', async (t) => {
  const { engine, store, costOf } = await counted([putAll(1_500)]);
  const walk = (pairs: number) => store.ranges.walk(ALL, at(0), () => --pairs > 0);
  t.equal(await costOf(() => walk(1)), 1);
  const chunks = t.capture(engine, 'getMany', engine.getMany.bind(engine));
  t.equal(await walk(Infinity), true);
  const lengths = chunks.args().map(([keys]) => (keys as unknown[]).length);
  t.same(lengths, [128, 350, 350, 350, 306]);
});

t.test('a list does not read ahead beyond its limit of bytes', async (t) => {
  const { listCost } = await counted([putAll(KEYS, 'x'.repeat(100))], TINY);
  t.equal(await listCost({ bytesMax: 1, revision: at(2) }), 2);
});

t.test('a long walk without values lets the event loop turn', async (t) => {
  const { engine, store } = await counted([putAll(KEYS)], TINY);
  const pauses = t.capture(engine, 'getMany', engine.getMany.bind(engine));
  await store.ranges.list(ALL, { keysOnly: true });
  t.equal(pauses().length, 3, 'once for each full chunk');
});

t.test('a failed read ahead fails the list that needs it, and nothing else', async (t) => {
  const { engine, store } = await counted([putAll(KEYS)], TINY);
  engine.corrupt(changeKey(2, 8), undefined);
  await t.rejects(store.ranges.list(ALL), { code: 'STORE_CORRUPT' });
  const { keyValues } = await store.ranges.list(ALL, { bytesMax: 200 });
  t.same(keysOf(keyValues), times(3, keyOf));
});

t.test('a read leaves out the changes that the index has got after its view', async (t) => {
  const { engine, bench, store } = await counted([putAll(KEYS)], TINY);
  const resume = engine.stallNextRead();
  const listed = store.ranges.list(ALL, { limit: 15, withCount: true });
  await bench.apply(put(keyOf(14), 'new'), remove(keyOf(9), keyOf(13)), put('00055', ''));
  resume();
  const { keyValues, count, revision } = await listed;
  t.same([keysOf(keyValues), count, revision], [times(15, keyOf), KEYS, 3]);
  t.equal(keyValues[14]?.modRevision, 2);
});

t.test('a transaction that a compaction overtakes is read again, and no other', async (t) => {
  const { engine, bench, store } = await counted([putAll(KEYS)], TINY);
  const options = { revision: at(0), limit: 0, keysOnly: false, countOnly: false };
  const read = { kind: 'range', range: ALL, ...options } as const;
  const txn = { compare: [], success: [read, read], failure: [] };
  const resume = engine.stallNextRead();
  const reading = store.read(txn);
  await bench.apply(put('z', ''), compact(4));
  resume();
  t.equal((await reading).revision, 4);
  const old = { ...txn, success: [{ ...read, revision: at(3) }] };
  await t.rejects(store.read(old), { code: 'STORE_COMPACTED' });
});

t.test('a read by revisions takes only the records and keys that it returns', async (t) => {
  // Created in an order that is not that of the keys.
  const puts = times(300, (i) => put(keyOf((i * 7) % 300), 'value'));
  const { store, bench, costOf } = await counted(puts);
  const selection = {
    sortBy: 'createRevision',
    order: 'descending',
    maxCreateRevision: at(101),
  } as const;
  const trace = { keysScanned: 0 } as NonNullable<RangeRead['trace']>;
  const list = () => store.ranges.list(ALL, { limit: 3, selection, withCount: true, trace });
  const { keyValues, more, count } = await list();
  t.same([keysOf(keyValues), more, count], [[693, 686, 679].map((i) => keyOf(i % 300)), true, 300]);
  t.same([trace.keysScanned, await costOf(list)], [4, 4]);
  const step = { range: ALL, revision: at(0), limit: 3, keysOnly: false, countOnly: false };
  const txn = {
    compare: [],
    success: [{ kind: 'range', ...step, selection } as const],
    failure: [],
  };
  const applied = await costOf(() => bench.apply({ kind: 'txn', txn }));
  t.ok(applied < 10, `a transaction reads ${applied} records`);
});

t.test(
  'a read by revisions gives what picking from all pairs gives, at any revision',
  async (t) => {
    const random = new SeededRandom('by revisions');
    const someKey = (): string => keyOf(random.below(KEYS));
    const commands = times(80, () =>
      random.pick([remove(someKey()), put(someKey(), 'value'), put(someKey(), ''), putAll(3)]),
    );
    for (const tuning of [{}, TINY]) {
      const { store } = await counted(commands, tuning);
      const some = () => at(1 + random.below(store.revision()));
      const bound = () => random.pick([at(0), at(0), some()]);
      const wrong: RangeRead[] = [];
      for (let i = 0; i < 300; i++) {
        const order = random.pick([undefined, 'ascending', 'descending'] as const);
        const selection = {
          sortBy: random.pick(['createRevision', 'modRevision', 'key', 'version'] as const),
          ...(order && { order }),
          minCreateRevision: bound(),
          maxCreateRevision: bound(),
          minModRevision: bound(),
          maxModRevision: bound(),
        };
        const read = { revision: bound(), limit: random.below(4), selection, withCount: true };
        const all = (await store.ranges.list(ALL, { revision: read.revision })).keyValues;
        const picker = pairPicker(read);
        all.every((pair) => picker.take(pair));
        const { keyValues, more, count } = await store.ranges.list(ALL, read);
        const expected = picker.finish();
        const isSame = keysOf(keyValues).join() === keysOf(expected.keyValues).join();
        if (!isSame || more !== expected.more || count !== all.length) wrong.push(read);
      }
      t.same(wrong, []);
    }
  },
);
