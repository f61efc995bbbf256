/** Leases while apply, disks or whole members are slow. Real replicas run on virtual time. */
import t, { type Test } from 'tap';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { delay } from '../../../base/ports/clock';
import type { TxnKv } from '../../kv';
import type { ReplicaConfig } from '..';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { UserStore } from '../../wire';

const leaseId = '0000000000000007';
const ALL = { start: new Uint8Array(0), end: undefined };

async function setUp(t: Test, size = 3, config: Partial<ReplicaConfig> = {}) {
  const cluster = new SimReplicas(t.name, size, config);
  const { simulator } = cluster;
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((each) => each !== leader) ?? leader;
  const run = <T>(promise: Promise<T>) => simulator.runUntilSettled(promise, 60_000);
  const near = leader.replica!.kv;
  const far = follower.replica!.kv;
  await run(far.currentRevision());
  /** Holds the next apply of these members for `ms`, and makes a write that meets it. */
  const stall = (ms: number, members: readonly SimMember[] = cluster.members) => {
    const untilMs = simulator.nowMs + ms;
    for (const member of members) {
      member.faults = (step) =>
        step === 'applyBeforeBatch' && simulator.nowMs < untilMs
          ? delay(member.process!.clock, untilMs - simulator.nowMs)
          : undefined;
    }
    attach(near, '0000000000000000', 'other').catch(() => undefined);
  };
  /** Renews every 500 ms for `ms`, and checks that each renewal succeeds within `withinMs`. */
  const keep = async (kv: Pick<TxnKv, 'keepAliveLease'>, ms: number, withinMs = 100) => {
    const faults: string[] = [];
    for (const endMs = simulator.nowMs + ms; simulator.nowMs < endMs;) {
      const sentMs = simulator.nowMs;
      const { ttlSeconds } = await run(kv.keepAliveLease(leaseId));
      const tookMs = simulator.nowMs - sentMs;
      if (ttlSeconds === 0 || tookMs > withinMs) faults.push(`TTL ${ttlSeconds} in ${tookMs} ms`);
      await simulator.runFor(500);
    }
    t.strictSame(faults, []);
  };
  const has = async (key: string, kv = far) =>
    (await run(kv.get(utf8(key)))).keyValue !== undefined;
  t.teardown(() => {
    if (cluster.failures.length > 0) throw cluster.failures[0];
  });
  return { cluster, simulator, leader, near, far, run, stall, keep, has };
}

function attach(kv: Pick<TxnKv, 'txn'>, leaseId: string, ...keys: readonly string[]) {
  const put = { kind: 'put', value: utf8(''), leaseId, withPrevious: false } as const;
  const success = keys.map((key) => ({ ...put, key: utf8(key) }));
  return kv.txn({ compare: [], success, failure: [] });
}

for (const via of ['near', 'far'] as const) {
  t.test(`an expiry spares the next grant of its id, sent from ${via} (S40)`, async (t) => {
    const world = await setUp(t);
    const { simulator, leader, run, stall, has } = world;
    const kv = world[via];
    await run(kv.grantLease(2, { leaseId }));
    await simulator.runFor(1_500);
    stall(2_000, [leader]);
    const replaced = [kv.revokeLease(leaseId), kv.grantLease(3_600, { leaseId })];
    await run(Promise.all([...replaced, attach(kv, leaseId, 'key')]));
    await simulator.runFor(5_000);
    t.ok(await has('key'));
  });
}

t.test('an expiry spares the next grant at every moment around the deadline (S40)', async (t) => {
  const { simulator, near, far, run } = await setUp(t);
  const { clock } = simulator.process('client');
  const replace = async (i: number): Promise<number> => {
    const kv = i % 2 === 0 ? near : far;
    const id = (i + 1).toString(16).padStart(16, '0');
    await kv.grantLease(2, { leaseId: id });
    await delay(clock, 2_080 + i / 4);
    const calls = [kv.revokeLease(id), kv.grantLease(3_600, { leaseId: id }), attach(kv, id, id)];
    return (await Promise.allSettled(calls))[2]?.status === 'fulfilled' ? 1 : 0;
  };
  const acknowledged = await run(Promise.all(Array.from({ length: 160 }, (_, i) => replace(i))));
  await simulator.runFor(1_000);
  t.strictSame(new Set(acknowledged), new Set([1]));
  t.equal((await run(far.count(ALL))).count, 160);
});

