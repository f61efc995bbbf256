/** Ranges that exceed one store page, under concurrent writes, compactions and reads. */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { FREE_CHUNKS_MAX, takeChunk } from '../../../base/encoding/chunk-pool';
import { crc32 } from '../../../base/encoding/crc32';
import { NO_ID } from '../../../base/encoding/hex-id';
import { RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../engine';
import type { KeyValue } from '../../kv';
import { openLocalStore } from '../../replica';
import { ALL_KEYS, loneShare, withEtcd } from '../../test-support/etcd-member';
import { UserStore } from '../../wire';
import { ClientMemory } from '../../client-memory';
import { ReadSlots } from './read-slots';
import { KV } from '../proto';
import { toRangeOperation } from './kv-requests';
import { readRange } from './range-reading';

const READ_ALL = toRangeOperation(KV.range.request.decode(KV.range.request.encode(ALL_KEYS)));

function summaryOf({ key, value }: Pick<KeyValue, 'key' | 'value'>): string {
  return `${fromUtf8(key)} ${value.length} ${crc32(value)}`;
}

/** A member with one key for each size, whose values all differ. */
async function withPairs(t: Test, sizes: readonly number[]) {
  const clock = new RealClock();
  const random = new SeededRandom('pairs');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const store = local.kv;
  const pairs = sizes.map((size, i) => ({
    key: utf8(`k${100 + i}`),
    value: Buffer.alloc(size, `${i},`),
  }));
  for (const pair of pairs) {
    const put = { kind: 'put', ...pair, leaseId: NO_ID, withPrevious: false } as const;
    await store.txn({ compare: [], success: [put], failure: [] });
  }
  const { caller, address } = await withEtcd(t, { store });
  const read = async (request = {}) => {
    const { kvs, more, count } = await caller.ask(KV.range, { ...ALL_KEYS, ...request });
    return { pairs: kvs.map(summaryOf), more, count };
  };
  return { store, caller, address, read, all: pairs.map(summaryOf) };
}

t.test('long ranges arrive intact while their memory is reused', async (t) => {
  // The first 21 pairs end with a part, and the whole range has pairs after its parts.
  const sizes = [...Array<number>(21).fill(200_000), 0, 70_000, 65_536, 90_000, 1, 30_000];
  const { read, all } = await withPairs(t, sizes);
  const count = all.length;
  for (let round = 0; round < 3; round++) {
    const limits = [count, 21, 2, 1];
    const found = await Promise.all(limits.map((limit) => read({ limit })));
    const expected = limits.map((n) => ({ pairs: all.slice(0, n), more: n < count, count }));
    t.same(found, expected, `round ${round}`);
    for (let i = 0; i < FREE_CHUNKS_MAX; i++) takeChunk().fill(0);
  }
  t.same((await read({ minModRevision: 20 })).pairs, all.slice(18));
});

t.test('a long range equals that of a transaction, which is not encoded early', async (t) => {
  const { caller, address, all } = await withPairs(t, [250_000, 0, 70_000, 150_000, 65_536, 9]);
  const requests: readonly object[] = [
    { keysOnly: true },
    { countOnly: true },
    { revision: 5, limit: 3 },
    { maxModRevision: 5, limit: 3 },
    { minCreateRevision: 4 },
    { sortOrder: 1, limit: 4 },
    { sortOrder: 2 },
    { key: utf8('k100'), rangeEnd: utf8(''), minModRevision: 1 },
  ];
  for (const options of requests) {
    const requestRange = { ...ALL_KEYS, ...options };
    const { responses } = await caller.ask(KV.txn, { success: [{ requestRange }] });
    const [found, expected] = [
      await caller.ask(KV.range, requestRange),
      responses[0]?.responseRange,
    ].map((each) => [each?.kvs.map(summaryOf), each?.more, each?.count]);
    t.same(found, expected, Object.keys(options).join());
  }
  const body = '{"key":"AA==","range_end":"AA=="}';
  const response = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
  const { kvs } = (await response.json()) as { kvs: { key: string; value?: string }[] };
  const pairs = kvs.map(({ key, value = '' }) =>
    summaryOf({ key: Buffer.from(key, 'base64'), value: Buffer.from(value, 'base64') }),
  );
  t.same(pairs, all, 'through the gateway');
});

t.test('the parts of a list that the store starts again are dropped', async (t) => {
  const { store, read, all } = await withPairs(t, [200_000, 200_000, 10]);
  const list = store.list.bind(store);
  for (const inParts of [true, false]) {
    store.list = async (range, options) => {
      await list(range, options);
      return list(range, inParts ? options : {});
    };
    t.same((await read()).pairs, all);
  }
});

t.test('a long read stops at the memory limit or when its caller leaves', async (t) => {
  const { store } = await withPairs(t, Array<number>(30).fill(200_000));
  const user = new UserStore(store, { identify: () => 'trusted' });
  for (const selection of [{}, { order: 'descending' }] as const) {
    const budget = new ClientMemory({ bytesMax: 1_000_000 });
    const memory = budget.open({ address: 'test', close: () => undefined });
    const slots = new ReadSlots();
    const call = new AbortController();
    const source = { store: user, catchUp: () => Promise.resolve(), memory, slots, call };
    await t.rejects(readRange(source, { ...READ_ALL, selection }, true), /too many requests/);
    memory.take = (bytes) => {
      memory.hold(bytes);
      call.abort(new Error('gone'));
    };
    await t.rejects(readRange(source, { ...READ_ALL, selection }, true), /gone/);
    t.equal(budget.bytes, 0);
  }
});

t.test('a long read is whole although its caller lost access for a moment', async (t) => {
  const { store, all } = await withPairs(t, Array<number>(30).fill(200_000));
  const auth = { ...store.auth(), isEnabled: true };
  store.auth = () => auth;
  let checks = 0;
  const identify = () => (++checks === 5 ? 'invalidAuthToken' : 'trusted');
  const source = {
    store: new UserStore(store, { identify }),
    catchUp: () => Promise.resolve(),
    memory: loneShare(),
    slots: new ReadSlots(),
    call: new AbortController(),
  };
  const { encoded } = await readRange(source, READ_ALL, true);
  t.same(encoded?.decode().map(summaryOf), all);
});

t.test('a long read frees its slot before it ends', async (t) => {
  const { store } = await withPairs(t, Array<number>(25).fill(200_000));
  const memory = loneShare();
  const slots = new ReadSlots();
  const call = new AbortController();
  for (let i = 0; i < 31; i++) void slots.inTurn(call, () => new Promise(() => undefined));
  const list = store.list.bind(store);
  store.list = (...asked) =>
    list(...asked).then((found) => slots.inTurn(call, () => Promise.resolve(found)));
  const user = new UserStore(store, { identify: () => 'trusted' });
  const source = { store: user, catchUp: () => Promise.resolve(), memory, slots, call };
  t.equal((await readRange(source, READ_ALL, true)).count, 25);
});

t.test('a read at the latest revision completes despite concurrent compactions', async (t) => {
  const clock = new RealClock();
  const random = new SeededRandom('compacted');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const store = local.kv;
  const list = store.list.bind(store);
  let compactions = 0;
  const { caller, address } = await withEtcd(t, { store });
  const put = (key: string): Promise<unknown> =>
    caller.ask(KV.put, { key: utf8(key), value: new Uint8Array(1024 * 1024) });
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await put(key);
  store.list = async (...asked) => {
    const page = await list(...asked);
    compactions += 1;
    await put('a');
    await store.compact(await store.currentRevision());
    return page;
  };
  for (const [sort_order, lists] of Object.entries({ ASCEND: 1, DESCEND: 2 })) {
    compactions = 0;
    const body = JSON.stringify({ key: 'AA==', range_end: 'AA==', sort_order });
    const answer = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
    const { kvs } = (await answer.json()) as { readonly kvs?: readonly unknown[] };
    t.match([answer.status, compactions, kvs?.length], [200, lists, 6], sort_order);
  }
});

t.test('reads that wait for a leader do not block serializable lists', async (t) => {
  const clock = new RealClock();
  const random = new SeededRandom('no leader');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  let elect = (): void => undefined;
  const leader = new Promise<void>((resolve) => (elect = resolve));
  const store = local.kv;
  const get = store.get.bind(store);
  const list = store.list.bind(store);
  store.get = (...asked) => leader.then(() => get(...asked));
  store.list = async (range, options) => {
    if (options?.serializable !== true) await leader;
    return list(range, options);
  };
  const { caller } = await withEtcd(t, { store });
  const linearizable = Array.from({ length: 40 }, () => caller.ask(KV.range, ALL_KEYS));
  t.match(await caller.ask(KV.range, { ...ALL_KEYS, serializable: true }), { count: 0 });
  elect();
  t.equal((await Promise.all(linearizable)).length, 40);
});

t.test('a queued read is skipped if its caller has left', async (t) => {
  const slots = new ReadSlots();
  let finish = (): void => undefined;
  const busy = new Promise<void>((resolve) => (finish = resolve));
  const others = Array.from({ length: 32 }, () => slots.inTurn(new AbortController(), () => busy));
  const caller = new AbortController();
  const read = slots.inTurn(caller, () => Promise.resolve('read'));
  caller.abort(new Error('gone'));
  finish();
  await t.rejects(read, { message: 'gone' });
  await Promise.all(others);
});
