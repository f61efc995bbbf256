/** Typed values on three simulated members: through a follower, with users, and across failovers. */
import t, { type Test } from 'tap';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { realCredentials } from '../../../base/node';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { AuthChange } from '../../auth';
import { SimReplicas } from '../../test-support/sim-replicas';
import { createKvClient, withLogin } from '../../wire';
import { StoreClient } from '../store-client';
import { ExpiryLeases } from './expiry-leases';
import { readerOf } from './test-support';

/** Authentication is on. Eve may use the keys below `/own/`. */
async function setUp(t: Test) {
  const cluster = new SimReplicas(t.name, 3);
  const { simulator, network } = cluster;
  // A real hash is checked on another thread, for which virtual time does not wait.
  cluster.credentials = { ...realCredentials(4), isPassword: () => Promise.resolve(true) };
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((each) => each !== leader)!;
  const run = <T>(work: Promise<T>) => simulator.runUntilSettled(work, 120_000);
  const range = { start: utf8('/own/'), end: prefixRangeEnd(utf8('/own/')) };
  const changes: AuthChange[] = [
    { kind: 'roleAdd', role: 'eve' },
    { kind: 'roleGrantPermission', role: 'eve', permission: { kind: 'readWrite', range } },
    ...['root', 'eve'].flatMap((user): AuthChange[] => [
      { kind: 'userAdd', user, passwordHash: 'word' },
      { kind: 'userGrantRole', user, role: user },
    ]),
    { kind: 'enable', tokenSecret: 'secret' },
  ];
  for (const change of changes) await run(leader.replica!.kv.changeAuth(change));
  let clients = 0;
  const connect = (user: string, endpoints = cluster.endpoints) => {
    const process = simulator.process(`${user}${++clients}`);
    const kv = createKvClient({
      network: withLogin(network.of(process), { user, password: 'word' }),
      clock: process.clock,
      random: simulator.random.fork(`client ${clients}`),
      endpoints,
    });
    return new StoreClient(kv, process.clock);
  };
  return { cluster, simulator, leader, follower, run, connect };
}

t.test('a user needs permission only for its own keys', async (t) => {
  const { follower, run, connect } = await setUp(t);
  const [root, eve] = [connect('root'), connect('eve', [follower.address])];
  const [own, foreign] = [eve.values<number>('/own/'), eve.values<number>('/foreign/')];
  const all = root.values<number>('/');
  const ttl = { ttlSeconds: 1e6 };
  await run(Promise.all([all.set('own/n', 1, ttl), all.set('foreign/n', 1, ttl)]));
  const { leaseIds } = await run(root.leaseList());
  t.equal(leaseIds.length, 1);
  const add = (n = 0) => n + 1;
  t.equal(await run(eve.withLock('/own/lock', ({ fence }) => own.update('n', add, { fence }))), 2);
  t.equal((await run(root.get('/own/n'))).keyValue?.leaseId, leaseIds[0]);

  const denied = { code: 'STORE_AUTH_REFUSED' };
  await t.rejects(run(foreign.set('n', 5, ttl)), denied);
  await t.rejects(run(foreign.update('n', add)), denied);
  await t.rejects(run(readerOf(foreign.live())()), denied);
  await t.rejects(run(readerOf(foreign.watch())()), denied);
  const both = eve.transaction((tx) => [own, foreign].forEach((view) => tx.set(view, 'n', 9)));
  await t.rejects(run(both), denied);
  await run(own.set('m', 1, ttl));
  t.strictSame(await run(all.getMany(['own/n', 'own/m', 'foreign/n'])), [2, 1, 1]);
});

