/** A user's lease calls through a follower: on a large lease, and while the follower lags (S51). */
import t, { type Test } from 'tap';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { delay } from '../../../base/ports/clock';
import type { AuthChange } from '../../auth';
import { SimReplicas } from '../../test-support/sim-replicas';
import { UserStore } from './user-store';

const DENIED = { code: 'STORE_AUTH_REFUSED' };
const ENABLE: AuthChange = { kind: 'enable', tokenSecret: 'secret' };
const grant = (prefix: string, kind: 'read' | 'readWrite'): AuthChange => ({
  kind: 'roleGrantPermission',
  role: 'eve',
  permission: { kind, range: { start: utf8(prefix), end: prefixRangeEnd(utf8(prefix)) } },
});
const names = (prefix: string, count: number, bytes = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${10_000 + i}`.padEnd(bytes, '-'));

/** Eve may write below `b` and `d`, and read below `e`. */
async function setUp(t: Test) {
  const cluster = new SimReplicas(t.name, 3);
  await cluster.startAll();
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const leader = await cluster.leader();
  const follower = cluster.members.find((each) => each !== leader)!;
  const root = leader.replica!.kv;
  const local = follower.replica!.kv;
  const change = async (...changes: AuthChange[]) => {
    for (const each of changes) await run(root.changeAuth(each));
  };
  await change({ kind: 'roleAdd', role: 'eve' });
  await change(grant('b', 'readWrite'), grant('d', 'readWrite'), grant('e', 'read'));
  for (const user of ['root', 'eve']) {
    await change({ kind: 'userAdd', user, passwordHash: 'x' });
    await change({ kind: 'userGrantRole', user, role: user });
  }
  const { leaseId } = await run(root.grantLease(600));
  const eve = new UserStore(local, {
    identify: ({ revision }) => ({ user: 'eve', authRevision: revision }),
  });
  const attach = async (keys: readonly string[], store: Pick<UserStore, 'txn'> = root) => {
    const put = { kind: 'put', value: utf8(''), leaseId, withPrevious: false } as const;
    for (let at = 0; at < keys.length; at += 20) {
      const success = keys.slice(at, at + 20).map((key) => ({ ...put, key: utf8(key) }));
      await run(store.txn({ compare: [], success, failure: [] }));
    }
  };
  /** From now on the follower applies each batch 300 ms late. */
  const lag = async () => {
    await run(local.currentRevision());
    follower.faults = (step) =>
      step === 'applyBeforeBatch' ? delay(follower.process!.clock, 300) : undefined;
  };
  return { cluster, follower, run, root, eve, leaseId, change, attach, lag };
}

t.test('the keys of a lease may exceed a response between members', async (t) => {
  const { cluster, follower, run, eve, leaseId, change, attach } = await setUp(t);
  const keys = names('b', 250, 60_000);
  await attach(keys);
  const list = async (store: Pick<UserStore, 'leaseTimeToLive'>) =>
    (await run(store.leaseTimeToLive(leaseId, { withKeys: true }))).keys.map(fromUtf8).join();
  t.ok((await list(cluster.client([follower.address]).kv)) === keys.join(), 'in parts');
  await change(ENABLE);
  t.ok((await list(eve)) === keys.join());
  t.equal((await run(eve.keepAliveLease(leaseId))).ttlSeconds, 600);
  t.strictSame((await run(eve.leaseList())).leaseIds, [leaseId]);
  await attach(['d'], eve);
  await run(eve.revokeLease(leaseId));
  t.equal(await list(eve), '');
});

t.test('one forbidden key is found before, between and after many permitted ones', async (t) => {
  const { run, root, eve, leaseId, change, attach } = await setUp(t);
  await attach([...names('b', 1_100), ...names('d', 1_100)]);
  await change(ENABLE);
  for (const key of ['a', 'c', 'e', 'f']) {
    await attach([key]);
    await t.rejects(run(eve.keepAliveLease(leaseId)), DENIED, key);
    await t.rejects(run(eve.revokeLease(leaseId)), DENIED, key);
    await t.rejects(attach(['b'], eve), DENIED, key);
    if (key === 'e') await run(eve.leaseList());
    else await t.rejects(run(eve.leaseList()), DENIED, key);
    const { keyValue } = await run(root.get(utf8(key)));
    await run(root.optimisticDelete(utf8(key), keyValue!.modRevision));
    await run(eve.keepAliveLease(leaseId));
  }
});

for (const call of ['keepAliveLease', 'leaseTimeToLive', 'leaseList', 'revokeLease'] as const) {
  t.test(`a follower that lags rejects ${call} as the leader would`, async (t) => {
    const steps = ['attach', 'enable', 'demote'] as const;
    for (const missed of steps) {
      const { run, eve, leaseId, change, attach, lag } = await setUp(t);
      await change({ kind: 'userGrantRole', user: 'eve', role: 'root' });
      const take = {
        attach: () => attach(['a']),
        enable: () => change(ENABLE),
        demote: () => change({ kind: 'userRevokeRole', user: 'eve', role: 'root' }),
      };
      for (const step of steps) if (step !== missed) await take[step]();
      await lag();
      await take[missed]();
      await t.rejects(
        run<unknown>(
          call === 'leaseTimeToLive' ? eve[call](leaseId, { withKeys: true }) : eve[call](leaseId),
        ),
        DENIED,
        missed,
      );
    }
  });
}

t.test('a follower that lags serves a permitted user, with the current keys', async (t) => {
  const { follower, run, eve, leaseId, change, attach, lag } = await setUp(t);
  await lag();
  await change(ENABLE);
  t.equal((await run(eve.keepAliveLease(leaseId))).ttlSeconds, 600);
  await attach(['b']);
  const { keys } = await run(follower.replica!.kv.leaseTimeToLive(leaseId, { withKeys: true }));
  t.strictSame(keys.map(fromUtf8), ['b']);
});

for (const role of ['root', 'eve']) {
  t.test(`the role ${role} renews without waiting for a follower that lags`, async (t) => {
    const { follower, run, eve, leaseId, change, attach, lag } = await setUp(t);
    await change({ kind: 'userGrantRole', user: 'eve', role }, ENABLE);
    await attach(names('b', 40, 60_000));
    await lag();
    await attach(['b']);
    const { revision } = await run(eve.keepAliveLease(leaseId));
    t.ok(revision > follower.replica!.kv.localRevision());
  });
}
