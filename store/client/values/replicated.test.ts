/** Typed values on three simulated members: through a follower, with users, and across failovers. */
import t from 'tap';
import { delay } from '../../../base/ports/clock';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { isStoreError } from '../../errors';
import type { StoreClient } from '../store-client';
import { ExpiryLeases } from './expiry-leases';
import { increment, readerOf, startCluster } from './test-support';

t.test('a user needs permission only for its own keys', async (t) => {
  const { follower, run, connect } = await startCluster(t);
  const root = connect('root');
  const eve = connect('eve', [follower.address]);
  const own = eve.values<number>('/own/');
  const foreign = eve.values<number>('/foreign/');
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
  const { cluster, simulator, run, connect } = await startCluster(t);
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
  const { cluster, simulator, leader, follower, run, connect } = await startCluster(t);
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
  const { run, connect } = await startCluster(t);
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
  const { cluster, simulator, follower, run, connect } = await startCluster(t);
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
  const { cluster, leader, run, connect } = await startCluster(t);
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

t.test('attempts and log entries grow in line with the number of clients', async (t) => {
  const { cluster, leader, run, connect } = await startCluster(t);
  const status = () => run(leader.replica!.kv.status());
  // Clients, their members, and the most attempts and entries for each. One entry opens a session.
  const rows = [
    [1, 1, 1, 2],
    [20, 1, 2, 3],
    [50, 3, 4, 7],
  ] as const;
  for (const [length, members, attemptsMax, entriesMax] of rows) {
    const before = await status();
    let attempts = 0;
    const clients = Array.from({ length }, (_, i) =>
      connect('eve', [cluster.endpoints[i % members]!]),
    );
    await run(Promise.all(clients.map((each) => increment(each, () => attempts++))));
    const after = await status();
    const entries = after.commitIndex - before.commitIndex;
    t.ok(attempts <= attemptsMax * length, `${attempts} attempts of ${length} clients`);
    t.ok(entries <= entriesMax * length, `${entries} entries of ${length} clients`);
    t.equal(after.revision - before.revision, length);
    for (const each of clients) each.close();
  }
});

t.test('clients that wait for a turn fail together without a quorum', async (t) => {
  const { cluster, simulator, follower, run, connect } = await startCluster(t);
  const calls = Array.from({ length: 40 }, () => increment(connect('eve', [follower.address])));
  await run(Promise.race(calls));
  for (const each of cluster.members) if (each !== follower) cluster.kill(each);
  await t.resolves(simulator.runUntilSettled(Promise.allSettled(calls), 15_000));
});

for (let seed = 0; seed < 2; seed++) {
  t.test(`no update is lost, doubled or reordered under faults, seed ${seed}`, async (t) => {
    const { cluster, simulator, run, connect } = await startCluster(t);
    const random = simulator.random.fork('calls');
    const clients = [1, 2, 3, 4].map(() => connect('eve'));
    const failure = new Error('The function failed');
    /** By call, whether it was applied. One with an unknown outcome is missing. */
    const outcomes = new Map<string, boolean>();
    type Link = { id: string; after: string };
    const call = async (client: (typeof clients)[number], id: string) => {
      const { clock } = client.process;
      const view = client.values<Link>('/own/');
      const kind = random.below(12);
      if (kind === 0) {
        await view.delete('k');
        return;
      }
      const controller = new AbortController();
      if (kind === 1) clock.after(random.below(200), () => controller.abort(failure));
      const change = async (current?: Link) => {
        if (kind === 2) throw failure;
        if (kind === 3) await delay(clock, random.below(700));
        return { id, after: current?.id ?? '' };
      };
      const options = { signal: controller.signal, ...(kind === 4 && { ttlSeconds: 600 }) };
      try {
        outcomes.set(id, (await view.update('k', change, options)).id === id);
      } catch (error) {
        if (error === failure) outcomes.set(id, false);
        else if (!isStoreError(error) || error.outcome !== 'unknown') throw error;
      }
    };
    const lanes = clients.flatMap((client, i) => {
      let calls = 0;
      return [1, 2, 3, 4].map(async () => {
        while (calls < 30) await call(client, `${i} ${++calls}`);
      });
    });
    for (const settled of [10, 25, 40, 55, 70]) {
      while (outcomes.size < settled) await simulator.runFor(5);
      // The leader applies writes whose responses never arrive.
      const leader = await cluster.leader();
      for (const { process } of clients) cluster.network.clog(leader.name, process.name);
      await simulator.runFor(random.below(100));
      cluster.kill(leader);
      cluster.network.heal();
      await cluster.start(leader);
    }
    await run(Promise.all(lanes));

    const view = connect('eve').values<Link>('/own/');
    const end = await run(view.set('end', { id: '', after: '' }));
    const next = readerOf(view.watch({ startRevision: 2 }));
    const history: (Link | undefined)[] = [];
    while (history.length < end.revision - 2) history.push((await run(next()))!.value);
    const ids = history.flatMap((link) => link?.id ?? []);
    t.strictSame(
      history.filter((link, i) => link && link.after !== (history[i - 1]?.id ?? '')),
      [],
    );
    t.strictSame(
      [...outcomes].filter(([id, isApplied]) => ids.includes(id) !== isApplied),
      [],
    );
    t.equal(new Set(ids).size, ids.length);
    for (const i of clients.keys()) {
      const order = ids
        .filter((id) => id.startsWith(`${i} `) && outcomes.has(id))
        .map((id) => Number(id.slice(2)));
      t.strictSame(
        order,
        order.toSorted((a, b) => a - b),
      );
    }
    t.strictSame(cluster.failures, []);
  });
}
