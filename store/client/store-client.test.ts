/** Keys, ranges, transactions and argument checks of the store client, on a simulated network. */
import { runInNewContext } from 'node:vm';
import t, { type Test } from 'tap';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue, Revision } from '../kv';
import { World } from '../test-support/wire-world';
import { StoreClient } from './store-client';

/** A test with a client of an empty store. */
function withStore(name: string, run: (t: Test, store: StoreClient) => Promise<void>) {
  t.test(name, async (t) => {
    const world = new World(name);
    await world.serve('a', (await world.store()).kv);
    const store = new StoreClient(world.client(['a']), world.simulator.process('user').clock);
    await world.run(run(t, store));
  });
}

const shown = (pairs: readonly (KeyValue<Buffer> | undefined)[]) =>
  pairs.map((pair) => `${String(pair?.key)}=${String(pair?.value)}`);

async function fill(store: StoreClient, ...keys: string[]) {
  for (const key of keys) await store.put(key, key.toUpperCase());
}

withStore('strings are UTF-8, and bytes come back as Buffers', async (t, store) => {
  await store.optimisticPut('/app/flag', 'true', 0);
  const { keyValue } = await store.get(Buffer.from('/app/flag'));
  t.strictSame(keyValue?.value, Buffer.from('true'));
  t.equal(keyValue?.leaseId, NO_ID);

  t.same(await store.put('/größe/🔑', 'hello wörld'), { revision: 3, previous: undefined });
  const replaced = await store.put('/größe/🔑', Uint8Array.of(0xff, 0), { withPrevious: true });
  t.same(shown([replaced.previous]), ['/größe/🔑=hello wörld']);
  const { keyValues } = await store.list({ prefix: new TextEncoder().encode('/größe/') });
  t.strictSame(keyValues[0]?.value, Buffer.of(0xff, 0));

  const lost = await store.optimisticPut('/app/flag', 'false', 0);
  t.same(shown([lost.succeeded ? undefined : lost.keyValue]), ['/app/flag=true']);
  const deleted = await store.optimisticDelete('/app/flag', 2);
  t.same(shown([deleted.succeeded ? deleted.previous : undefined]), ['/app/flag=true']);

  const { leaseId } = await store.grantLease(60);
  await store.put('leased', runInNewContext('Uint8Array.of(49)') as Uint8Array, { leaseId });
  const { keys } = await store.leaseTimeToLive(leaseId, { withKeys: true });
  t.strictSame(keys, [Buffer.from('leased')]);
});

withStore('a write returns the previous value only on request', async (t, store) => {
  await fill(store, 'a', 'b');
  t.equal((await store.put('a', 'new')).previous, undefined);
  const { results } = await store.txn({
    success: [
      { kind: 'put', key: 'a', ignoreValue: true },
      { kind: 'deleteRange', key: 'b' },
    ],
  });
  t.strictSame(results, [
    { kind: 'put', previous: undefined },
    { kind: 'deleteRange', deleted: 1, previous: [] },
  ]);
});

withStore('list, count and delete take a key, a prefix or a range', async (t, store) => {
  await fill(store, '/a', '/a/1', '/a/2', '/a0', '/b');
  t.same(shown((await store.list({ prefix: '/a/' })).keyValues), ['/a/1=/A/1', '/a/2=/A/2']);
  t.same(shown((await store.list({ key: '/a' })).keyValues), ['/a=/A']);
  t.equal((await store.count({ start: '/a/2', end: '/b' })).count, 2);
  t.equal((await store.count({ start: '/a/2' })).count, 3);
  t.equal((await store.count({ prefix: '' })).count, 5);

  t.same(await store.delete('/a'), { revision: 7, deleted: 1, previous: [] });
  const { deleted, previous } = await store.delete({ prefix: '/a/' }, { withPrevious: true });
  t.same([deleted, shown(previous)], [2, ['/a/1=/A/1', '/a/2=/A/2']]);
  t.equal((await store.delete({ key: '/none' })).deleted, 0);
  t.equal((await store.delete({ start: '' })).deleted, 2);
});

