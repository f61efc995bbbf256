/** One suite of the documented guarantees, on every form of the store. */
import { once } from 'node:events';
import t, { type Test } from 'tap';
import { STORE_LIMITS } from '../../../store';
import { connectStore, openStore, type StoreClient } from '../../store-entry';
import { freeMembers, memberOptions } from './test-support';

/** Two clients of one store. In a form with a single client, both are the same. */
type Clients = readonly [StoreClient, StoreClient];
/** Registers a client to be disposed of, in reverse order. */
type Own = <Client extends StoreClient>(client: Client) => Client;

async function openMembers(root: string, own: Own, ...ids: string[]) {
  const members = await freeMembers(...ids);
  const open = async (id: string) => own(await openStore(memberOptions(root, id, members)));
  const stores = await Promise.all(ids.map(open));
  await Promise.all(stores.map((store) => store.ready()));
  return { stores, endpoints: Object.values(members) };
}

const twice = (store: StoreClient): Clients => [store, store];

const FORMS: Record<string, (directory: string, own: Own) => Promise<Clients>> = {
  'in memory': async (_, own) => twice(own(await openStore())),
  'in a directory': async (directory, own) => twice(own(await openStore({ directory }))),
  shared: async (directory, own) => {
    const open = async () => own(await openStore({ directory, shared: true }));
    return [await open(), await open()];
  },
  replicated: async (root, own) => {
    const { stores } = await openMembers(root, own, 'a', 'b', 'c');
    return [stores[0]!, stores[1]!];
  },
  remote: async (root, own) => {
    const { endpoints } = await openMembers(root, own, 'a');
    const connect = () => own(connectStore({ endpoints, insecurePlaintext: true }));
    return [connect(), connect()];
  },
};

