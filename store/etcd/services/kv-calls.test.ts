/** Tests `KV.RangeStream` and comparisons on a real port. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../kv';
import { ALL_KEYS, withEtcd } from '../../test-support/etcd-member';
import { COMPARE_RESULTS, COMPARE_TARGETS, KV, SORT_ORDERS, SORT_TARGETS, type Of } from '../proto';

t.test('a streamed range accepts ascending key order, and no other order or filter', async (t) => {
  const { caller } = await withEtcd(t);
  for (const key of ['b', 'c', 'a']) await caller.ask(KV.put, { key: utf8(key) });
  const streamed = (options: Partial<Of<typeof KV.rangeStream.request>>): Promise<unknown[]> => {
    const stream = caller.open(KV.rangeStream);
    stream.end({ ...ALL_KEYS, ...options });
    return stream.toArray();
  };
  const sortOrder = SORT_ORDERS.ASCEND;
  const kvs = [{ key: Buffer.from('a') }, { key: Buffer.from('b') }];
  t.match(await streamed({ sortOrder, limit: 2 }), [
    { rangeResponse: { kvs, more: true, count: 3 } },
  ]);
  const unimplemented = { code: 12 };
  await t.rejects(streamed({ sortOrder: SORT_ORDERS.DESCEND }), unimplemented);
  await t.rejects(streamed({ sortOrder, sortTarget: SORT_TARGETS.MOD }), unimplemented);
  await t.rejects(streamed({ sortOrder, minModRevision: 3 as Revision }), unimplemented);
});

t.test(
  'an empty range is one message, since Kubernetes rejects an empty part before it',
  async (t) => {
    const { caller } = await withEtcd(t);
    const stream = caller.open(KV.rangeStream);
    stream.end(ALL_KEYS);
    const parts = await stream.toArray();
    t.equal(parts.length, 1);
    t.match(parts[0], { rangeResponse: { header: { revision: 1 }, more: false, count: 0 } });
  },
);

t.test('a comparison with zero or a negative number has its arithmetic result', async (t) => {
  const { caller } = await withEtcd(t);
  await caller.ask(KV.put, { key: utf8('present') });
  const { EQUAL, NOT_EQUAL, GREATER, LESS } = COMPARE_RESULTS;
  for (const [name, actual] of [
    ['absent', 0],
    ['present', 1],
  ] as const) {
    for (const version of [-1, 0, 1]) {
      const found = [];
      for (const result of [EQUAL, NOT_EQUAL, GREATER, LESS]) {
        const compare = [{ key: utf8(name), target: COMPARE_TARGETS.VERSION, result, version }];
        found.push((await caller.ask(KV.txn, { compare })).succeeded);
      }
      const expected = [actual === version, actual !== version, actual > version, actual < version];
      t.same(found, expected, `${name} against ${version}`);
    }
  }
});