withStore('a watch may change its bytes, and no other watch sees that', async (t, store) => {
  await store.put('w', 'old');
  const watches = [store.watch('w'), store.watch('w'), store.watch({ prefix: '' })];
  await Promise.all(watches.map((watch) => watch.requestProgress()));
  await store.put('w', 'new');
  for (const watch of watches) {
    for await (const { keyValue, previous } of watch.events()) {
      const parts = [keyValue.key, keyValue.value, previous!.value];
      t.strictSame(parts.map(String), ['w', 'new', 'old']);
      for (const bytes of parts) bytes.fill(0);
      break;
    }
  }
});

withStore('a watch takes a key or a prefix, and yields batches or events', async (t, store) => {
  const byKey = store.watch('/a/1');
  const byPrefix = store.watch({ prefix: '/a/' });
  await fill(store, '/a/10', '/b', '/a/1');
  await store.delete({ prefix: '/a/' });

  for await (const batch of byKey) {
    t.same(batch.kind === 'events' && shown([batch.events[0]?.keyValue]), ['/a/1=/A/1']);
    break;
  }
  await t.rejects(byKey.requestProgress(), /the watch is closed/);

  const seen = [];
  for await (const { kind, keyValue, previous } of byPrefix.events()) {
    seen.push(`${kind} ${String(keyValue.key)} ${String(previous?.value)}`);
    if (seen.length === 4) await byPrefix[Symbol.asyncDispose]();
  }
  t.same(seen, [
    'put /a/10 undefined',
    'put /a/1 undefined',
    'delete /a/1 /A/1',
    'delete /a/10 /A/10',
  ]);
});

withStore('iterate reads all pages at one revision', async (t, store) => {
  await fill(store, 'k1', 'k2', 'k3', 'k4', 'k5', 'l');
  const seen = [];
  for await (const keyValue of store.iterate({ prefix: 'k' }, { pageSize: 2 })) {
    seen.push(...shown([keyValue]));
    keyValue.key.fill(0);
    await store.delete('k4');
    await store.put('k5', 'changed');
    await store.put('k6', 'new');
  }
  t.same(seen, ['k1=K1', 'k2=K2', 'k3=K3', 'k4=K4', 'k5=K5']);

  const old = [];
  const options = { revision: 4 as Revision, pageSize: 1, keysOnly: true };
  for await (const keyValue of store.iterate({ prefix: 'k' }, options)) old.push(keyValue);
  t.same(shown(old), ['k1=', 'k2=', 'k3=']);

  const pages = store.iterate({ prefix: 'k' }, { pageSize: 1 })[Symbol.asyncIterator]();
  await pages.next();
  await store.compact((await store.put('l', '')).revision);
  await t.rejects(pages.next(), { code: 'STORE_COMPACTED' });
});

withStore('a transaction needs no filler fields', async (t, store) => {
  await fill(store, 'a', 'p/1', 'p/2');
  const { succeeded, results } = await store.txn({
    compare: [
      { key: 'a', value: 'A' },
      { key: 'a', modRevision: 2 },
      { key: 'none', createRevision: 0 },
      { key: 'a', leaseId: NO_ID },
      { prefix: 'p/', operator: 'greater', version: 0 },
    ],
    success: [
      { kind: 'put', key: 'b', value: 'ü' },
      { kind: 'put', key: 'a', ignoreValue: true, withPrevious: true },
      { kind: 'deleteRange', prefix: 'p/' },
      { kind: 'txn', txn: { success: [{ kind: 'range', range: { start: 'a', end: 'z' } }] } },
    ],
  });
  t.ok(succeeded);
  t.same(results[2], { kind: 'deleteRange', deleted: 2, previous: [] });
  t.same(shown([results[1].kind === 'put' ? results[1].previous : undefined]), ['a=A']);
  const read = results[3].kind === 'txn' ? results[3].result.results[0] : undefined;
  t.same(read?.kind === 'range' && shown(read.keyValues), ['a=A', 'b=ü']);

  for (const field of [{ value: 'B' }, { version: 1 }, { modRevision: 2 }, { createRevision: 0 }]) {
    const result = await store.txn({
      compare: [{ key: 'a', ...field }],
      failure: [{ kind: 'range', key: 'a', countOnly: true }],
    });
    t.match(result, { succeeded: false, results: [{ count: 1 }] }, JSON.stringify(field));
  }
});

