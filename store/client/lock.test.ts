/** Leases, locks and elections of the store client, against three replicas on virtual time. */
import t from 'tap';
import { whenAborted } from '../../base/async/abortable';
import { hasCode } from '../../base/error';
import { delay } from '../../base/ports/clock';
import { ManualClock } from '../../base/test-support/manual-clock';
import { isLongRun } from '../../base/test-support/run-size';
import { isStoreError, storeError } from '../errors';
import type { LeaseRenewal } from '../kv';
import type { Lock, Ownership } from './lock';
import { StoreClient } from './store-client';
import { startReplicas } from './test-support';
import type { WebLock } from './web-locks';

const countOf = async (store: StoreClient, prefix: string) => (await store.count({ prefix })).count;

t.test('a lease renews itself through leader kills, until it is revoked', async (t) => {
  const { simulator, connect, run, killLeader } = await startReplicas('renewal');
  const { store } = connect();
  const lease = await run(store.lease(5));
  await run(store.put('k', 'v', { leaseId: lease.leaseId }));
  for (let i = 0; i < 3; i++) await killLeader();
  await simulator.runFor(12_000);
  t.notOk(lease.signal.aborted);
  t.equal(await run(countOf(store, 'k')), 1);

  await run(Promise.all([lease.revoke(), lease.revoke()]));
  t.match(lease.signal.reason, { code: 'STORE_STOPPED' });
  t.equal(await run(countOf(store, 'k')), 0);

  const other = await run(store.lease(5));
  await run(store.revokeLease(other.leaseId));
  await simulator.runUntil('the next renewal', () => other.signal.aborted, 2_000);
  t.match(other.signal.reason, { code: 'STORE_LEASE_NOT_FOUND' });
  await run(other.revoke());
});

t.test('a lease whose grant took longer than its TTL is not lost', async (t) => {
  const { cluster, simulator, connect, run } = await startReplicas('slow grant');
  for (const member of cluster.members) cluster.kill(member);
  const granting = connect().store.lease(2);
  await simulator.runFor(4_000);
  await cluster.startAll();
  const lease = await run(granting);
  await simulator.runFor(5_000);
  t.notOk(lease.signal.aborted);
});

t.test('a lease that has ended before its slow grant returns is not handed out', async (t) => {
  const { connect, run } = await startReplicas('late grant');
  const { store, kv, process } = connect();
  const grant = kv.grantLease.bind(kv);
  kv.grantLease = (seconds) => grant(seconds).finally(() => delay(process.clock, 5_000));
  await t.rejects(run(store.lease(2)), { code: 'STORE_LEASE_NOT_FOUND' });
});

t.test('clients get a lock in order, and one that gives up leaves the queue', async (t) => {
  const { simulator, connect, run } = await startReplicas('order');
  const { store } = connect();
  const first = await run(store.lock('job'));
  t.equal(String(first.key), `job/${first.leaseId.replace(/^0+/, '')}`);
  t.equal(await run(store.tryLock('job')), undefined);

  const order: string[] = [];
  const impatient = new AbortController();
  const waiters = [];
  for (const name of ['a', 'impatient', 'b']) {
    const options = name === 'impatient' ? { signal: impatient.signal } : {};
    const waiter = connect().store.withLock('job', () => order.push(name), options);
    waiters.push(waiter.catch((error: unknown) => error));
    await simulator.runFor(500);
  }
  impatient.abort('too late');
  t.equal(await run(waiters[1]!), 'too late');
  t.equal(await run(countOf(store, 'job/')), 3);
  t.same(order, []);
  await run(first.release());
  await run(Promise.all(waiters));
  t.same(order, ['a', 'b']);

  const failing = store.withLock('job', () => Promise.reject(new Error('failed')));
  await t.rejects(run(failing), /failed/);
  const waiting = new AbortController();
  const last = await run(store.tryLock('job', { signal: waiting.signal }));
  waiting.abort();
  t.equal(last?.signal.aborted, false, 'the option cancels only the wait');
  t.same((await run(store.leaseList())).leaseIds, [last?.leaseId]);
});

