/** Tests `KV.RangeStream` and transactions on a real port. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { MessageBuffer } from '../../../base/protobuf';
import type { Revision } from '../../kv';
import { COMPARES_IN_ALL_MAX, REQUEST_ITEMS_MAX } from '../../limits';
import { readClientFrame, writeClientMessage } from '../../wire/codec/client-codec';
import { ALL_KEYS, withEtcd } from '../../test-support/etcd-member';
import { COMPARE_RESULTS, COMPARE_TARGETS, KV, SORT_ORDERS, SORT_TARGETS, toJson } from '../proto';
import type { Given, Of, RequestOp } from '../proto';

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

t.test('an inner header has the revision that its operation saw or made', async (t) => {
  const { caller } = await withEtcd(t);
  const key = utf8('a');
  const read = { requestRange: { key } };
  const nested = { requestTxn: { success: [read, { requestPut: { key } }] } };
  const deleteAbsent = (name: string) => ({ requestDeleteRange: { key: utf8(name) } });
  const revisionsOf = async (...success: Given<RequestOp>[]): Promise<number[]> => {
    const json = JSON.stringify(toJson(KV.txn.response, await caller.ask(KV.txn, { success })));
    return [...json.matchAll(/"revision":"(\d+)"/g)].map(([, revision]) => Number(revision));
  };
  const around = [read, deleteAbsent('b'), nested, read, deleteAbsent('c')];
  t.strictSame(await revisionsOf(...around), [2, 1, 1, 1, 2, 2, 2]);
  t.strictSame(await revisionsOf(read, deleteAbsent('b')), [2, 2, 2]);
  t.strictSame(await revisionsOf(read, { requestDeleteRange: { key } }, read), [3, 2, 3, 3]);
});

t.test('a negative minimum revision makes a sort consider all pairs, as in etcd', async (t) => {
  const { caller } = await withEtcd(t);
  for (const key of ['c', 'b', 'a']) await caller.ask(KV.put, { key: utf8(key) });
  const firstWith = async (bounds: object): Promise<string> => {
    const request = { ...ALL_KEYS, sortTarget: SORT_TARGETS.MOD, limit: 1, ...bounds };
    return String((await caller.ask(KV.range, request)).kvs[0]?.key);
  };
  t.equal(await firstWith({}), 'b');
  t.equal(await firstWith({ minModRevision: -1 }), 'c');
  t.equal(await firstWith({ minCreateRevision: -1 }), 'c');
});

t.test(
  "a transaction over the member's limit is refused before its keys are compared",
  async (t) => {
    const { caller } = await withEtcd(t);
    const puts = Array.from({ length: 64 }, () => ({ requestPut: { key: utf8('twice') } }));
    const nested = (length: number) =>
      caller.ask(KV.txn, {
        success: Array.from({ length }, () => ({ requestTxn: { success: puts } })),
      });
    await t.rejects(nested(15), /duplicate key/);
    await t.rejects(nested(16), /too many operations/);
  },
);

t.test("etcd's fullest transaction is applied, and read back in one", async (t) => {
  const { caller } = await withEtcd(t);
  const keys = Array.from({ length: 128 }, (_, index) => utf8(`key/${index}`));
  const value = new Uint8Array(11_000);
  const failure = keys.map((key) => ({ requestRange: { key } }));
  const txn = {
    compare: keys.map((key) => ({ key })),
    success: keys.map((key) => ({ requestPut: { key, value } })),
    failure,
  };
  t.has(await caller.ask(KV.txn, txn), { succeeded: true, responses: { length: 128 } });
  const { responses } = await caller.ask(KV.txn, txn);
  const lengths = responses.map((each) => each.responseRange?.kvs[0]?.value.length);
  t.strictSame(lengths, Array<number>(128).fill(value.length));
});

t.test('a transaction with the most compares, each with three values, is decoded', (t) => {
  const key = utf8('k');
  const compare = Array<object>(COMPARES_IN_ALL_MAX).fill({ key, rangeEnd: key, value: key });
  const bytes = KV.txn.request.encode({ compare });
  const decoded = KV.txn.request.decode(bytes, { itemsMax: REQUEST_ITEMS_MAX });
  t.equal(decoded.compare.length, COMPARES_IN_ALL_MAX);
  t.end();
});

t.test('decoding stops at more items than any transaction has, in each protocol', async (t) => {
  const { caller, address } = await withEtcd(t);
  const compare = Array<object>(REQUEST_ITEMS_MAX + 1).fill({});
  const details = 'etcdserver: too many operations in txn request';
  // Each input ends in a fault that only a decoder which goes on would find.
  const bytes = Buffer.concat([KV.txn.request.encode({ compare }), Buffer.of(0xff)]);
  const request = Object.assign(Object.create(KV.txn.request) as typeof KV.txn.request, {
    encode: () => bytes,
  });
  await t.rejects(caller.ask({ ...KV.txn, request }, {}), { code: 3, details });
  const body = JSON.stringify({ compare, success: 1 });
  const response = await fetch(`http://${address}/v3/kv/txn`, { method: 'POST', body });
  t.match(await response.json(), { message: details });
  const keys = Array<Uint8Array>(compare.length).fill(utf8('k'));
  const frame = new MessageBuffer();
  writeClientMessage(frame, 1, { kind: 'takeTurn', key: utf8('k'), otherKeys: keys });
  t.throws(() => readClientFrame(frame.take()), /too many items/);
});
