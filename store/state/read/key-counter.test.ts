/**
 * Goal: counts read little once the count index is complete, and notice a lost key.
 * `cluster-test/storage` compares random counts with a model.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { CountIndex, currentKey, META_KEYS, revisionLogKey } from '../../mvcc';
import { prepareTxn } from '../../replica/proposals/txn-size';
import { DEFAULT_TUNING, tuningWith } from '../../tuning';
import { StateImport } from '../snapshot/state-import';
import { ALL, at, Bench, CLUSTER, put, ReadCounter, remove } from '../test-support';

/** Keys are four digits, so that their order is that of the numbers. */
const KEYS = 3000;
const keyOf = (number: number): string => String(number).padStart(4, '0');

t.test('a large count, alone or with a list, reads only the edge blocks', async (t) => {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  const numbers = Array.from({ length: KEYS }, (_, i) => i);
  await bench.apply(...numbers.map((number) => put(keyOf(number), '')));
  const { counter, ranges } = bench.store;
  const range = { start: utf8('0100'), end: utf8('2900') };
  const costOf = async (read: () => Promise<{ readonly count: number | undefined }>) => {
    engine.entries = 0;
    return [(await read()).count, engine.entries] as const;
  };
  t.same(await costOf(() => ranges.count(range)), [2800, 2800], 'before, all are read');
  t.ok(counter.isWanted, 'and the index is wanted');
  while (counter.isDue) await counter.readSlice();
  t.notOk(counter.isWanted);
  const [count, cost] = await costOf(() => ranges.count(range));
  t.ok(count === 2800 && cost <= 1024, `two blocks at most: ${cost}`);
  t.same(await costOf(() => ranges.count(ALL)), [KEYS, 0], 'of everything none');
  const list = await costOf(() => ranges.list(ALL, { limit: 5, withCount: true }));
  t.same(list, [KEYS, 6]);
  await bench.apply(remove('1000', '1010'), put('9999', ''));
  const before = await costOf(() => ranges.count(ALL, at(KEYS + 1)));
  t.same(before, [KEYS, 11], 'at an older revision what has changed since');
});

t.test('a slice that ends on the last key of its block does not end the member', (t) => {
  const index = new CountIndex(1);
  index.learn(index.next()!, ['a1', 'a2'], false);
  index.learn(index.next()!, ['b1'], true);
  index.forget({ start: utf8('0'), end: utf8('1') }, 2);
  index.learn(index.next()!, ['a1', 'a2'], false);
  t.notOk(index.isDue, 'no block is left that has no range');
  t.equal(index.total, 3);
  t.end();
});

t.test(
  'a key missing from the engine is reported as corruption, not undercounted (S7)',
  async (t) => {
    const bench = await Bench.open();
    const { counter } = bench.store;
    await counter.readSlice();
    const numbers = Array.from({ length: 600 }, (_, i) => i);
    await bench.apply(...numbers.map((number) => put(keyOf(number), '')));
    t.ok(counter.isDue, 'a block of 600 keys is to be cut');
    bench.engine.corrupt(currentKey(utf8('0300')), undefined);
    await t.rejects(counter.readSlice(), {
      code: 'STORE_CORRUPT',
      message: /599 keys, expected 600/,
    });
  },
);

/** A counted store that has flushed its keys. `restart` opens its engine again, as after a kill. */
async function flushedStore(tuning = DEFAULT_TUNING) {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine, { tuning });
  await bench.apply(...Array.from({ length: KEYS }, (_, i) => put(keyOf(i), '')));
  const { counter } = bench.store;
  while (counter.isDue) await counter.readSlice();
  await bench.store.flush();
  const restart = async () => (await Bench.open(engine, { tuning })).store;
  return { engine, bench, restart };
}

const smallBatches = { batchLimits: { keysMax: 20, bytesMax: 1_000_000 } };

t.test('a start takes the stored index, and adds the later changes (S76)', async (t) => {
  const { engine, bench, restart } = await flushedStore();
  await bench.apply(remove('1000', '1010'), put('1005', ''), put('9999', ''), put('0001', 'x'));
  const { counter, ranges } = await restart();
  t.same([counter.total, counter.isBuilt], [KEYS - 8, true]);
  engine.entries = 0;
  t.equal((await ranges.count({ start: utf8('0100'), end: utf8('2900') })).count, 2791);
  t.ok(engine.entries <= 1024);
});