t.test('a partitioned holder learns of its loss first, and is fenced', async (t) => {
  const { cluster, simulator, connect, run } = await startReplicas('partition');
  const holder = connect();
  const lock = await run(holder.store.lock('job', { ttlSeconds: 5 }));
  await simulator.runFor(4_000);
  holder.isolate();
  const next = await run(connect().store.lock('job'));
  t.match(lock.signal.reason, { code: 'STORE_TIMEOUT', message: /is lost/ });
  t.ok(next.fencingRevision > lock.fencingRevision);
  await run(lock[Symbol.asyncDispose]());
  await t.rejects(run(lock.release()), { code: /^STORE_(UNREACHABLE|TIMEOUT)$/ });

  cluster.network.heal();
  const write = async ({ fence }: Ownership) => {
    const success = [{ kind: 'put', key: 'k', value: 'v' }] as const;
    return (await holder.store.txn({ compare: [fence], success })).succeeded;
  };
  await run(lock.release());
  t.same([await run(write(lock)), await run(write(next))], [false, true]);
});

t.test('a holder and a waiter learn that their keys were deleted', async (t) => {
  const { simulator, connect, run } = await startReplicas('deleted');
  const { store } = connect();
  const lock = await run(store.lock('job'));
  const waiter = t.rejects(connect().store.lock('job'), { code: 'STORE_KEY_NOT_FOUND' });
  await simulator.runFor(500);
  await run(store.delete({ prefix: 'job/' }));
  await run(waiter);
  await simulator.runUntil('the holder is told', () => lock.signal.aborted, 100);
  t.match(lock.signal.reason, { code: 'STORE_KEY_NOT_FOUND' });
});

t.test('a waiter survives a compaction of the history that it missed', async (t) => {
  const { cluster, simulator, connect, run } = await startReplicas('compacted');
  const { store } = connect();
  const lock = await run(store.lock('job'));
  const waiter = connect();
  const waiting = waiter.store.lock('job', { ttlSeconds: 60 });
  await simulator.runFor(500);
  waiter.isolate();
  await simulator.runFor(6_000);
  await run(lock.release());
  await run(store.compact((await run(store.put('k', 'v'))).revision));
  cluster.network.heal();
  t.notOk((await run(waiting)).signal.aborted);
});

t.test('a lock is acquired and released although responses are lost', async (t) => {
  const { connect, run } = await startReplicas('unknown');
  const { store, kv } = connect();
  for (const method of ['grantLease', 'txn', 'revokeLease'] as const) {
    const original = kv[method].bind(kv);
    kv[method] = async (argument: unknown) => {
      kv[method] = original as never;
      await original(argument as never);
      throw storeError('STORE_CONNECTION_LOST', 'The response was lost');
    };
  }
  const lock = await run(store.lock('job'));
  t.equal(lock.fencingRevision, 2, 'the entry of the first attempt');
  await run(lock.release());
  t.equal(await run(countOf(store, 'job/')), 0);
});

t.test('disposing of a client releases its locks, and close lets them expire', async (t) => {
  const { simulator, connect, run } = await startReplicas('dispose');
  const disposed = connect();
  const closed = connect();
  const { store } = connect();
  const locks = await run(Promise.all([disposed.store.lock('a'), closed.store.lock('b')]));
  const waiter = t.rejects(disposed.store.lock('b'), { code: 'STORE_STOPPED' });
  await simulator.runFor(500);
  await run(disposed.store[Symbol.asyncDispose]());
  closed.store.close();
  await run(waiter);
  for (const { signal } of locks) t.match(signal.reason, /the store client is closed/i);
  t.same([await run(countOf(store, 'a/')), await run(countOf(store, 'b/'))], [0, 1]);
  await t.rejects(run(closed.store.lock('a')), { code: 'STORE_STOPPED' });
  await simulator.runFor(17_000);
  t.equal(await run(countOf(store, 'b/')), 0);
});

t.test('an observer sees each leader and value once, across leader kills', async (t) => {
  const { simulator, connect, run, killLeader } = await startReplicas('election');
  const one = connect();
  const two = connect();
  const { store } = connect();
  const seen: (string | undefined)[] = [];
  const observing = (async () => {
    for await (const leader of store.election('boss').observe())
      seen.push(leader?.value.toString());
  })();
  await simulator.runFor(500);
  const first = await run(one.store.election('boss').campaign('one', { ttlSeconds: 5 }));
  const campaign = two.store.election('boss').campaign('two');
  await killLeader();
  await run(first.proclaim('uno'));
  await killLeader();
  const leader = await run(store.election('boss').leader());
  t.same([String(leader?.value), leader?.createRevision], ['uno', first.fencingRevision]);

  one.process.kill();
  const second = await run(campaign);
  t.ok(second.fencingRevision > first.fencingRevision);
  await killLeader();
  await run(second.resign());
  await t.rejects(second.proclaim('late'), /was released/);
  await simulator.runFor(500);
  store.close();
  await run(observing);
  t.strictSame(seen, [undefined, 'one', 'uno', 'two', undefined]);
});

