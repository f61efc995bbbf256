/**
 * Goal: counts read little once the count index is complete, and notice a lost key.
 * `cluster-test/storage` compares random counts with a model.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { CountIndex, currentKey } from '../../mvcc';
import { ALL, at, Bench, put, ReadCounter, remove } from '../test-support';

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