withStore(
  'an undefined revision expects no key, and an undefined option is absent',
  async (t, store) => {
    const absent = (await store.get('a')).keyValue;
    t.ok((await store.optimisticPut('a', '1', absent?.modRevision)).succeeded);
    t.notOk((await store.optimisticPut('a', '2', absent?.modRevision)).succeeded);
    const page = await store.list({ start: 'a', end: undefined }, { after: undefined });
    t.same(shown(page.keyValues), ['a=1']);
  },
);

withStore('a wrong argument is a TypeError, and writes nothing', async (t, store) => {
  await fill(store, 'a');
  const { keyValue } = await store.get('a');
  const query = { prefix: 'a', limit: 1 };
  const put = { kind: 'put', key: 'k', value: 'v' };
  const remove = (fields: object) => ({ success: [{ kind: 'deleteRange', ...fields }] });
  const cases: [keyof StoreClient, unknown[], RegExp][] = [
    ['put', ['k', 1], /^put: "value" must be .* but is 1$/],
    ['put', ['k'], /"value" .* but is undefined/],
    ['put', ['k', { a: 1 }], /"value"/],
    ['put', ['k', [1]], /"value"/],
    ['put', ['k', new Uint16Array(1)], /"value"/],
    ['put', ['k\ud800', 'v'], /"key" must be a well-formed string/],
    ['put', ['k', 'v', { ttl: 5 }], /unknown option "ttl". Available: leaseId, withPrevious/],
    ['put', ['k', 'v', { leaseId: 5 }], /"leaseId"/],
    ['put', ['k', 'v', Promise.resolve({})], /expected an object of options/],
    ['get', [null], /^get: "key"/],
    ['get', [{ prefix: 'a' }], /use list/],
    ['get', ['a', { revision: '2' }], /"revision" must be an integer/],
    ['get', ['a', { signal: new AbortController() }], /"signal" must be an AbortSignal/],
    ['list', ['a'], /the range must be \{ key \}, \{ prefix \}/],
    ['list', [{ prefx: 'a' }], /unknown option "prefx"/],
    ['list', [{ prefix: undefined }], /the range must be/],
    ['list', [{ prefix: 'a', end: 'b' }], /the range must be/],
    ['list', [{ prefix: 'a', limit: 1 }], /unknown option "limit"/],
    ['list', [{ prefix: 'a' }, { keysOnly: 'false' }], /"keysOnly" must be true or false/],
    ['list', [{ prefix: 'a' }, { selection: { sortBy: 'name' } }], /selection: "sortBy"/],
    ['list', [], /the range must be/],
    ['list', [{}], /the range must be/],
    ['list', [{ end: 'b' }], /the range must be/],
    ['list', [{ start: 'a', end: null }], /"end" must be/],
    ['list', [{ start: [98] }], /"start" must be/],
    ['list', [query, query], /unknown option "prefix"/],
    ['list', [{ prefix: 'a' }, null], /expected an object of options/],
    ['list', [{ prefix: 'a' }, new AbortController()], /expected an object of options/],
    ['list', [{ prefix: 'a' }, { keysOnly: 1 }], /"keysOnly" must be true or false/],
    ['get', ['a', 0, ['a']], /expected an object of options/],
    ['count', [{ prefix: 'a' }, { limit: 1 }], /unknown option "limit"/],
    ['delete', [keyValue], /unknown option "value"/],
    ['delete', [{ prefix: Buffer.alloc(0) }], /"prefix" is empty/],
    ['txn', [remove({ range: { prefix: '' } })], /"prefix" is empty/],
    ['txn', [{ compare: [{ key: 'a', target: 'version', modRevision: 1 }] }], /exactly one/],
    ['count', [{ prefix: 1 }], /"prefix"/],
    ['list', [{ prefix: null }], /"prefix" must be/],
    ['list', [{ prefix: 'a', start: 'a1' }], /the range must be/],
    ['list', [{ start: 'a', edn: 'b' }], /unknown option "edn"/],
    ['list', [{ start: 'a', last: Buffer.from('b') }], /unknown option "last"/],
    ['list', [{ strat: 'a', end: 'b' }], /unknown option "strat"/],
    ['list', [{ prefix: 'a' }, 10], /expected an object of options/],
    ['list', [{ prefix: 'a' }, { sortBy: 'value' }], /unknown option "sortBy"/],
    ['get', ['a', { revison: 2 }], /unknown option "revison"/],
    ['get', ['a', { prefix: true }], /unknown option "prefix"/],
    [
      'count',
      [{ prefix: 'a' }, { selection: { minModRevision: 9 } }],
      /unknown option "selection"/,
    ],
    ['watch', [{ prefix: 'a', startRevision: 1 }], /unknown option "startRevision"/],
    ['list', [{ prefix: 'a', start: 'a1', end: undefined }], /the range must be/],
    ['list', [{ start: 'a' }, { end: 'b' }], /unknown option "end"/],
    ['iterate', [{ prefix: 'a' }, { start: 'a1' }], /unknown option "start"/],
    ['watch', [{ key: 'a' }, { prefix: 'a' }], /unknown option "prefix"/],
    ['list', [{ prefix: 'a', minModRevision: 9 }], /unknown option "minModRevision"/],
    ['iterate', [{ prefix: 'a' }, { minModRevision: 9 }], /unknown option "minModRevision"/],
    ['count', [{ prefix: 'a', selection: { minModRevision: 9 } }], /unknown option "selection"/],
    ['watch', [{ prefix: 'a', noPuts: true }], /unknown option "noPuts"/],
    ['delete', [{ prefix: 'a', except: 'a' }], /unknown option "except"/],
    ['delete', [{ key: 'a', value: 'B' }], /unknown option "value"/],
    ['delete', [{ prefix: '0', start: '01', end: undefined }], /the range must be/],
    ['delete', [{ prefix: '0', start: 'a', end: 'b' }], /the range must be/],
    ['txn', [remove({ key: 'a', modRevision: 9 })], /unknown option "modRevision"/],
    ['txn', [remove({ range: { prefix: 'a', except: 'a' } })], /unknown option "except"/],
    ['txn', [remove({ range: { key: 'a' }, dryRun: true })], /unknown option "dryRun"/],
    ['txn', [remove({ prefix: '0', range: { start: '01' } })], /exactly one of key, prefix, range/],
    ['txn', [{ compare: [{ key: 'a', version: 1, modRevison: 9 }] }], /"modRevison"/],
    ['txn', [{ compare: [{ key: 'a', version: 1, is: 'less' }] }], /unknown option "is"/],
    ['txn', [{ success: [{ kind: 'range', range: { key: 'a', revision: 1 } }] }], /"revision"/],
    ['delete', [{ start: 'a', until: 'b' }], /unknown option "until"/],
    ['delete', [{ start: undefined, end: 'b' }], /the range must be/],
    ['delete', [{ start: 'a', end: false }], /"end" must be/],
    ['delete', [{ prefix: 'a', limit: 1 }], /unknown option "limit"/],
    ['delete', [{ key: 'a', modRevision: 1 }], /unknown option "modRevision"/],
    ['delete', [{ key: 'b', start: 'a', end: 'b' }], /the range must be/],
    ['optimisticPut', ['k', 'v', 0, { leaseID: NO_ID }], /unknown option "leaseID"/],
    ['txn', [{ guards: [], success: [put] }], /unknown option "guards"/],
    ['txn', [{ success: [{ kind: 'deleteRange', range: {} }] }], /the range must be/],
    ['txn', [{ success: [{ kind: 'deleteRange', key: 'a', end: 'b' }] }], /unknown option "end"/],
    ['txn', [{ compare: [{ key: 'a', version: 1, op: 'less' }] }], /unknown option "op"/],
    ['iterate', [{ prefix: 'a' }, { limit: 1 }], /unknown option "limit"/],
    ['delete', [], /"key"/],
    ['delete', [{}], /the range must be/],
    ['delete', [{ prefix: '' }], /"prefix" is empty/],
    ['delete', [{ key: 'a', prefix: 'a' }], /the range must be/],
    ['delete', ['a', { prefix: true }], /unknown option "prefix"/],
    ['watch', ['a', { revision: 2 }], /unknown option "revision"/],
    ['watch', ['a', { startRevision: NaN }], /"startRevision"/],
    ['optimisticPut', ['k', 'v', '0'], /"expectedModRevision"/],
    ['optimisticPut', ['k', 'v', 0, { ttlSeconds: 5 }], /unknown option "ttlSeconds"/],
    ['optimisticDelete', ['a', 2n], /"expectedModRevision"/],
    ['txn', [{ then: [put] }], /^txn: unknown option "then"/],
    ['txn', [{ success: put }], /"success" must be an array/],
    ['txn', [{ success: [put, undefined] }], /^txn.success\[1\]: expected an operation/],
    ['txn', [{ success: [put, { kind: 'delete', key: 'a' }] }], /"kind" .* 'deleteRange'/],
    ['txn', [{ success: [put], failure: [{ ...put, value: 1 }] }], /^txn.failure\[0\]: "value"/],
    ['txn', [{ success: [{ kind: 'deleteRange' }] }], /exactly one of key, prefix, range/],
    ['txn', [{ success: [{ kind: 'deleteRange', prefix: '' }] }], /"prefix" is empty/],
    ['txn', [{ success: [{ kind: 'txn', txn: { success: [{ ...put, lease: 1 }] } }] }], /"lease"/],
    ['txn', [{ compare: [{ key: 'a' }], success: [put] }], /compare\[0\]: expected exactly one/],
    ['txn', [{ compare: [{ key: 'a', version: 1, value: 'A' }] }], /expected exactly one/],
    ['txn', [{ compare: [{ key: 'a', version: 1, number: 2 }] }], /either "version" or "number"/],
    ['txn', [{ compare: [{ key: 'a', target: 'version' }] }], /"number" must be an integer/],
    ['txn', [{ compare: [{ key: 'a', version: 1, operator: '==' }] }], /"operator"/],
    ['lease', ['10'], /"ttlSeconds"/],
    ['lock', [''], /"name" must not be empty/],
    ['lock', ['l', { ttl: 5 }], /unknown option "ttl"/],
    ['tryLock', [undefined], /"name"/],
    ['withLock', ['l', {}], /"work" must be a function/],
    ['election', [1], /"name"/],
    ['grantLease', [1.5], /"ttlSeconds"/],
    ['revokeLease', [{}], /"leaseId"/],
    ['keepAliveLease', [], /"leaseId"/],
    ['leaseTimeToLive', [NO_ID, { keys: true }], /unknown option "keys"/],
    ['compact', [], /"revision"/],
    ['endpointStatus', [{ timeoutMs: 1 }], /"timeoutMs"/],
    ['memberListAt', [1], /"address"/],
    ['memberAdd', [{ name: 'b', address: 'b:1' }], /"memberId"/],
    ['memberPromote', [1], /"memberId"/],
    ['memberRemove', [], /"memberId"/],
    ['memberMove', [NO_ID], /"address"/],
    ['transferLeadership', [{}], /"targetId"/],
  ];
  for (const [method, given, message] of cases) {
    const call = async () => {
      await (store[method] as (...given: unknown[]) => unknown)(...given);
    };
    await t.rejects(call, { name: 'TypeError', message });
  }
  await t.rejects(store.election('e').campaign(1 as never), /^campaign: "value"/);
  t.equal(await store.currentRevision(), 2);
  t.same((await store.leaseList()).leaseIds, []);
});

withStore('a caller may reuse its buffers as soon as a call has returned', async (t, store) => {
  const key = Buffer.from('a');
  const value = Buffer.from('1');
  const first = store.put(key, value);
  key.write('b');
  value.write('2');
  await Promise.all([first, store.put(key, value)]);
  t.same(shown((await store.list({ prefix: '' })).keyValues), ['a=1', 'b=2']);
});