const GUARANTEES: Record<string, (t: Test, clients: Clients) => Promise<void>> = {
  'only a change raises the revision, by one': async (t, [a, b]) => {
    t.equal(await a.currentRevision(), 1);
    t.equal((await a.put('key', '1')).revision, 2);
    await b.delete('none');
    await b.revokeLease((await b.grantLease(60)).leaseId);
    t.match(await b.optimisticPut('key', '2', 0), { succeeded: false, revision: 2 });
    const success = ['x', 'y'].map((key) => ({ kind: 'put' as const, key, value: '' }));
    t.equal((await b.txn({ success })).revision, 3);
  },

  'a read sees every acknowledged write, and no update is lost': async (t, [a, b]) => {
    const first = a.values<number>('/count/');
    const second = b.values<number>('/count/');
    for (let i = 1; i <= 5; i++) {
      await first.set('n', i);
      t.equal(await second.get('n'), i);
    }
    const views = [first, second, first, second, first, second];
    await Promise.all(views.map((view) => view.update('n', (n = 0) => n + 1)));
    t.equal(await first.get('n'), 11);
  },

  'a live view never shows half a transaction': async (t, clients) => {
    const move = (store: StoreClient) => {
      const view = store.values<number>('/bank/');
      return store.transaction(async (tx) => {
        tx.set(view, 'from', ((await tx.get(view, 'from')) ?? 0) - 1);
        tx.set(view, 'to', ((await tx.get(view, 'to')) ?? 0) + 1);
      });
    };
    let moves: Promise<unknown> | undefined;
    for await (const { entries } of clients[0].values<number>('/bank/').live()) {
      moves ??= Promise.all([...clients, ...clients].map(move));
      t.equal((entries.get('from') ?? 0) + (entries.get('to') ?? 0), 0);
      if (entries.get('to') === 4) break;
    }
    await moves;
  },

  'ranges are in byte order, in both directions': async (t, [a, b]) => {
    const keys = ['A', 'a', 'é', '\uffff', '🔑'];
    for (const key of keys) await a.values('/order/').set(key, 1);
    const list = async (query: object) =>
      (await b.values('/order/').list(query)).map(({ key }) => key);
    t.strictSame(await list({ after: 'A' }), keys.slice(1));
    t.strictSame(await list({ reverse: true, after: '🔑', limit: 2 }), ['\uffff', 'é']);
    t.strictSame(await list({ reverse: true }), keys.toReversed());
  },

  'a watch delivers each change in order, and then progress': async (t, [a, b]) => {
    const { revision } = await a.put('/watch', '1');
    await a.put('/watch', '2');
    await a.delete('/watch');
    await using watch = b.watch('/watch', { startRevision: revision });
    const progress = await watch.requestProgress();
    const seen = [];
    for await (const batch of watch) {
      if (batch.kind === 'progress' && batch.revision >= progress) break;
      for (const { kind, keyValue, previous } of batch.kind === 'events' ? batch.events : []) {
        seen.push([kind, keyValue.modRevision - revision, previous?.value.toString()]);
      }
    }
    t.strictSame(seen, [
      ['put', 0, undefined],
      ['put', 1, '1'],
      ['delete', 2, '2'],
    ]);
  },

  'history is readable down to the compact revision': async (t, [a, b]) => {
    const old = await a.put('/history', 'old');
    const { revision } = await a.put('/history', 'kept');
    await a.put('/history', 'new');
    await a.compact(revision);
    t.equal(String((await b.get('/history', { revision })).keyValue?.value), 'kept');
    await t.rejects(b.get('/history', { revision: old.revision }), { code: 'STORE_COMPACTED' });
    await t.rejects(b.get('/history', { revision: 1e9 as never }), {
      code: 'STORE_FUTURE_REVISION',
    });
    const events = b.watch('/history', { startRevision: old.revision }).events();
    await t.rejects(events[Symbol.asyncIterator]().next(), { code: 'STORE_COMPACTED' });
  },

  'a key expires, but not before its TTL': async (t, [a, b]) => {
    const startedMs = performance.now();
    const { revision } = await a.values('/ttl/').set('key', 1, { ttlSeconds: 1 });
    for await (const { kind } of b.values('/ttl/').watch({ startRevision: revision + 1 })) {
      t.equal(kind, 'delete');
      break;
    }
    t.ok(performance.now() - startedMs >= 1000);
  },

  'a lock has one holder, and its fence ends with it': async (t, [a, b]) => {
    const held = await a.lock('/lock', { ttlSeconds: 60 });
    t.equal(await b.tryLock('/lock'), undefined);
    const lost = once(held.signal, 'abort');
    const waiting = b.lock('/lock', { ttlSeconds: 60 });
    await b.revokeLease(held.leaseId);
    await using next = await waiting;
    await lost;
    t.ok(next.fencingRevision > held.fencingRevision);
    const late = a.values('/fenced/').set('key', 1, { fence: held.fence });
    await t.rejects(late, { code: 'STORE_KEY_NOT_FOUND' });
  },

  'a rejected request has its code, and changes nothing': async (t, [a]) => {
    const revision = await a.currentRevision();
    const puts = (keys: unknown[]) =>
      a.txn({ success: keys.map((key) => ({ kind: 'put', key: String(key), value: '' })) });
    const cases = [
      [() => a.put('', ''), 'STORE_INVALID'],
      [() => puts(['same', 'same']), 'STORE_INVALID'],
      [() => puts([...Array(129).keys()]), 'STORE_TOO_MANY_OPERATIONS'],
      [() => a.put('k', Buffer.alloc(STORE_LIMITS.requestBytesMax)), 'STORE_TOO_LARGE'],
      [() => a.put('k'.repeat(STORE_LIMITS.keyBytesMax + 1), ''), 'STORE_TOO_LARGE'],
      [() => a.put('k', '', { leaseId: '0000000000000001' }), 'STORE_LEASE_NOT_FOUND'],
    ] as const;
    for (const [call, code] of cases) await t.rejects<unknown>(call(), { code, outcome: 'none' });
    t.equal(await a.currentRevision(), revision);
  },

  'disposing of a client ends its locks, watches and requests': async (t, [a, b]) => {
    const lock = await b.lock('/last', { ttlSeconds: 60 });
    const step = b.values('/last/').watch({ key: 'none' })[Symbol.asyncIterator]().next();
    await b[Symbol.asyncDispose]();
    t.match(lock.signal.reason, { code: 'STORE_STOPPED' });
    t.equal((await step).done, true);
    await t.rejects(b.get('key'), { code: 'STORE_STOPPED' });
    if (a !== b) t.ok(await a.tryLock('/last'));
  },
};

for (const [form, open] of Object.entries(FORMS)) {
  t.test(form, async (t) => {
    const owned: StoreClient[] = [];
    try {
      const clients = await open(t.testdir(), (client) => (owned.unshift(client), client));
      for (const [name, check] of Object.entries(GUARANTEES)) {
        await t.test(name, (t) => check(t, clients));
      }
    } finally {
      for (const client of owned) await client[Symbol.asyncDispose]();
    }
  });
}