t.test('an unfinished large delete costs only the counts of its blocks (S76)', async (t) => {
  const { engine, bench, restart } = await flushedStore(tuningWith(smallBatches));
  const success = [{ ...remove('1000', '2000'), withPrevious: false }, put('2500x', '')];
  await bench.apply(put('0000x', ''), { kind: 'txn', txn: { compare: [], success, failure: [] } });
  await bench.store.sweeper.step();
  await bench.apply(put('1500', ''), put('9999', ''));
  const { counter } = await restart();
  engine.entries = 0;
  while (counter.isDue) await counter.readSlice();
  t.equal(counter.total, KEYS - 1000 + 4);
  t.ok(engine.entries <= 1024);
});

t.test('a compaction keeps the stored index usable (S76)', async (t) => {
  const { bench, restart } = await flushedStore();
  await bench.apply(remove('1000'), put('a', ''), put('b', ''));
  await bench.apply({ kind: 'compact', revision: bench.store.revision() });
  while (await bench.store.compactSlice());
  t.equal((await restart()).counter.total, KEYS + 1);
});

t.test('a stored index that the log does not continue is not used (S76)', async (t) => {
  for (const lost of [0, 1, 2]) {
    const { engine, bench, restart } = await flushedStore();
    const stored = engine.getSync(META_KEYS.counts);
    const main = bench.store.revision() + 1;
    await bench.apply(remove('1000', '1002'), put('a', ''));
    await bench.store.flush();
    await bench.apply(put('b', ''));
    await bench.store.flush();
    // An older release leaves the record as it is, and compacts.
    engine.corrupt(META_KEYS.counts, stored);
    t.equal((await restart()).counter.total, KEYS);
    engine.corrupt(revisionLogKey(main + (lost >> 1), lost & 1), undefined);
    const { counter, ranges } = await restart();
    t.same([counter.total, (await ranges.count(ALL)).count], [undefined, KEYS]);
  }
});

t.test('a damaged or long outdated index only costs a count (S76)', async (t) => {
  const countBlocks = { ...DEFAULT_TUNING.countBlocks, replayedMax: 2 };
  const { engine, bench, restart } = await flushedStore(tuningWith({ countBlocks }));
  await bench.apply(remove('1000', '1003'));
  t.equal((await restart()).counter.total, undefined);
  engine.corrupt(META_KEYS.counts, utf8('rot'));
  const { counter } = await restart();
  while (counter.isDue) await counter.readSlice();
  t.equal((await restart()).counter.total, KEYS - 3, 'which is stored without a flush');
});

t.test('the stored index stays within its size (S76)', async (t) => {
  const countBlocks = { ...DEFAULT_TUNING.countBlocks, storedBytes: 32 };
  const { engine, restart } = await flushedStore(tuningWith({ countBlocks }));
  t.ok(engine.getSync(META_KEYS.counts)!.length <= 48);
  const { counter } = await restart();
  t.same([counter.total, counter.isDue], [KEYS, true], 'its large blocks are to be split');
});

t.test('a received state is counted as it arrives (S76)', async (t) => {
  const source = (await flushedStore()).bench.store.export();
  const engine = new ReadCounter();
  const sink = new StateImport({
    engine,
    clusterId: CLUSTER,
    header: (await source.meta()).header,
  });
  for (let piece; (piece = await source.next(65_536));) await sink.write(piece);
  await sink.finish();
  const { counter } = (await Bench.open(engine)).store;
  t.same([counter.total, counter.isDue], [KEYS, false]);
});

t.test('without an index, the range of a delete is counted between applies (S76)', async (t) => {
  const { engine } = await flushedStore();
  engine.corrupt(META_KEYS.counts, undefined);
  const bench = await Bench.open(engine);
  const deletion = { ...remove('0100', '2900'), withPrevious: false };
  const txn = { compare: [], success: [deletion], failure: [] };
  engine.entries = 0;
  const prepared = prepareTxn(txn, { current: bench.store }, {});
  await bench.apply(put('a', ''));
  t.ok(engine.entries < 2800, 'a put passes');
  await prepared;
  t.equal(engine.entries, 2800, 'no other key is read');
  t.match(await bench.one(deletion), { deleted: 2800 });
  t.ok(engine.entries < 2800 + 1024, 'the apply only tries whether the range is small');
});