t.test('each transaction counts once, and a live view follows, while leaders die', async (t) => {
  const { cluster, simulator, run, connect } = await setUp(t);
  const states: Record<string, number>[] = [];
  const follow = async () => {
    for await (const { entries } of connect('eve').values<number>('/own/').live()) {
      states.push(Object.fromEntries(entries));
      if (entries.get('to') === 90) return;
    }
  };
  const move = async (store: StoreClient) => {
    const view = store.values<number>('/own/');
    for (let i = 0; i < 30; i++) {
      await store.transaction(async (tx) => {
        tx.set(view, 'from', ((await tx.get(view, 'from')) ?? 0) - 1);
        tx.set(view, 'to', ((await tx.get(view, 'to')) ?? 0) + 1, { ttlSeconds: 600 });
      });
    }
  };
  const work = Promise.all([follow(), ...[1, 2, 3].map(() => move(connect('eve')))]);
  for (const seen of [10, 30, 50]) {
    const leader = await cluster.leader();
    while (states.length < seen) await simulator.runFor(1);
    cluster.kill(leader);
    await cluster.leader();
    await cluster.start(leader);
  }
  await run(work);
  const unbalanced = states.filter(({ from = 0, to = 0 }) => from + to !== 0);
  t.strictSame(unbalanced, []);
  t.strictSame(await run(connect('eve').values('/own/').getMany(['from', 'to'])), [-90, 90]);
  t.strictSame(cluster.failures, []);
});

t.test('a failover delays an expiry by at most the TTL, and never hastens it', async (t) => {
  const { cluster, simulator, leader, follower, run, connect } = await setUp(t);
  const writer = connect('eve', [follower.address]);
  await run(writer.values('/own/').set('key', 1, { ttlSeconds: 20 }));
  await run(writer[Symbol.asyncDispose]());
  const view = connect('eve').values('/own/');
  await simulator.runFor(10_000);
  cluster.kill(leader);
  await simulator.runFor(9_000);
  t.equal(await run(view.get('key')), 1);
  await simulator.runFor(15_000);
  t.equal(await run(view.get('key')), undefined);
});

t.test('after the pause of a virtual machine, a key gets a lease with its full TTL', async (t) => {
  const { run, connect } = await setUp(t);
  const clock = new ManualClock();
  const leases = new ExpiryLeases(connect('eve'), clock);
  const take = () => run(leases.take(86_400));
  const first = await take();
  t.equal(await take(), first);
  const resumedMs = clock.wallMs() + 7_200_000;
  clock.wallMs = () => resumedMs;
  t.not(await take(), first);
});

t.test('a live view catches up after its member was down during a compaction', async (t) => {
  const { cluster, simulator, follower, run, connect } = await setUp(t);
  const root = connect('root');
  const view = root.values<number>('/own/');
  for (const key of ['same', 'deleted']) await run(view.set(key, 1));
  const next = readerOf(connect('eve', [follower.address]).values<number>('/own/').live());
  t.equal((await run(next()))?.entries.size, 2);
  const pending = next();
  await simulator.runFor(100);
  cluster.kill(follower);
  await run(view.delete('deleted'));
  await run(view.set('new', 1));
  await run(root.compact((await run(view.set('new', 2))).revision));
  // Longer than a request may take.
  await simulator.runFor(15_000);
  await cluster.start(follower);
  let state = await run(pending);
  while (state?.entries.get('new') !== 2) state = await run(next());
  t.strictSame(Object.fromEntries(state.entries), { same: 1, new: 2 });
});

t.test('queued calls count once in a failover, and transactions fail together', async (t) => {
  const { cluster, leader, run, connect } = await setUp(t);
  const clients = [connect('eve'), connect('eve')];
  const views = clients.map((client) => client.values<number>('/own/'));
  const transact = (i: number) =>
    clients[i % 2]!.transaction(async (tx) => {
      const n = ((await tx.get(views[i % 2]!, 'n')) ?? 0) + 1;
      tx.set(views[i % 2]!, 'n', n);
      return n;
    });
  const adding = Array.from({ length: 80 }, (_, i) =>
    i < 40 ? views[i % 2]!.update('n', (n = 0) => n + 1) : transact(i),
  );
  await run(Promise.race(adding.slice(20)));
  cluster.kill(leader);
  t.equal(new Set(await run(Promise.all(adding))).size, 80);
  t.equal(await run(views[0]!.get('n')), 80);
  const successor = await cluster.leader();
  const queued = Array.from({ length: 200 }, () => transact(0));
  await run(Promise.race(queued.slice(2)));
  cluster.kill(successor);
  t.match((await run(Promise.allSettled(queued))).at(-1), { status: 'rejected' });
});