t.test('a checkpoint does not shorten the next grant of its id (S40)', async (t) => {
  const { cluster, simulator, leader, far, run, stall } = await setUp(t, 3, {
    leaseCheckpointMs: 1_000,
  });
  await run(far.grantLease(5, { leaseId }));
  await simulator.runFor(500);
  stall(60_000, [leader]);
  await run(Promise.all([far.revokeLease(leaseId), far.grantLease(3_600, { leaseId })]));
  // The first checkpoint may round up to the whole TTL, and is then left out.
  await simulator.runFor(2_000);
  cluster.kill(leader);
  t.ok((await run(far.leaseTimeToLive(leaseId))).remainingSeconds > 3_590);
});

t.test('grants of an id that is taken delay neither its renewal nor its expiry', async (t) => {
  const { simulator, leader, far, run, stall, keep, has } = await setUp(t);
  await run(far.grantLease(2, { leaseId }));
  await run(attach(far, leaseId, 'key'));
  stall(60_000, [leader]);
  await t.rejects(run(far.grantLease(2, { leaseId })), { code: 'STORE_LEASE_EXISTS' });
  await keep(far, 3_000);
  await simulator.runFor(2_000);
  t.notOk(await has('key'));
});

for (const size of [1, 3]) {
  t.test(`a stalled apply delays no renewal on ${size} members (S42)`, async (t) => {
    const { far, run, stall, keep, has } = await setUp(t, size);
    await run(far.grantLease(2, { leaseId }));
    await run(attach(far, leaseId, 'key'));
    stall(20_000);
    await keep(far, 21_000);
    t.ok(await has('key'));
  });

  t.test(`stalled disks delay no renewal on ${size} members (S42)`, async (t) => {
    const { cluster, near, far, run, keep } = await setUp(t, size);
    await run(far.grantLease(2, { leaseId }));
    for (const { disk } of cluster.members) {
      disk.conditions.latencyMinMs = disk.conditions.latencyMaxMs = 10_000;
    }
    attach(near, leaseId, 'key').catch(() => undefined);
    await keep(far, 15_000);
  });

  t.test(`a paused leader of ${size} reads its renewals before it expires (S43)`, async (t) => {
    const { cluster, simulator, leader, run, has } = await setUp(t, size);
    const { kv } = cluster.client([leader.address]);
    await run(kv.grantLease(2, { leaseId }));
    await run(attach(kv, leaseId, 'key'));
    await simulator.runFor(1_950);
    leader.process!.pause();
    await simulator.runFor(100);
    const renewal = kv.keepAliveLease(leaseId);
    await simulator.runFor(size === 1 ? 3_000 : 50);
    leader.process!.resume();
    t.equal((await run(renewal)).ttlSeconds, 2);
    await simulator.runFor(1_000);
    t.ok(await has('key'));
  });
}

t.test('a new leader renews before it has applied an entry of its term (S42)', async (t) => {
  const { cluster, simulator, leader, far, run, stall, keep, has } = await setUp(t);
  await run(far.grantLease(2, { leaseId }));
  await run(attach(far, leaseId, 'key'));
  await simulator.runFor(500);
  stall(10_000);
  await simulator.runFor(100);
  cluster.kill(leader);
  await cluster.leader();
  await keep(far, 11_000);
  t.ok(await has('key'));
  await simulator.runFor(2_000);
  t.notOk(await has('key'), 'and its timers run afterwards');
});

t.test('a new leader counts the checkpoints that it has not applied (S41)', async (t) => {
  const world = await setUp(t, 3, { leaseCheckpointMs: 4_000 });
  const { cluster, simulator, leader, far, run, stall, has } = world;
  await run(far.grantLease(10, { leaseId }));
  await run(attach(far, leaseId, 'key'));
  await simulator.runFor(3_500);
  stall(3_000);
  await simulator.runFor(1_000);
  cluster.kill(leader);
  await cluster.leader();
  const sentMs = simulator.nowMs;
  t.equal((await run(far.keepAliveLease(leaseId))).ttlSeconds, 10);
  t.ok(simulator.nowMs - sentMs < 200, 'the full TTL is committed, and need not be applied');
  await simulator.runFor(9_700);
  t.ok(await has('key'));
});

t.test('a renewal promises the full TTL only once the log has it (S41)', async (t) => {
  const { cluster, simulator, near, run } = await setUp(t, 3, { leaseCheckpointMs: 1_000 });
  await run(near.grantLease(60, { leaseId }));
  await simulator.runFor(5_500);
  for (const { disk } of cluster.members) {
    disk.conditions.latencyMinMs = disk.conditions.latencyMaxMs = 150;
  }
  const sentMs = simulator.nowMs;
  await run(near.keepAliveLease(leaseId));
  t.ok(simulator.nowMs - sentMs >= 150);
});

