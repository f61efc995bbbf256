/** Whether `withLock` and Web Locks report a loss that the holder has not heard of yet. */
import t from 'tap';
import { whenAborted } from '../../base/async/abortable';
import { delay } from '../../base/ports/clock';
import { storeError } from '../errors';
import { leaseIdOf } from '../lock';
import type { Lock } from './lock';
import type { StoreClient } from './store-client';
import { startReplicas } from './test-support';
import type { WebLock } from './web-locks';

type Work = (lock: Lock | WebLock) => unknown;

const WAYS: Record<string, (store: StoreClient, work: Work) => Promise<unknown>> = {
  withLock: (store, work) => store.withLock('job', work, { ttlSeconds: 5 }),
  exclusive: (store, work) => store.locks.request('job', { ttlSeconds: 5 }, work),
  shared: (store, work) => store.locks.request('job', { ttlSeconds: 5, mode: 'shared' }, work),
};
const LOST = { code: 'STORE_KEY_NOT_FOUND', message: /is lost/ };

const keyOf = ({ fence: { range } }: Lock | WebLock) => ('key' in range ? range.key : range.start);

/** The holder's watches report nothing, as when its callback blocks the event loop. */
async function start(seed: string) {
  const replicas = await startReplicas(seed);
  const holder = replicas.connect();
  const watch = holder.kv.watch.bind(holder.kv);
  holder.kv.watch = (range, options) => watch(range, { ...options, noDeletes: true });
  return { ...replicas, holder, store: holder.store, other: replicas.connect().store };
}

t.test('a call rejects if its lock was deleted or revoked just before it returned', async (t) => {
  const { store, other, run } = await start('deleted');
  const ends = [
    (key: Uint8Array) => other.delete(key),
    (key: Uint8Array) => other.revokeLease(leaseIdOf(key)),
  ];
  for (const [way, hold] of Object.entries(WAYS)) {
    for (const end of ends) {
      let signal: AbortSignal | undefined;
      const holding = hold(store, (lock) => ((signal = lock.signal), end(keyOf(lock))));
      await t.rejects(run(holding), LOST, way);
      t.match(signal?.reason, LOST);
    }
  }
  t.strictSame((await run(other.leaseList())).leaseIds, []);
  const released = store.withLock('job', (lock) =>
    other.delete(lock.key).then(() => lock.release()),
  );
  await t.rejects(run(released), LOST, 'an early release does not hide the loss');
  const failing = store.withLock('job', (lock) =>
    other.delete(lock.key).then(() => Promise.reject(new Error('its own'))),
  );
  await t.rejects(run(failing), /its own/);
});

t.test("the holder's own revocation does not hide an earlier loss", async (t) => {
  const { store, other, run, connect } = await start('revoked late');
  for (const holder of [store, connect().store]) {
    for (const [way, hold] of Object.entries(WAYS)) {
      for (const isAwaited of [true, false]) {
        const holding = hold(holder, async (lock) => {
          await other.delete(keyOf(lock));
          const revoked = holder.revokeLease(leaseIdOf(keyOf(lock))).catch(() => undefined);
          if (isAwaited) await revoked;
        });
        await t.rejects(run(holding), LOST, way);
      }
    }
  }
  t.strictSame((await run(other.leaseList())).leaseIds, []);
});

t.test('a Web Lock is lost if its own client deletes its key', async (t) => {
  const { store, run } = await start('own key');
  await t.rejects(run(WAYS['exclusive']!(store, (lock) => store.delete(keyOf(lock)))), LOST);
});

t.test('a holder that ends its own lock has not lost it, even without awaiting that', async (t) => {
  const { store, holder, run } = await start('own act');
  const revoke = holder.kv.revokeLease.bind(holder.kv);
  holder.kv.revokeLease = (id) => revoke(id).finally(() => delay(holder.process.clock, 500));
  const works: ((lock: Lock) => unknown)[] = [
    (lock) => store.delete(lock.key),
    (lock) => store.revokeLease(lock.leaseId),
    (lock) => store.delete(lock.key).then(() => store.revokeLease(lock.leaseId)),
    (lock) => lock.release(),
    (lock) => void lock.release(),
    (lock) => (void store.revokeLease(lock.leaseId), delay(holder.process.clock, 200)),
  ];
  for (const work of works) await t.resolves(run(store.withLock('job', work)));
});

