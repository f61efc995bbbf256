/** Aborting the client's requests, and the types of a transaction's results. */
import t, { type Test } from 'tap';
import type { KeyValue, OperationResult, Txn, TxnResult } from '../kv';
import { double, World } from '../test-support/wire-world';
import { hasDeleted } from './lock';
import { StoreClient } from './store-client';
import type { OperationInput, TxnInput } from './txn';

function withStore(name: string, run: (t: Test, store: StoreClient) => Promise<void>) {
  t.test(name, async (t) => {
    const world = new World(name);
    await world.serve('a', (await world.store()).kv);
    const store = new StoreClient(world.client(['a']), world.simulator.process('user').clock);
    await world.run(run(t, store));
  });
}

const reason = new Error('no longer wanted');

withStore('an aborted signal rejects every request, and nothing is sent', async (t, store) => {
  const leadership = await store.election('election').campaign('old');
  const { leaseId } = leadership;
  const { revision } = await store.put('key', 'old', { leaseId });
  const options = { signal: AbortSignal.abort(reason) };
  const requests = [
    store.get('key', options),
    store.list({ prefix: 'k' }, options),
    store.count({ prefix: 'k' }, options),
    store.put('key', 'new', options),
    store.delete('key', options),
    store.optimisticPut('key', 'new', revision, options),
    store.optimisticDelete('key', revision, options),
    store.txn({ success: [{ kind: 'deleteRange', key: 'key' }] }, options),
    store.txn({ success: [{ kind: 'range', key: 'key' }] }, options),
    store.lease(60, options),
    store.lock('lock', options),
    store.grantLease(60, options),
    store.keepAliveLease(leaseId, options),
    store.revokeLease(leaseId, options),
    store.leaseTimeToLive(leaseId, options),
    store.leaseList(options),
    store.compact(revision, options),
    store.currentRevision(options),
    store.status(options),
    store.memberList(options),
    store.memberAdd({ memberId: leaseId, name: 'b', address: 'b:1' }, options),
    store.memberPromote(leaseId, options),
    store.memberMove(leaseId, 'b:1', options),
    store.memberRemove(leaseId, options),
    store.transferLeadership(undefined, options),
    store.endpointStatus(undefined, options),
    store.memberListAt('a', undefined, options),
    store.election('election').leader(options),
    leadership.proclaim('new', options),
  ];
  for (const [i, outcome] of (await Promise.allSettled(requests)).entries()) {
    t.equal(outcome.status === 'rejected' && outcome.reason, reason, `request ${i}`);
  }
  t.equal(await store.currentRevision(), revision);
  t.same((await store.leaseList()).leaseIds, [leaseId]);
});

withStore('an aborted write is dropped if it waits, and unknown once sent', async (t, store) => {
  const put = (key: string): Promise<unknown> => {
    const controller = new AbortController();
    const written = store.put(key, '', { signal: controller.signal });
    controller.abort(reason);
    return written.catch((error: unknown) => error);
  };
  t.equal(await put('before the connection'), reason);
  await store.put('connected', '');
  t.match(await put('sent'), { code: 'STORE_TIMEOUT', outcome: 'unknown', cause: reason });
  const controller = new AbortController();
  const removal = store.memberRemove('0000000000000001', { signal: controller.signal });
  controller.abort(reason);
  await t.rejects(removal, { code: 'STORE_TIMEOUT', outcome: 'unknown' });
  await store.put('later', '');
  t.equal((await store.get('before the connection')).keyValue, undefined);
});

t.test('the quota exemption of an optimistic put reaches the replica', async (t) => {
  const world = new World('exemption');
  const { kv } = await world.store();
  const exemptions: unknown[] = [];
  const optimisticPut: typeof kv.optimisticPut = (key, value, expected, options) => {
    exemptions.push(options?.quotaExemption);
    return kv.optimisticPut(key, value, expected, options);
  };
  await world.serve('a', double(kv, { optimisticPut }));
  const store = new StoreClient(world.client(['a']), world.simulator.process('user').clock);
  await world.run(store.optimisticPut('key', '', 0, { quotaExemption: 'deletion' }));
  t.strictSame(exemptions, ['deletion']);
});

