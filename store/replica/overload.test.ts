/**
 * Goal: an overloaded cluster keeps serving (R110, R111). Method: three simulated replicas whose
 * disks have slow syncs, and more writers than they can serve in time.
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { realCredentials } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { isStoreError } from '../errors';
import type { Revision } from '../kv';
import { SimReplicas } from '../test-support/sim-replicas';
import { createKvClient, withLogin } from '../wire';

const VALUE = new Uint8Array(20_000);
const NONE = 0 as Revision;

t.test(
  'writes through a follower are acknowledged or have no effect, and others pass',
  async (t) => {
    const cluster = new SimReplicas('overload', 3);
    const { simulator } = cluster;
    await cluster.startAll();
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;
    const [before] = await cluster.statuses();
    const process = simulator.process('flood');
    const flood = createKvClient({
      network: cluster.network.of(process),
      clock: process.clock,
      random: simulator.random.fork('flood'),
      endpoints: [follower.address],
      requestTimeoutMs: 2_000,
    });
    const other = cluster.client([follower.address]).kv;
    const { leaseId } = await simulator.runUntilSettled(other.grantLease(2));
    follower.faults = (step) => (step === 'walBeforeWrite' ? delay(process.clock, 80) : undefined);
    const ends = new Map<string, number>();
    const writes = Array.from({ length: 1_500 }, async (_, i) => {
      const end = await flood.optimisticPut(utf8(`flood/${i}`), VALUE, NONE).then(
        () => 'ok',
        (error: unknown) =>
          isStoreError(error) ? `${error.code} ${error.outcome} ${error.retriable}` : String(error),
      );
      ends.set(end, (ends.get(end) ?? 0) + 1);
    });
    for (let i = 0; i < 4; i++) {
      const startMs = simulator.nowMs;
      const calls = [other.keepAliveLease(leaseId), other.optimisticPut(utf8(`${i}`), VALUE, NONE)];
      t.match(await simulator.runUntilSettled(Promise.all(calls)), [
        { ttlSeconds: 2 },
        { succeeded: true },
      ]);
      t.ok(simulator.nowMs - startMs < 700, `${simulator.nowMs - startMs} virtual ms`);
    }
    await simulator.runUntilSettled(Promise.all(writes));
    await simulator.runFor(10_000);
    t.strictSame([...ends.keys()].sort(), ['STORE_OVERLOADED none true', 'ok']);
    const range = { start: utf8('flood/'), end: utf8('flood0') };
    t.equal((await simulator.runUntilSettled(other.count(range))).count, ends.get('ok'));
    t.match((await cluster.statuses())[0], { term: before!.term, leaderId: leader.memberId });
    t.strictSame(cluster.failures, []);
  },
);

t.test('with authentication, a flood is also acknowledged or has no effect', async (t) => {
  const cluster = new SimReplicas('authenticated', 3);
  const { simulator } = cluster;
  // A real hash is checked on another thread, for which virtual time does not wait.
  cluster.credentials = { ...realCredentials(4), isPassword: (a, b) => Promise.resolve(a === b) };
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  const { kv } = leader.replica!;
  await run(kv.changeAuth({ kind: 'userAdd', user: 'root', passwordHash: 'word' }));
  await run(kv.changeAuth({ kind: 'userGrantRole', user: 'root', role: 'root' }));
  await run(kv.changeAuth({ kind: 'enable', tokenSecret: 'secret' }));
  const process = simulator.process('flood');
  const flood = createKvClient({
    network: withLogin(cluster.network.of(process), { user: 'root', password: 'word' }),
    clock: process.clock,
    random: simulator.random.fork('flood'),
    endpoints: [follower.address],
    requestTimeoutMs: 2_000,
  });
  await run(flood.currentRevision());
  follower.faults = (step) => (step === 'walBeforeWrite' ? delay(process.clock, 80) : undefined);
  const put = (i: number) =>
    flood.optimisticPut(utf8(`flood/${i}`), VALUE, NONE).then(
      () => 'ok',
      (error: unknown) => (isStoreError(error) ? `${error.code} ${error.outcome}` : String(error)),
    );
  const ends = await run(Promise.all(Array.from({ length: 1_500 }, (_, i) => put(i))));
  await simulator.runFor(3_000);
  t.strictSame([...new Set(ends)].sort(), ['STORE_OVERLOADED none', 'ok']);
  const { count } = await run(flood.count({ start: utf8('flood/'), end: utf8('flood0') }));
  t.equal(count, ends.filter((end) => end === 'ok').length);
  t.equal(await cluster.leader(), leader);
});

t.test('a client whose member is stuck moves on, and loses no write', async (t) => {
  const cluster = new SimReplicas('stuck', 3);
  const { simulator } = cluster;
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const endpoints = [follower.address, follower.address, follower.address, leader.address];
  const { kv, process } = cluster.client(endpoints, { prefersLeader: false });
  t.equal((await simulator.runUntilSettled(kv.status())).memberId, follower.memberId);
  await simulator.runUntilSettled(kv.optimisticPut(utf8('first'), VALUE, NONE));
  follower.faults = (step) =>
    step === 'walBeforeWrite' ? delay(process.clock, 60_000) : undefined;
  const writes = [];
  for (let i = 0; i < 400; i++) {
    writes.push(kv.optimisticPut(utf8(`k${i}`), VALUE, NONE).then(() => 'ok', String));
    await simulator.runFor(20);
  }
  t.strictSame(new Set(await simulator.runUntilSettled(Promise.all(writes))), new Set(['ok']));
});

t.test("a client holds back its burst, in order, and the client's renewal passes it", async (t) => {
  const cluster = new SimReplicas('burst', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const member = await cluster.leader();
  const { kv, process } = cluster.client();
  const { leaseId } = await simulator.runUntilSettled(kv.grantLease(5));
  member.faults = (step) => (step === 'walBeforeWrite' ? delay(process.clock, 100) : undefined);
  const revisions: number[] = [];
  const writes = Array.from({ length: 500 }, async (_, i) => {
    revisions[i] = (await kv.optimisticPut(utf8(`k${i}`), VALUE, NONE)).revision;
  });
  await simulator.runUntilSettled(kv.keepAliveLease(leaseId));
  t.ok(revisions.length < 200, `${revisions.length} writes came first`);
  await simulator.runFor(50);
  t.ok(member.replica!.figures().proposalsPending < 200, 'the others wait in the client');
  await simulator.runUntilSettled(Promise.all(writes));
  t.ok(revisions.every((revision, i) => revision === i + 2));
});

t.test('writes that failed in an outage do not delay the next one', async (t) => {
  const cluster = new SimReplicas('outage', 1);
  const { simulator } = cluster;
  const { kv } = cluster.client();
  const put = (i: number) => kv.optimisticPut(utf8(`k${i}`), new Uint8Array(1_000_000), NONE);
  const failed = await simulator.runUntilSettled(Promise.allSettled([1, 2, 3, 4].map(put)));
  t.ok(failed.every(({ status }) => status === 'rejected'));
  await cluster.startAll();
  await cluster.leader();
  await simulator.runUntilSettled(kv.currentRevision());
  const startMs = simulator.nowMs;
  await simulator.runUntilSettled(Promise.all([5, 6].map(put)));
  t.ok(simulator.nowMs - startMs < 200);
});

t.test("a member rejects what would outlast the client's own timeout", async (t) => {
  const cluster = new SimReplicas('short timeout', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const member = await cluster.leader();
  const { clock } = member.process!;
  member.faults = (step) => (step === 'walBeforeWrite' ? delay(clock, 100) : undefined);
  const writes = Array.from({ length: 30 }, (_, i) =>
    member
      .replica!.kv.optimisticPut(utf8(`k${i}`), new Uint8Array(200_000), NONE, { timeoutMs: 100 })
      .then(
        () => 'ok',
        (error: unknown) => isStoreError(error) && error.code,
      ),
  );
  const ends = await simulator.runUntilSettled(Promise.all(writes));
  t.strictSame(new Set(ends), new Set(['ok', 'STORE_OVERLOADED']));
});