t.test('a renewal that has arrived holds off the expiry until its round ends (S43)', async (t) => {
  const { cluster, simulator, near, run, has } = await setUp(t);
  await run(near.grantLease(2, { leaseId }));
  const dueMs = simulator.nowMs + 2_000;
  await run(attach(near, leaseId, 'key'));
  cluster.network.conditions.delayMinMs = cluster.network.conditions.delayMaxMs = 40;
  await simulator.runFor(dueMs + 60 - simulator.nowMs);
  t.equal((await run(near.keepAliveLease(leaseId))).ttlSeconds, 2);
  await simulator.runFor(1_000);
  t.ok(await has('key'));
});

t.test('a renewal sees the grants and revokes that its leader has not applied', async (t) => {
  const { leader, far, run, stall } = await setUp(t);
  stall(500, [leader]);
  await run(far.grantLease(60, { leaseId }));
  t.equal((await run(far.keepAliveLease(leaseId))).ttlSeconds, 60);
  stall(500, [leader]);
  await run(far.revokeLease(leaseId));
  t.equal((await run(far.keepAliveLease(leaseId))).ttlSeconds, 0, 'S43, S44');
});

t.test('a stalled apply neither delays nor widens the renewals of a user (S51)', async (t) => {
  const { leader, near, far, run, stall, keep } = await setUp(t);
  const range = { start: utf8('own/'), end: prefixRangeEnd(utf8('own/')) };
  await run(near.changeAuth({ kind: 'roleAdd', role: 'eve' }));
  const permission = { kind: 'readWrite', range } as const;
  await run(near.changeAuth({ kind: 'roleGrantPermission', role: 'eve', permission }));
  for (const user of ['root', 'eve']) {
    await run(near.changeAuth({ kind: 'userAdd', user, passwordHash: 'x' }));
    await run(near.changeAuth({ kind: 'userGrantRole', user, role: user }));
  }
  await run(far.grantLease(2, { leaseId }));
  await run(near.currentRevision());
  const eve = new UserStore(far, {
    identify: ({ revision }) => ({ user: 'eve', authRevision: revision }),
  });
  stall(500, [leader]);
  await run(far.changeAuth({ kind: 'enable', tokenSecret: 'secret' }));
  const unchecked = near.keepAliveLease(leaseId, { isUnchecked: true });
  await t.rejects(run(unchecked), { code: 'STORE_AUTH_REFUSED' });
  stall(20_000, [leader]);
  await run(attach(eve, leaseId, 'own/key'));
  await keep(eve, 10_000);
  await run(attach(far, leaseId, 'forbidden'));
  await t.rejects(run(eve.keepAliveLease(leaseId)), { code: 'STORE_AUTH_REFUSED' });
});

t.test(
  'a mass expiry goes in steps, between which writes and other expiries pass (S67)',
  async (t) => {
    const { cluster, simulator, near, run } = await setUp(t, 1);
    const granted = await run(Promise.all(Array.from({ length: 12 }, () => near.grantLease(60))));
    for (const [i, lease] of granted.entries()) {
      for (let at = 0; at < 600; at += 100) {
        const keys = Array.from({ length: 100 }, (_, n) => `event/${at + n}/${i}`);
        await run(attach(near, lease.leaseId, ...keys));
      }
    }
    await run(Promise.all(granted.map((lease) => near.keepAliveLease(lease.leaseId))));
    await simulator.runFor(59_500);
    await run(near.grantLease(1, { leaseId }));
    await run(attach(near, leaseId, 'lock'));
    const [member] = cluster.members;
    member!.faults = (step) =>
      step === 'applyBeforeBatch' ? delay(member!.process!.clock, 300) : undefined;
    const events = { start: utf8('event/'), end: prefixRangeEnd(utf8('event/')) };
    const left = [7_200];
    let leftWithoutLock = 0;
    while (left.at(-1) !== 0) {
      const put = await run(attach(near, '0000000000000000', 'other'));
      const at = { revision: put.revision };
      left.push((await run(near.count(events, at))).count);
      if ((await run(near.get(utf8('lock'), at))).keyValue === undefined) {
        leftWithoutLock ||= left.at(-1)!;
      }
    }
    const expiredPerPut = left.slice(1).map((count, i) => left[i]! - count);
    t.ok(Math.max(...expiredPerPut) <= 1_200, expiredPerPut.join());
    t.ok(leftWithoutLock >= 3_600, `the lock ended with ${leftWithoutLock} keys left`);
  },
);