/** A client whose leases are on a clock that the test stalls, so that no timer of theirs runs. */
async function startStalling(seed: string) {
  const { connect, run, simulator } = await startReplicas(seed);
  const clock = new ManualClock();
  const { kv } = connect();
  return { store: new StoreClient(kv, clock), kv, clock, run, simulator };
}

const whenEnded = (watch: AsyncIterable<unknown>) =>
  watch[Symbol.asyncIterator]()
    .next()
    .catch(() => undefined);

const LOST = { code: 'STORE_TIMEOUT', message: /is lost/ };

t.test('every check of a signal sees a deadline that no timer has reported', async (t) => {
  const { store, clock, run } = await startStalling('checks');
  const lease = await run(store.lease(15));
  const lock = await run(store.lock('a'));
  const released = await run(store.lock('b'));
  const tried = (await run(store.tryLock('c')))!;
  const leadership = await run(store.election('d').campaign(''));
  const combined = AbortSignal.any([lease.signal]);
  clock.stall(13_499);
  t.notOk(lease.signal.aborted);
  clock.stall(1);
  t.same([lease.signal.aborted, combined.aborted], [true, true]);
  t.match(lock.signal.reason, LOST);
  t.throws(() => tried.signal.throwIfAborted(), LOST);
  await t.rejects(run(leadership.proclaim('late')), LOST);
  await run(released.release());
  t.match(released.signal.reason, LOST, 'a release does not hide the loss');
});

t.test('a call rejects if its callback blocked for longer than the lock lasts', async (t) => {
  const { store, clock, run, simulator } = await startStalling('blocked');
  const block = () => clock.stall(15_000);
  for (const call of [() => store.withLock('a', block), () => store.locks.request('a', block)]) {
    const failure = t.rejects(call(), LOST);
    await simulator.runFor(5_000);
    // A retriable error waits for a turn of the event loop.
    clock.advance(0);
    await run(failure);
  }
  const releaseAndBlock = (lock: Lock) => lock.release().then(block);
  await t.resolves(run(store.withLock('a', releaseAndBlock)), 'an early release is no loss');
});

t.test('a renewal that is read late counts from when it was sent', async (t) => {
  const { store, kv, clock, run, simulator } = await startStalling('late');
  const lease = await run(store.lease(15));
  let respond = (): void => undefined;
  kv.keepAliveLease = () =>
    new Promise((resolve) => (respond = () => resolve({ ttlSeconds: 15 } as LeaseRenewal)));
  clock.advance(5_000);
  await simulator.runFor(1);
  clock.stall(13_000);
  clock.runNext();
  respond();
  await simulator.runFor(1);
  clock.advance(499);
  t.notOk(lease.signal.aborted, 'the timer waits for the response that has arrived');
  clock.stall(1);
  t.match(lease.signal.reason, LOST);
});

t.test('a client that is disposed of keeps a lock while its callback finishes', async (t) => {
  const { simulator, connect, run } = await startReplicas('drain');
  for (const method of ['withLock', 'request']) {
    const { store, process } = connect();
    const other = connect().store;
    const call = (client: StoreClient, work: (lock: WebLock | Lock) => unknown) =>
      method === 'request'
        ? client.locks.request('job', { ttlSeconds: 2 }, work)
        : client.withLock('job', work, { ttlSeconds: 2 });
    const steps: unknown[] = [];
    const first = call(store, async ({ signal, fence }) => {
      await whenAborted(signal);
      await delay(process.clock, 4_500);
      steps.push((await store.txn({ compare: [fence] })).succeeded);
    }).catch((error: unknown) => error);
    await simulator.runFor(500);
    const second = call(other, () => steps.push('second'));
    await run(Promise.all([store[Symbol.asyncDispose](), second]));
    t.strictSame(steps, [true, 'second'], `${method}: it is renewed beyond its TTL`);
    t.equal(hasCode(await first, 'STORE_STOPPED'), method === 'request');
  }
});

