/** Tests `KV.RangeStream` on a real port. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../kv';
import { ALL_KEYS, withEtcd } from '../../test-support/etcd-member';
import { KV, SORT_ORDERS, SORT_TARGETS, type Of } from '../proto';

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