t.test('changes of roles delay no renewal while authentication is off (S42)', async (t) => {
  const { near, far, run, stall, keep } = await setUp(t);
  await run(far.grantLease(2, { leaseId }));
  stall(20_000);
  near.changeAuth({ kind: 'roleAdd', role: 'late' }).catch(() => undefined);
  await keep({ keepAliveLease: (id) => far.keepAliveLease(id, { isUnchecked: true }) }, 10_000);
});

t.test('a lease outlasts a change of roles that its renewals must wait for (S43)', async (t) => {
  const { simulator, near, run, stall, has } = await setUp(t);
  await run(near.changeAuth({ kind: 'userAdd', user: 'root', passwordHash: 'x' }));
  await run(near.changeAuth({ kind: 'userGrantRole', user: 'root', role: 'root' }));
  await run(near.changeAuth({ kind: 'enable', tokenSecret: 'secret' }));
  const root = new UserStore(near, {
    identify: ({ revision }) => ({ user: 'root', authRevision: revision }),
  });
  await run(near.grantLease(2, { leaseId }));
  await run(attach(near, leaseId, 'key'));
  stall(20_000);
  near.changeAuth({ kind: 'roleAdd', role: 'late' }).catch(() => undefined);
  await simulator.runFor(500);
  const renew = () => run(root.keepAliveLease(leaseId)).catch(() => undefined);
  while ((await renew()) === undefined) await simulator.runFor(300);
  t.ok(await has('key'));
});

t.test('expiries keep up on a slow disk (S67)', async (t) => {
  const { cluster, simulator, near, run } = await setUp(t, 1);
  for (let i = 0; i < 100; i++) {
    await run(near.grantLease(20));
    await simulator.runFor(100);
  }
  const { conditions } = cluster.members[0]!.disk;
  conditions.latencyMinMs = conditions.latencyMaxMs = 300;
  await simulator.runFor(22_000);
  t.strictSame((await run(near.leaseList())).leaseIds, []);
});

t.test('a lease that is renewed while it waits for its step does not expire (S40)', async (t) => {
  const { simulator, near, run, stall } = await setUp(t, 1);
  const ids = Array.from({ length: 300 }, (_, i) => (i + 1).toString(16).padStart(16, '0'));
  await run(Promise.all(ids.map((id) => near.grantLease(5, { leaseId: id }))));
  await simulator.runFor(4_900);
  stall(2_000);
  await simulator.runFor(500);
  const renewals = ids.map((id) => near.keepAliveLease(id));
  const ttls = (await run(Promise.all(renewals))).map(({ ttlSeconds }) => ttlSeconds);
  await simulator.runFor(1_000);
  const renewed = ids.filter((_, i) => ttls[i] === 5);
  t.ok(renewed.length > 0 && renewed.length < 300, 'only the first step was in the log');
  t.strictSame((await run(near.leaseList())).leaseIds.toSorted(), renewed);
});

t.test('an expiry that the log rejects is tried again', async (t) => {
  const { cluster, simulator, leader, near, far, run, has } = await setUp(t);
  await run(near.grantLease(2, { leaseId }));
  await run(attach(near, leaseId, 'key'));
  await simulator.runFor(2_000);
  // A leader takes no entry during a transfer, and this one cannot succeed.
  const target = cluster.members.find((each) => each !== leader && each.replica!.kv !== far)!;
  target.process!.pause();
  await run(near.transferLeadership(target.memberId));
  t.ok(await has('key'));
  await simulator.runFor(1_500);
  t.notOk(await has('key'));
});

t.test('a rejected revoke does not keep the next lease of its id out of the journal', async (t) => {
  const cluster = new SimReplicas(t.name, 1);
  const { simulator } = cluster;
  const recorded = new Map<string, number>();
  cluster.members[0]!.leaseJournal = {
    recover: () => new Map(),
    begin: () => undefined,
    extend: (id, leftMs) => recorded.set(id, leftMs),
    forget: (id) => recorded.delete(id),
    onExpiry: () => undefined,
  };
  await cluster.startAll();
  const { kv } = (await cluster.leader()).replica!;
  const revoking = simulator.runUntilSettled(kv.revokeLease(leaseId));
  await t.rejects(revoking, { code: 'STORE_LEASE_NOT_FOUND' });
  await simulator.runUntilSettled(kv.grantLease(60, { leaseId }));
  t.same([...recorded], [[leaseId, 60_000]]);
});