t.test('disposal waits 5 s for a callback, whose call then reports the loss', async (t) => {
  const { simulator, connect, run } = await startReplicas('bound');
  const { store, process } = connect();
  const startMs = simulator.nowMs;
  const slow = store.withLock('slow', () => delay(process.clock, 8_000));
  const lost = t.rejects(slow, { code: 'STORE_STOPPED' });
  const reading = store.withLock('reading', () => whenEnded(store.watch('idle')));
  const ended = t.rejects(reading, { code: 'STORE_STOPPED' }, 'one that the close interrupts');
  await simulator.runFor(500);
  const closing = store.withLock('job', () => store[Symbol.asyncDispose]());
  await t.rejects(run(closing), { code: 'STORE_STOPPED' }, 'one that awaits the close');
  t.equal(Math.floor((simulator.nowMs - startMs) / 1_000), 5);
  await run(Promise.all([lost, ended]));
});

t.test('withLock rejects if another client ends its lock, but not if it does so', async (t) => {
  const { connect, run } = await startReplicas('own act');
  const { store } = connect();
  const other = connect().store;
  const ends: readonly ((client: StoreClient, lock: Lock) => Promise<unknown>)[] = [
    (client, { key }) => client.delete(key),
    (client, { key, fencingRevision }) => client.optimisticDelete(key, fencingRevision),
    (client, { key }) => client.txn({ success: [{ kind: 'deleteRange', range: { key } }] }),
    (client, { leaseId }) => client.revokeLease(leaseId),
  ];
  for (const end of ends) {
    const endedBy = (client: StoreClient) =>
      store.withLock('job', (lock) => end(client, lock).then(() => whenAborted(lock.signal)));
    await t.resolves(run(endedBy(store)));
    await t.rejects(run(endedBy(other)), { code: 'STORE_KEY_NOT_FOUND' });
    const late = store.withLock('job', async (lock) => {
      await Promise.all([other.revokeLease(lock.leaseId), whenAborted(lock.signal)]);
      await end(store, lock).catch(() => undefined);
    });
    await t.rejects(run(late), { code: 'STORE_KEY_NOT_FOUND' }, 'after the loss');
  }
});

const SEEDS = isLongRun ? 30 : 1;
for (let seed = 0; seed < SEEDS; seed++) {
  t.test(`holders never overlap under leader kills and partitions, seed ${seed}`, async (t) => {
    const { cluster, simulator, connect, run, killLeader } = await startReplicas(`chaos ${seed}`);
    const clients = cluster.endpoints.map(() => connect());
    const holders: Ownership[] = [];
    const counts = { overlaps: 0, written: 0, unknown: 0, fenced: 0 };
    let isRunning = true;

    const increment = async ({ store, process }: (typeof clients)[number], index: number) => {
      await using held = await (index === 0
        ? store.election('job').campaign('me', { ttlSeconds: 3 })
        : store.lock('job', { ttlSeconds: 3 }));
      if (holders.some(({ signal }) => !signal.aborted)) counts.overlaps++;
      holders.push(held);
      const count = Number((await store.get('count')).keyValue?.value.toString() ?? 0);
      await delay(process.clock, 200);
      counts.unknown++;
      const { succeeded } = await store.txn({
        compare: [held.fence],
        success: [{ kind: 'put', key: 'count', value: String(count + 1) }],
      });
      counts.unknown--;
      counts[succeeded ? 'written' : 'fenced']++;
    };
    const workers = clients.map(async (client, index) => {
      while (isRunning) {
        await increment(client, index).catch((error: unknown) => {
          if (!isStoreError(error)) throw error;
        });
      }
    });

    for (let round = 0; round < 6; round++) {
      await simulator.runFor(500 + simulator.random.below(500));
      if (round % 3 === 2) simulator.random.pick(clients).isolate();
      await killLeader(round % 3 === 2 ? 5_000 : 1_000);
      cluster.network.heal();
    }
    isRunning = false;
    await run(Promise.all(workers));

    const { keyValue } = await run(connect().store.get('count'));
    const revisions = holders.map(({ fencingRevision }) => fencingRevision);
    t.equal(counts.overlaps, 0);
    t.same(
      revisions,
      [...new Set(revisions)].sort((a, b) => a - b),
      'fencing revisions rise',
    );
    t.equal(Number(String(keyValue?.value)), keyValue?.version, 'no increment was lost');
    t.ok(counts.written >= 15, JSON.stringify(counts));
    t.same(cluster.failures, []);
  });
}