t.test("the release waits for the holder's revocation, whose read may be slow", async (t) => {
  const { store, holder, run } = await start('slow revocation');
  const { kv, process } = holder;
  const get = kv.get.bind(kv);
  let revoked: Promise<unknown> | undefined;
  const holding = store.withLock('job', (lock) => {
    kv.get = (...given) => ((kv.get = get), delay(process.clock, 500).then(() => get(...given)));
    revoked = store.revokeLease(lock.leaseId);
  });
  await t.resolves(run(holding));
  await t.resolves(run(revoked!));
});

t.test('a loss that the watch reports counts, although the read fails', async (t) => {
  const { other, connect, run } = await start('failed read');
  const { store, kv, process } = connect();
  const get = kv.get.bind(kv);
  const holding = store.withLock('job', async (lock) => {
    kv.get = async () => {
      kv.get = get;
      await other.delete(lock.key);
      await delay(process.clock, 500);
      throw storeError('STORE_TIMEOUT', 'No response');
    };
    await store.revokeLease(lock.leaseId);
  });
  await t.rejects(run(holding), LOST);
});

t.test('a call succeeds only if a read shows its lock, however its release goes', async (t) => {
  const { cluster, store, holder, run } = await start('release');
  const { kv, process } = holder;
  const get = kv.get.bind(kv);
  const revoke = kv.revokeLease.bind(kv);
  const loseResponse = () => {
    kv.revokeLease = async (leaseId) => {
      kv.revokeLease = revoke;
      await revoke(leaseId);
      throw storeError('STORE_CONNECTION_LOST', 'The response was lost');
    };
  };
  const expireMeanwhile = () => {
    const renew = kv.keepAliveLease.bind(kv);
    kv.keepAliveLease = () => Promise.reject(storeError('STORE_UNREACHABLE', 'No member'));
    kv.get = async (...given) => {
      await delay(process.clock, 8_000);
      Object.assign(kv, { get, keepAliveLease: renew });
      return get(...given);
    };
  };
  for (const hold of [WAYS['withLock']!, WAYS['shared']!]) {
    t.equal(await run(hold(store, () => (loseResponse(), 'result'))), 'result');
    for (const trouble of [expireMeanwhile, () => holder.isolate()]) {
      await t.rejects(run(hold(store, trouble)), { message: /callback has run.* did not confirm/ });
      cluster.network.heal();
    }
  }
});

t.test('a loss is found although the store is overloaded for a moment', async (t) => {
  const { store, other, holder, run } = await start('overload');
  const get = holder.kv.get.bind(holder.kv);
  const holding = store.withLock('job', async (lock) => {
    await other.delete(lock.key);
    holder.kv.get = () => {
      holder.kv.get = get;
      return Promise.reject(storeError('STORE_OVERLOADED', 'Too many requests'));
    };
  });
  await t.rejects(run(holding), LOST);
});

t.test('a failover during the release neither hides a loss nor invents one', async (t) => {
  const { cluster, store, other, run } = await start('failover');
  for (const isLost of [true, false]) {
    const leader = await cluster.leader();
    const holding = store.withLock('job', async (lock) => {
      if (isLost) await other.delete(lock.key);
      cluster.kill(leader);
    });
    await (isLost ? t.rejects(run(holding), LOST) : t.resolves(run(holding)));
    await cluster.start(leader);
  }
});

t.test('a slow read shows a loss, unless the lease may have expired first', async (t) => {
  const { store, other, holder, run } = await start('slow read');
  const { kv, process } = holder;
  const get = kv.get.bind(kv);
  const ends = [
    (lock: Lock) => other.delete(lock.key),
    (lock: Lock) => other.revokeLease(lock.leaseId),
  ];
  for (const end of ends) {
    const holding = WAYS['withLock']!(store, async (lock) => {
      await end(lock as Lock);
      kv.get = (...given) => (
        (kv.get = get),
        delay(process.clock, 8_000).then(() => get(...given))
      );
    });
    await t.rejects(run(holding), LOST);
  }
});

t.test('after a plain close, withLock rejects unless it has released its lock', async (t) => {
  const { connect, run } = await startReplicas('left');
  const { store, kv } = connect();
  const closed = { code: 'STORE_STOPPED', retriable: false };
  const released = store.withLock('released', async (lock) => {
    await lock.release();
    const checking = store.withLock('checking', async () => {
      const held = Promise.withResolvers<true>();
      const inner = store.withLock(
        'inner',
        ({ signal }) => (held.resolve(true), whenAborted(signal)),
      );
      await held.promise;
      const get = kv.get.bind(kv);
      kv.get = (...given) => (store.close(), get(...given));
      void t.rejects(inner, closed, 'closed under the callback');
    });
    await t.rejects(checking, { ...closed, message: /did not confirm/ }, 'closed after it');
  });
  await t.resolves(run(released));
});
