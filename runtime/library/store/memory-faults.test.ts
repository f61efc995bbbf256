/** Every store fault as a program sees it, through the native client of a store in memory. */
import t from 'tap';
import { REQUESTS_KEPT } from '../../../store/faults/hub/request-log';
import { INJECTED_CODES } from '../../../store/faults/contract';
import { STORE_ERRORS, type StoreClient, type StoreFaultSpec, type Watch } from '../../store-entry';
import { openInMemory } from './open-in-memory';

const openStore = (requestTimeoutMs?: number) => openInMemory({ requestTimeoutMs });

async function valueOf(store: StoreClient, key: string) {
  return (await store.get(key)).keyValue?.value.toString();
}

/** Returns a function that waits for the keys of the next events. */
function reader(watch: Watch) {
  const batches = watch[Symbol.asyncIterator]();
  return async (count: number) => {
    const keys: string[] = [];
    while (keys.length < count) {
      const batch = await batches.next();
      if (batch.done === true) break;
      if (batch.value.kind !== 'events') continue;
      keys.push(...batch.value.events.map(({ keyValue }) => keyValue.key.toString()));
    }
    return keys;
  };
}

t.test('a held write waits, lets others pass, and then meets the real state', async (t) => {
  await using store = await openStore();
  const worker = store.connect('worker-1');
  const match = { operation: 'write', prefix: 'jobs/', client: 'worker-*' } as const;
  const fault = await store.faults.add({ match, action: 'hold', times: 1 });
  await worker.put('other', 'x');
  await worker.get('jobs/a');
  const write = worker.optimisticPut('jobs/a', 'late', 0);
  const held = await fault.held();
  t.match(held, { client: 'worker-1', operation: 'txn', key: 'jobs/a' });
  await store.put('jobs/a', 'first');
  t.equal(await valueOf(worker, 'jobs/a'), 'first', 'its own client is still served');
  t.match(await store.requests({ faulted: true }), [{ outcome: 'pending', faults: [fault.id] }]);
  await held.release();
  t.equal((await write).succeeded, false);
  t.match(await store.requests({ faulted: true }), [{ outcome: 'compare-failed', revision: 3 }]);
  t.equal(await fault.fired(), 1);
});

