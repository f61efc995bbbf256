/** Reads in reverse and after a key. */
import t, { type Test } from 'tap';
import { MemoryEngine } from '../engine';
import type { KeyValue } from '../kv';
import { World } from '../test-support/wire-world';
import { StoreClient } from './store-client';

function withStore(name: string, run: (t: Test, store: StoreClient) => Promise<void>) {
  t.test(name, async (t) => {
    const world = new World(name);
    await world.serve('a', (await world.store()).kv);
    const store = new StoreClient(world.client(['a']), world.simulator.process('user').clock);
    await world.run(run(t, store));
  });
}

const keysOf = (pairs: readonly KeyValue<Buffer>[]) => pairs.map(({ key }) => String(key));

async function collect(pairs: AsyncIterable<KeyValue<Buffer>>) {
  const all = [];
  for await (const pair of pairs) all.push(pair);
  return keysOf(all);
}

withStore('list, iterate and a transaction agree with a sorted array', async (t, store) => {
  const keys = ['a', 'b', 'b\0', 'b1', 'b2', 'c'];
  for (const key of keys) await store.put(key, '');
  const ranges = [
    [{ prefix: '' }, keys],
    [{ prefix: 'b' }, keys.slice(1, 5)],
    [{ start: 'b1' }, keys.slice(3)],
    [{ key: 'b' }, ['b']],
  ] as const;
  for (const [range, inRange] of ranges) {
    for (const after of [undefined, '', 'b0', 'z', ...keys]) {
      for (const reverse of [false, true]) {
        const wanted = (reverse ? inRange.toReversed() : inRange).filter(
          (key) => after === undefined || (reverse ? key < after : key > after),
        );
        const order = { reverse, after };
        const page = await store.list(range, { ...order, limit: 2, withCount: true });
        const { results } = await store.txn({ success: [{ kind: 'range', range, ...order }] });
        const iterated = await collect(store.iterate(range, { ...order, pageSize: 2 }));
        t.strictSame(
          [keysOf(page.keyValues), page.more, page.count, keysOf(results[0].keyValues), iterated],
          [wanted.slice(0, 2), wanted.length > 2, wanted.length, wanted, wanted],
          JSON.stringify({ range, order }),
        );
      }
    }
  }
});

withStore('pages in reverse are of one revision, also if cut by size', async (t, store) => {
  const keys = ['1', '2', '3', '4', '5', '6'];
  for (const key of keys) await store.put(key, Buffer.alloc(1_500_000));
  const seen = [];
  for await (const { key } of store.iterate({ prefix: '' }, { reverse: true })) {
    seen.push(String(key));
    key.fill(0);
    await store.delete('1');
    await store.put('0', '');
  }
  t.strictSame(seen, keys.toReversed());
});

withStore('the last key is found without a scan of its range', async (t, store) => {
  await Promise.all(Array.from({ length: 300 }, (_, i) => store.put(`k${1000 + i}`, '')));
  // eslint-disable-next-line @typescript-eslint/unbound-method -- `capture` passes `this` on
  const gets = t.capture(MemoryEngine.prototype, 'getSync', MemoryEngine.prototype.getSync);
  const last = await store.list({ prefix: 'k' }, { reverse: true, limit: 1 });
  t.strictSame([keysOf(last.keyValues), last.more], [['k1299'], true]);
  t.equal(gets.args().length, 2, 'the last key, and one that shows that there are more');
});

withStore('the order combines with a selection, or is rejected', async (t, store) => {
  for (const key of ['b', 'c', 'a']) await store.put(key, '');
  const list = async (options: object, range: object = { prefix: '' }) =>
    keysOf((await store.list(range as never, options)).keyValues);
  const byAge = { selection: { sortBy: 'modRevision' } };
  t.strictSame(await list({ ...byAge, reverse: true, limit: 1 }), ['a']);
  t.strictSame(await list({ selection: { order: 'descending' }, after: 'c' }), ['b', 'a']);
  await t.rejects(list({ ...byAge, after: 'a' }), /"after" needs the order by key/);
  await t.rejects(list({ selection: { order: 'ascending' }, reverse: true }), /contradicts/);
  await t.rejects(list({ after: 1 }), /"after" must be/);
  await t.rejects(list({}, { prefix: '', reverse: true }), /unknown option "reverse"/);
  await t.rejects(list({}, { prefix: '', after: 'a' }), /unknown option "after"/);
});