withStore('the results of a transaction are typed by its operations', async (t, store) => {
  const plain = await store.txn({
    success: [
      { kind: 'put', key: 'a', value: '1' },
      { kind: 'range', prefix: 'a' },
    ],
  });
  const [put, read] = plain.results;
  t.equal(put.previous satisfies KeyValue<Buffer> | undefined, undefined);
  t.equal(read.keyValues[0]?.value.toString(), '1');
  // @ts-expect-error: a put has no count
  t.equal(put.count, undefined);

  for (const value of ['2', '1']) {
    const { succeeded, results } = await store.txn({
      compare: [{ key: 'a', value }],
      success: [{ kind: 'deleteRange', key: 'a' }],
      failure: [{ kind: 'range', key: 'a' }],
    });
    t.equal(succeeded ? results[0].deleted : results[0].count, 1);
    // @ts-expect-error: the branch is not known here
    t.equal(results[0].deleted, succeeded ? 1 : undefined);
  }
  // @ts-expect-error: a misspelled field
  await t.rejects(store.txn({ success: [{ kind: 'deleteRange', key: 'a', withPrevios: true }] }));
  // @ts-expect-error: a misspelled branch
  await t.rejects(store.txn({ sucess: [] }));
});

withStore('code for untyped results still compiles', async (t, store) => {
  const operations: OperationInput[] = [{ kind: 'range', key: 'a' }];
  const inputs: [TxnInput, Txn] = [
    { success: operations },
    { compare: [], success: [], failure: [] },
  ];
  const fake: Pick<StoreClient, 'txn'> = {
    txn: (txn: TxnInput): Promise<TxnResult<Buffer>> => store.txn(txn),
  };
  let result = await fake.txn(inputs[0]);
  t.equal(result.results[0]?.kind, 'range');
  result = await store.txn(inputs[1]);
  t.same(result.results, []);

  const keys = ['a', 'b'];
  await store.txn({ success: keys.map((key) => ({ kind: 'deleteRange', key })) });
  await store.txn({
    compare: keys.map((key) => ({ key, operator: 'less', version: 1 })),
    success: [...keys.map((key) => ({ kind: 'range' as const, key }))],
    failure: keys.length > 0 ? keys.map((key) => ({ kind: 'range', key })) : [],
  });

  const literal = await store.txn({
    compare: [{ key: 'a', version: 0 }],
    success: [{ kind: 'put', key: 'a', value: '' }, ...operations],
  });
  const all: readonly OperationResult<Buffer>[] = (literal satisfies TxnResult<Buffer>).results;
  t.equal(all.length, 2);
  t.equal(literal.results[5], undefined);
  t.equal(literal.results.filter(({ kind }) => kind === 'deleteRange').length, 0);
  const [first] = literal.results;
  t.equal(first.kind === 'range' ? first.count : 'other', 'other');
});

withStore('a variable takes the results of different transactions', async (t, store) => {
  let result = await store.txn({ success: [{ kind: 'put', key: 'a', value: '' }] });
  t.equal(result.results[0].previous, undefined);
  result = await store.txn({ success: [{ kind: 'range', key: 'a' }] });
  t.equal(result.results[0].kind === 'range' && result.results[0].count, 1);
  result = await store.txn({ compare: [{ key: 'a', version: 0 }] });
  t.equal(result.succeeded, false);

  const [counted] = await Promise.all([store.txn({ success: [{ kind: 'range', key: 'a' }] })]);
  t.equal(counted.results[0].count, 1);
});

t.test("a delete that finds a lock's key gone does not count as the holder's own", (t) => {
  const key = Buffer.from('job/1');
  const txn = { compare: [], success: [{ kind: 'deleteRange', range: { key } }], failure: [] };
  const ended = (deleted: number): boolean => {
    const result = { succeeded: true, results: [{ kind: 'deleteRange', deleted }] };
    return hasDeleted(txn as never, result as never, key);
  };
  t.strictSame([ended(0), ended(1)], [false, true]);
  t.end();
});

withStore('a transaction is counted before its items are converted', async (t, store) => {
  let looks = 0;
  const item = {
    kind: 'range',
    get key() {
      looks += 1;
      return 'a';
    },
  } as const;
  const many = <T>(count: number, each: T): T[] => Array<T>(count).fill(each);
  const nested = (count: number, txn: TxnInput): TxnInput => ({
    failure: many(count, { kind: 'txn', txn }),
  });
  const cyclic = { success: [] as OperationInput[] };
  cyclic.success.push({ kind: 'txn', txn: cyclic });
  const cases: readonly (readonly [TxnInput, RegExp])[] = [
    [{ success: many(1_000_000, item) }, /more than 10000 operations.*got 1000000/],
    [{ compare: many(1_000_000, { key: 'a', version: 0 }) }, /more than 10000 operations/],
    [nested(10_000, nested(10_000, { success: [item] })), /20000 operations in all its branches/],
    [nested(100, { compare: many(10_000, { key: 'a', version: 0 }) }), /262144 compares in all/],
    [cyclic, /128 levels of nesting/],
  ];
  for (const [txn, message] of cases) {
    await t.rejects(store.txn(txn), { code: 'STORE_TOO_MANY_OPERATIONS', message });
  }
  t.equal(looks, 0);
});