t.test('a released write runs after its client has gone, unless it is dropped', async (t) => {
  for (const dropAbandoned of [false, true]) {
    await using store = await openStore(300);
    const fault = await store.faults.add({ match: { client: 'a' }, action: 'hold', dropAbandoned });
    const client = store.connect('a');
    const waiting = client.put('waiting', 'x');
    await (await fault.held()).release();
    await waiting;
    await t.rejects(client.put('k', 'late'), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
    client.close();
    await fault.remove();
    await store.currentRevision();
    t.equal(await valueOf(store, 'k'), dropAbandoned ? undefined : 'late');
  }
});

t.test('a delay keeps a request back until its time or its removal', async (t) => {
  await using store = await openStore();
  const match = { operation: 'put' } as const;
  await store.faults.add({ match, action: 'delay', ms: 1, jitterMs: 2, times: 1 });
  await store.put('k', 'soon');
  const fault = await store.faults.add({ match, action: 'delay', ms: 600_000 });
  const write = store.put('k', 'late');
  await fault.waitUntilFired();
  t.equal(await valueOf(store, 'k'), 'soon');
  await fault.remove();
  t.equal((await write).revision, 3);
});

t.test('the program gets each error and timeout, and nothing is written', async (t) => {
  await using store = await openStore();
  for (const code of INJECTED_CODES) {
    const { id } = await store.faults.add({ action: 'error', code, times: 1 });
    await t.rejects(store.put('k', 'v'), { code, ...STORE_ERRORS[code], details: { fault: id } });
  }
  await store.faults.add({ action: 'error', times: 1 });
  await t.rejects(store.get('k'), { code: 'STORE_OVERLOADED', outcome: 'none' });
  await store.faults.add({ action: 'timeout', times: 1 });
  await t.rejects(store.put('k', 'v'), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
  t.equal(await store.currentRevision(), 1);
});

t.test('an error spares what a real store would not fail that way', async (t) => {
  await using store = await openStore();
  const full = await store.faults.add({ action: 'error', code: 'STORE_NO_SPACE' });
  await store.get('k');
  await store.delete('k');
  await t.rejects(store.grantLease(5), { code: 'STORE_NO_SPACE' });
  const all = await store.faults.add({ action: 'timeout' });
  await store.watch('k').requestProgress();
  t.same([await full.fired(), await all.fired()], [1, 0]);
});

t.test('commit-then-timeout applies a write once, and skips one that fails', async (t) => {
  await using store = await openStore();
  const fault = await store.faults.add({ action: 'commit-then-timeout', times: 1 });
  await store.get('k');
  t.equal((await store.optimisticPut('k', 'v', 7)).succeeded, false);
  await t.rejects(store.put('k', 'v'), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
  t.match((await store.get('k')).keyValue, { version: 1 });
  t.match(await store.requests({ operation: 'put' }), [
    { client: 'main', key: 'k', outcome: 'STORE_TIMEOUT', revision: 2, faults: [fault.id] },
  ]);
});

t.test('commit-then-hold applies a write before its client knows', async (t) => {
  await using store = await openStore();
  const fault = await store.faults.add({ action: 'commit-then-hold' });
  const write = store.put('k', 'v');
  await fault.held();
  t.equal(await Promise.race([write, valueOf(store, 'k')]), 'v');
  t.equal(await fault.release(), 1);
  t.equal((await write).revision, 2);
});

t.test('a closed watch reopens without a gap, unless its history is gone by then', async (t) => {
  await using store = await openStore();
  const watch = store.watch({ prefix: 'a/' });
  await watch.requestProgress();
  const next = reader(watch);
  const closed = await store.faults.add({ action: 'watch-close' });
  t.equal(await closed.fired(), 1, 'it reaches a watch that is older than the first fault');
  await store.put('a/1', 'v');
  t.same(await next(1), ['a/1']);

  const hold = await store.faults.add({ match: { operation: 'watch' }, action: 'hold' });
  await store.faults.add({ action: 'watch-close' });
  t.match(await hold.held(), { client: 'main', operation: 'watch', key: 'a/' });
  await store.put('a/2', 'v');
  const { revision } = await store.put('a/3', 'v');
  await store.faults.add({ action: 'compact' });
  await hold.remove();
  await t.rejects(next(1), { code: 'STORE_COMPACTED', details: { compactRevision: revision } });
});

t.test('a held watch from now misses what is written before it opens', async (t) => {
  await using store = await openStore();
  const hold = await store.faults.add({ match: { operation: 'watch' }, action: 'hold' });
  const watch = store.connect('cache').watch({ prefix: 'a/' });
  const progress = watch.requestProgress();
  await hold.held();
  await store.put('a/missed', 'v');
  await hold.release();
  await progress;
  await store.put('a/seen', 'v');
  t.same(await reader(watch)(1), ['a/seen']);
});

t.test('a read does not overtake a held watch from now, until that is closed', async (t) => {
  await using store = await openStore();
  const hold = await store.faults.add({ match: { operation: 'watch' }, action: 'hold' });
  const cache = store.connect('cache');
  cache.watch({ prefix: 'a/' });
  const list = cache.list({ prefix: 'a/' });
  const held = await hold.held();
  await store.put('a/1', 'v');
  await held.release();
  t.equal((await list).keyValues.length, 1, 'the list has what the watch misses');

  const closed = new AbortController();
  cache.watch({ prefix: 'a/' }, { signal: closed.signal });
  const value = valueOf(cache, 'a/1');
  await hold.held();
  closed.abort();
  t.equal(await value, 'v');
  cache.watch({ prefix: 'a/' }, { startRevision: (await list).revision });
  t.equal(await valueOf(cache, 'a/1'), 'v', 'a watch with a start keeps nothing back');
});

t.test('a silent watch gets all its events once the last silence ends', async (t) => {
  await using store = await openStore();
  const watch = store.connect('cache').watch({ prefix: 'a/' });
  const first = await store.faults.add({ match: { client: 'cache' }, action: 'watch-silence' });
  await first.waitUntilFired();
  const second = await store.faults.add({ match: { client: 'cache' }, action: 'watch-silence' });
  const other = reader(store.watch({ prefix: 'a/' }));
  const events = reader(watch)(2);
  await store.put('a/1', 'v');
  await first.remove();
  await store.put('a/2', 'v');
  t.same(await other(2), ['a/1', 'a/2']);
  t.equal(await Promise.race([events, store.currentRevision()]), 3);
  await second.remove();
  t.same(await events, ['a/1', 'a/2']);
});

t.test('watch-expire really compacts, also in an idle store', async (t) => {
  await using store = await openStore();
  const startRevision = (await store.put('a/1', 'v')).revision;
  const next = reader(store.watch({ prefix: 'a/' }, { startRevision }));
  t.same(await next(1), ['a/1']);
  await store.faults.add({ action: 'watch-expire' });
  const compacted = { code: 'STORE_COMPACTED', details: { compactRevision: 4 } };
  await t.rejects(next(1), compacted);
  const again = { startRevision: (startRevision + 1) as typeof startRevision };
  await t.rejects(reader(store.watch({ prefix: 'a/' }, again))(1), compacted);
  t.equal((await store.count({ prefix: '' })).count, 1, 'it leaves no key behind');
  t.match(await store.requests({ faulted: true }), [{ outcome: 'STORE_COMPACTED' }]);
});

t.test('watch-expire with ms withholds events until then, and removal spares them', async (t) => {
  await using store = await openStore();
  const watch = store.watch({ prefix: 'a/' });
  await watch.requestProgress();
  const next = reader(watch);
  const fault = await store.faults.add({ action: 'watch-expire', ms: 600_000 });
  await store.put('a/1', 'v');
  await fault.remove();
  t.same(await next(1), ['a/1']);
  await store.faults.add({ action: 'watch-expire', ms: 20 });
  await store.put('a/2', 'v');
  await t.rejects(next(1), { code: 'STORE_COMPACTED' });
});

t.test('compact with a match waits for its request', async (t) => {
  await using store = await openStore();
  const { revision } = await store.put('k', 'old');
  await store.put('k', 'new');
  await store.faults.add({ match: { operation: 'list' }, action: 'compact' });
  await store.get('k', { revision });
  await t.rejects(store.list({ prefix: 'k' }, { revision }), { code: 'STORE_COMPACTED' });
});

t.test('expire-lease ends leases by client, by key, or just before a request', async (t) => {
  await using store = await openStore();
  const attach = async (client: StoreClient, key: string) =>
    client.put(key, 'v', { leaseId: (await client.grantLease(600)).leaseId });
  const keys = async () =>
    (await store.list({ prefix: '' })).keyValues.map(({ key }) => key.toString());
  await attach(store, 'early');
  const a = store.connect('a');
  const b = store.connect('b');
  await Promise.all([attach(a, 'a/1'), attach(a, 'x/a'), attach(b, 'b/1'), attach(b, 'x/b')]);
  await store.faults.add({ match: { client: 'a', prefix: 'x/' }, action: 'expire-lease' });
  t.same(await keys(), ['a/1', 'b/1', 'early', 'x/b']);
  await store.faults.add({ match: { prefix: 'x/' }, action: 'expire-lease' });
  await store.faults.add({ match: { client: 'main' }, action: 'expire-lease' });
  t.same(await keys(), ['a/1', 'b/1']);
  await store.faults.add({ match: { operation: 'put' }, action: 'expire-lease' });
  t.same(await keys(), ['a/1', 'b/1']);
  await b.put('z', 'v');
  t.same(await keys(), ['a/1', 'z']);
});

t.test('the requests of one client keep their order', async (t) => {
  await using store = await openStore();
  const client = store.connect('a');
  await client.put('k', 'first');
  const writes = Array.from({ length: 20 }, (_, index) => client.put('k', String(index)));
  const compaction = client.compact(22);
  const revisions = (await Promise.all(writes)).map(({ revision }) => revision - 3);
  t.same(revisions, [...revisions.keys()]);
  t.equal((await compaction).revision, 22);
});

t.test('the log names each operation, has no value, and keeps the last requests', async (t) => {
  await using store = await openStore();
  const client = store.connect('a');
  const { leaseId } = await client.grantLease(60);
  await client.keepAliveLease(leaseId);
  await client.put('k', 'secret');
  await client.get('k');
  await client.count({ prefix: 'k' });
  await client.optimisticDelete('k', 2);
  await client.delete({ prefix: 'k' });
  await client.revokeLease(leaseId);
  await t.rejects(client.revokeLease(leaseId));
  const log = await store.requests();
  t.equal(
    log.map(({ operation, key, outcome }) => `${operation}:${key}:${outcome}`).join(' '),
    'grant::ok keep-alive::ok put:k:ok get:k:ok list:k:ok txn:k:ok delete:k:ok revoke::ok ' +
      'revoke::STORE_LEASE_NOT_FOUND',
  );
  t.notMatch(JSON.stringify(log), /secret/);
  t.equal((await store.requests({ operation: 'read' })).length, 2);
  t.equal((await store.requests({ faulted: false })).length, log.length);
  await Promise.all(Array.from({ length: REQUESTS_KEPT - 1 }, () => client.get('k')));
  const kept = await store.requests();
  t.same([kept.length, kept[0]?.outcome], [REQUESTS_KEPT, 'STORE_LEASE_NOT_FOUND']);
});

t.test('a mistake in a fault is rejected with its reason', async (t) => {
  await using store = await openStore();
  const mistakes: [object, RegExp][] = [
    [{ action: 'hodl' }, /unknown action 'hodl'.*Did you mean "hold"/],
    [{ action: 'delay' }, /requires the option "ms"/],
    [{ action: 'hold', ms: 1 }, /unknown hold option 'ms'/],
    [{ action: 'error', code: 'STORE_COMPACTED' }, /code must be one of STORE_OVERLOADED/],
    [{ action: 'hold', match: { verb: 'get' } }, /unknown match option 'verb'/],
    [{ action: 'hold', match: { operation: 'set' } }, /unknown operation 'set'/],
    [{ action: 'hold', match: { client: undefined } }, /match.client must be a string/],
    [{ action: 'hold', match: { client: '*a' } }, /only at the end/],
    [{ action: 'hold', match: { operation: 'grant', prefix: 'a' } }, /names no key/],
    [{ action: 'error', match: { operation: 'watch' } }, /not to watch/],
  ];
  for (const [spec, message] of mistakes) {
    await t.rejects(store.faults.add(spec as StoreFaultSpec), { name: 'TypeError', message });
  }
  t.same(await store.faults.list(), []);
  const fault = await store.faults.add({ action: 'timeout' });
  await t.rejects(fault.held(), /holds no requests/);
  await t.rejects(fault.waitUntilFired(1, { timeoutMs: 1 }), /has fired 0 of 1 times/);
  t.match(await store.faults.clear(), [{ id: fault.id, fired: 0 }]);
});

t.test('closing the store ends its faults and its further clients', async (t) => {
  const store = await openStore();
  const client = store.connect('a');
  await store.lock('l');
  const fault = await store.faults.add({ action: 'hold' });
  const read = t.rejects(client.get('k'), { code: 'STORE_STOPPED' });
  await fault.held();
  await store.close();
  await read;
  t.throws(() => store.connect('b'), /the store is closed/);
  await t.rejects(store.faults.list(), /the store is closed/);
});
