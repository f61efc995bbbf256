/** The Web Locks API across clients, against three replicas on virtual time. */
import t from 'tap';
import { delay } from '../../base/ports/clock';
import { SeededRandom } from '../../base/ports/random';
import { enqueueWebLock } from '../lock';
import { SimReplicas } from '../test-support/sim-replicas';
import { StoreClient } from './store-client';
import type { WebLock, WebLockOptions } from './web-locks';

async function startReplicas(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  await cluster.startAll();
  await cluster.leader();
  const { simulator, network } = cluster;
  const connect = () => {
    const { kv, process } = cluster.client(cluster.endpoints);
    const store = new StoreClient(kv, process.clock);
    const replicas = cluster.members.map(({ name }) => name);
    const isolate = () => network.partition([process.name], replicas);
    return { store, locks: store.locks, kv, clock: process.clock, isolate };
  };
  const run = <T>(promise: Promise<T>) => simulator.runUntilSettled(promise);
  return { cluster, simulator, connect, run };
}

/** A request that holds its lock until `release`. */
function hold({ locks }: Pick<StoreClient, 'locks'>, name: string, options: WebLockOptions = {}) {
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const state: { lock?: WebLock | null } = {};
  const ended = locks.request(name, options, (lock) => {
    state.lock = lock;
    return finished;
  });
  const release = () => {
    finish();
    return ended;
  };
  return Object.assign(state, { ended, release });
}

const isGranted = (lock: WebLock | null) => lock !== null;

t.test('shared locks overlap, and no request overtakes an earlier one', async (t) => {
  const { simulator, connect, run } = await startReplicas('order');
  const a = connect();
  const b = connect();
  const modes = ['shared', 'shared', 'exclusive', 'shared', 'shared', 'exclusive'] as const;
  const requests = modes.map((mode) => hold(a, 'name', { mode }));
  const { held, pending } = await run(a.locks.query());
  t.same([held.length, [...held, ...pending].map(({ mode }) => mode)], [2, modes]);
  t.same(await run(b.locks.query()), { held, pending }, 'all clients see the same');

  const granted = [];
  for (const { release } of requests) {
    await simulator.runFor(1_000);
    const count = requests.filter(({ lock }) => lock).length;
    granted.push(`${count}/${(await run(b.locks.query())).held.length}`);
    await run(release());
  }
  t.same(granted, ['2/2', '2/1', '3/1', '5/2', '5/1', '6/1']);
  t.same(await run(b.locks.query()), { held: [], pending: [] });
  t.same((await run(b.store.leaseList())).leaseIds, []);
});

t.test('ifAvailable never waits, and a refused request blocks no other', async (t) => {
  const { connect, run } = await startReplicas('available');
  const a = connect();
  const b = connect();
  const attempt = (mode: 'shared' | 'exclusive') =>
    b.locks.request('name', { mode, ifAvailable: true }, isGranted);
  const reader = hold(a, 'name', { mode: 'shared' });
  await run(a.locks.query());
  t.same(await run(Promise.all([attempt('exclusive'), attempt('shared')])), [false, true]);
  const writer = hold(b, 'name');
  t.equal(await run(attempt('shared')), false, 'a waiting writer holds up readers');
  const { held, pending } = await run(b.locks.query());
  t.not(held[0]!.clientId, pending[0]!.clientId);
  await run(Promise.all([reader.release(), writer.release()]));
  t.equal(await run(attempt('exclusive')), true);
  const inner = await run(b.locks.request('name', () => ({ unawaited: attempt('shared') })));
  t.equal(await run(inner.unawaited), false, 'a release does not overtake a request');
  t.same((await run(b.store.leaseList())).leaseIds, []);
});

t.test('a signal cancels a wait, but not a lock that is held', async (t) => {
  const { simulator, connect, run } = await startReplicas('signal');
  const a = connect();
  const controller = new AbortController();
  const { signal } = controller;
  const first = hold(a, 'name', { mode: 'shared', signal });
  const writer = hold(a, 'name', { signal });
  const last = hold(a, 'name', { mode: 'shared' });
  await simulator.runFor(1_000);
  const unsent = hold(a, 'other', { signal });
  controller.abort(new Error('enough'));
  await run(Promise.all([writer, unsent].map(({ ended }) => t.rejects(ended, /enough/))));
  await simulator.runUntil('the last request is granted', () => last.lock !== undefined, 1_000);
  t.same([writer.lock, unsent.lock, first.lock?.signal.aborted], [undefined, undefined, false]);
  t.equal(await run(a.locks.request('other', () => 7)), 7);
});

t.test('a holder that is cut off learns of its loss first, and its request rejects', async (t) => {
  const { simulator, connect, run } = await startReplicas('loss');
  const a = connect();
  const b = connect();
  const holder = hold(a, 'name', { ttlSeconds: 5 });
  await simulator.runFor(1_000);
  a.isolate();
  const { signal, fence, fencingRevision } = holder.lock!;
  const successor = b.locks.request('name', async (lock) => {
    t.ok(signal.aborted);
    t.ok(lock.fencingRevision > fencingRevision);
    t.notOk((await b.store.txn({ compare: [fence] })).succeeded);
    t.ok((await b.store.txn({ compare: [lock.fence] })).succeeded);
  });
  await run(successor);
  await run(t.rejects(holder.release(), { code: 'STORE_TIMEOUT' }));

  const deleted = hold(b, 'name');
  await simulator.runFor(1_000);
  await run(b.store.delete({ prefix: '/web-locks/' }));
  await simulator.runFor(1_000);
  await run(t.rejects(deleted.release(), { code: 'STORE_KEY_NOT_FOUND' }));
});

t.test('readers and writers exclude each other while leaders are killed', async (t) => {
  const { cluster, simulator, connect, run } = await startReplicas('kills');
  const random = new SeededRandom('kills');
  const holders: string[] = [];
  const overlaps = new Set<string>();
  const work = async ({ locks, clock }: ReturnType<typeof connect>) => {
    for (let i = 0; i < 15; i++) {
      const mode = random.below(3) === 0 ? 'exclusive' : 'shared';
      await locks.request('name', { mode, ifAvailable: random.below(4) === 0 }, async (lock) => {
        if (lock === null) return;
        holders.push(mode);
        if (holders.length > 1) for (const each of holders) overlaps.add(each);
        await delay(clock, random.below(300));
        holders.splice(holders.indexOf(mode), 1);
      });
    }
  };
  const working = Promise.all([1, 2, 3, 4].map(() => work(connect())));
  for (let kills = 0; kills < 3; kills++) {
    await simulator.runFor(700);
    const leader = await cluster.leader();
    cluster.kill(leader);
    await simulator.runFor(2_000);
    await cluster.start(leader);
  }
  await run(working);
  t.same([...overlaps], ['shared']);
});

t.test('a request that is repeated after an unknown outcome keeps its place', async (t) => {
  const { connect, run } = await startReplicas('repeat');
  const { kv, store } = connect();
  const { leaseId } = await run(kv.grantLease(60));
  const request = { name: 'a', mode: 'exclusive', clientId: 'c', ifAvailable: true } as const;
  const first = await run(enqueueWebLock(kv, { ...request, leaseId }));
  await run(store.put('other', ''));
  t.same((await run(enqueueWebLock(kv, { ...request, leaseId })))?.entry, first!.entry);
});

t.test('every name has a queue of its own, and bad arguments are rejected', async (t) => {
  const { connect, run } = await startReplicas('names');
  const a = connect();
  const names = ['', 'a', 'a/exclusive', 'a%002fexclusive', '\uD800', '\uFFFD', '\u{1F512}', '\0'];
  for (const name of names) hold(a, name);
  await run(a.store.put(Buffer.from('/web-locks/\xff', 'latin1'), 'foreign'));
  const { held } = await run(a.locks.query());
  t.strictSame(
    held.map(({ name }) => name),
    names,
  );

  const request = a.locks.request.bind(a.locks) as (...args: unknown[]) => Promise<unknown>;
  const work = () => t.fail('the callback runs');
  const { signal } = new AbortController();
  for (const args of [['a'], [undefined, work], ['a', work, {}], ['a', { mode: null }, work]]) {
    await t.rejects(request(...args), { name: 'TypeError' });
  }
  await t.rejects(request('a', { ifavailable: true }, work), /unknown option "ifavailable"/);
  for (const args of [['-a'], ['a', { steal: true }], ['a', { signal, ifAvailable: true }]]) {
    await t.rejects(request(...args, work), { name: 'NotSupportedError' });
  }
  const failing = a.locks.request('b', () => Promise.reject(new Error('own')));
  await run(t.rejects(failing, /own/));
  t.ok(await run(a.locks.request('b', { ifAvailable: true }, isGranted)), 'it was released');
});
