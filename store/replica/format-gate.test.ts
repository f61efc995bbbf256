/**
 * Goal: a full store accepts the steps of a deletion, and the format that they need is entered only
 * with the consent of every member (S59, S60).
 * Method: three replicas on simulated time, and a fourth that can join.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { Term } from '../../raft';
import type { QuotaExemption } from '../alarm';
import { MemoryEngineSet } from '../engine';
import type { StoreError } from '../errors';
import type { Revision } from '../kv';
import { HIGHEST_LIMITS } from '../limits';
import { optimisticPutTxn } from '../command/optimistic';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import { CONF, entries, SnapshotMember } from '../test-support/snapshot-member';

const HOLD = { holdFormat: true };
const ACCEPTED = 'accepted';

async function setUp(t: Test, seed: string, { isHeld = false } = {}) {
  const cluster = new SimReplicas(seed, 4, { quotaBytes: 50_000 }, { initial: 3 });
  const { simulator } = cluster;
  const [a, b, c, joiner] = cluster.members as [SimMember, SimMember, SimMember, SimMember];
  for (const member of [a, b, c]) await cluster.start(member, isHeld && member === c ? HOLD : {});
  t.teardown(() => deepEqual(cluster.failures, []));
  const settle = () => simulator.runFor(3_000);
  await settle();
  const run = <T>(promise: Promise<T>) => simulator.runUntilSettled(promise);
  const revisions = new Map<string, Revision>();
  /** Creates or updates a key. Returns `ACCEPTED`, or the error's message. */
  const put = (via: SimMember, quotaExemption?: QuotaExemption, key = 'k', bytes = 10) => {
    const { kv } = cluster.client([via.address]);
    const expected = revisions.get(key) ?? (0 as Revision);
    const write = kv.optimisticPut(utf8(key), new Uint8Array(bytes), expected, { quotaExemption });
    const accepted = write.then(({ revision }) => {
      revisions.set(key, revision);
      return ACCEPTED;
    });
    return run(accepted.catch((error: unknown) => String(error)));
  };
  const fill = async () => {
    await put(a);
    await put(a, undefined, 'filler', 60_000);
    await settle();
  };
  const formats = async () => {
    await settle();
    return (await cluster.statuses()).map(({ format }) => format?.version);
  };
  const restart = async (member: SimMember, config = {}) => {
    await cluster.stop(member);
    await cluster.start(member, config);
    await settle();
  };
  return { cluster, a, b, c, joiner, run, settle, put, fill, formats, restart };
}

t.test('only a deletion under the alarm moves the cluster to format 3 (S59)', async (t) => {
  const { cluster, a, b, c, put, fill, formats, restart } = await setUp(t, 'exempt');
  t.equal(await put(a, 'deletion'), ACCEPTED);
  t.equal(await put(a, 'deletion'), ACCEPTED, 'an update, without the alarm');
  await fill();
  t.match(await put(a, 'upkeep'), /NOSPACE/);
  t.match(await put(a, 'deletion', 'new'), /NOSPACE/);
  t.strictSame(await formats(), [2, 2, 2]);
  t.equal(await put(a, 'deletion'), ACCEPTED);
  t.strictSame(await formats(), [3, 3, 3]);
  t.equal(await put(b, 'upkeep'), ACCEPTED);
  t.match(await put(b), /NOSPACE/);
  t.match(await put(b, 'upkeep', 'new'), /NOSPACE/, 'a create is never exempt');
  await restart(a, HOLD);
  cluster.kill(c);
  t.strictSame(await formats(), [3, 3], 'for good');
  t.equal(await put(a, 'deletion'), ACCEPTED, 'and no member is asked again');
});

t.test('one member holds the cluster at format 1, and then at 2 (S60)', async (t) => {
  const world = await setUp(t, 'hold', { isHeld: true });
  const { cluster, a, b, c, put, fill, formats, restart } = world;
  for (const member of [a, b, c]) t.equal(await put(member), ACCEPTED, 'without a session');
  t.strictSame(await formats(), [1, 1, 1]);
  t.strictSame((await cluster.statuses())[2]?.format, {
    version: 1,
    isHeld: true,
    oldestRelease: '0.1.0',
  });
  await restart(c);
  await fill();
  await restart(c, HOLD);
  for (const member of [a, b, c]) {
    t.match(await put(member, 'deletion'), /NOSPACE.*format 3, but r3 runs with --hold-format/);
  }
  t.strictSame(await formats(), [2, 2, 2]);
  await restart(c);
  t.equal(await put(a, 'deletion'), ACCEPTED);
});

t.test('a member that is down may come back with a hold (S60)', async (t) => {
  const { cluster, a, c, put, fill, formats, settle } = await setUp(t, 'down');
  await fill();
  cluster.kill(c);
  await settle();
  t.match(await put(a, 'deletion'), /format 3, but r3 is not connected/);
  t.strictSame(await formats(), [2, 2]);
});

t.test('a learner holds the cluster, before and after its snapshot (S60)', async (t) => {
  const { cluster, a, joiner, run, put, fill, formats } = await setUp(t, 'joiner');
  await fill();
  const { memberId, name, address } = joiner;
  await run(cluster.client([a.address]).kv.memberAdd({ memberId, name, address }));
  await formats();
  t.match(await put(a, 'deletion'), /r4 is not connected/);
  await cluster.start(joiner, HOLD);
  t.strictSame(await formats(), [2, 2, 2, 2]);
  t.match(await put(a, 'deletion'), /r4 runs with --hold-format/);
});

t.test('a member that lags catches up before it moves the format (S60)', async (t) => {
  const world = await setUp(t, 'lag', { isHeld: true });
  const { cluster, a, b, c, joiner, run, formats, restart } = world;
  await restart(c);
  const leader = await cluster.leader();
  const follower = [a, b, c].find((member) => member !== leader)!;
  const { memberId, name, address } = joiner;
  await run(leader.replica!.kv.membership.memberAdd({ memberId, name, address }));
  const { members } = await run(follower.replica!.kv.membership.memberList());
  t.equal(members.length, 3, 'the follower has not heard of the fourth');
  t.equal(await run(follower.replica!.kv.openSession()), undefined);
  t.strictSame(await formats(), [1, 1, 1]);
});

t.test('an exempt entry moves the format even if it is fenced out (S59)', async (t) => {
  const { applier, state } = await SnapshotMember.open(new MemoryEngineSet({ location: 'fenced' }));
  const txn = optimisticPutTxn(utf8('k'), utf8('v'), 0 as Revision);
  const [entry] = entries(0, [{ kind: 'txn', txn, isQuotaExempt: true }]);
  const revision = state.current.revision();
  await applier.apply([{ ...entry!, term: 2 as Term }], CONF);
  t.strictSame([state.current.revision(), state.current.schema()], [revision, 3]);
});

t.test('a raised limit of operations waits for members that may be older (S25)', async (t) => {
  const { cluster, a, b, c, run, restart } = await setUp(t, 'limits', { isHeld: true });
  const send = (via: SimMember, count: number, bytes = 1) => {
    const success = Array.from({ length: count }, (_, i) => {
      const { success: puts } = optimisticPutTxn(
        utf8(`k${i}`),
        new Uint8Array(bytes),
        0 as Revision,
      );
      return puts[0]!;
    });
    const write = via.replica!.kv.txn({ compare: [], success, failure: [] });
    return run(write.then(() => ACCEPTED, String));
  };
  await restart(a, { limits: { operationsPerTxnMax: 200, requestBytesMax: 2_000 } });
  t.match(await send(a, 200), /more than 128 operations/);
  await restart(c);
  t.equal(await send(a, 200), ACCEPTED);
  t.match(await send(a, 201), /more than 200 operations/);
  t.match(await send(a, 1, 2_000), /more than 2000 bytes/);
  t.match(await send(b, 200), /more than 128 operations/, 'each member has its own limit');
  const all = { start: utf8('k'), end: undefined };
  for (const { replica } of cluster.members.slice(0, 3)) {
    t.equal((await run(replica!.kv.count(all))).count, 200, 'but all apply the same');
  }
});

t.test('under a hold, a member that may be older counts while it is down (S25)', async (t) => {
  const { cluster, a, c, run, restart, settle } = await setUp(t, 'old down', { isHeld: true });
  await restart(a, { ...HOLD, limits: { ...HIGHEST_LIMITS, operationsPerTxnMax: 200 } });
  cluster.kill(c);
  await settle();
  const success = Array.from(
    { length: 200 },
    (_, i) => optimisticPutTxn(utf8(`k${i}`), utf8('v'), 0 as Revision).success[0]!,
  );
  const write = a.replica!.kv.txn({ compare: [], success, failure: [] });
  t.match(await run(write.then(() => ACCEPTED, String)), /more than 128 operations/);
});

for (const [what, count, bytes] of [
  ['operations', 1_025, 1],
  ['bytes', 1, 1_572_864],
] as const) {
  t.test(`more ${what} than 0.5.0 takes need format 4 (S25)`, async (t) => {
    const { cluster, a, b, c, run, put, formats, restart } = await setUp(t, what);
    const success = Array.from(
      { length: count },
      (_, i) => optimisticPutTxn(utf8(`k${i}`), new Uint8Array(bytes), 0 as Revision).success[0]!,
    );
    const send = (via: SimMember, isRepeat = false) => {
      const write = via.replica!.kv.txn({ compare: [], success, failure: [] }, { isRepeat });
      return run(
        write.then(
          () => ACCEPTED,
          (error: unknown) => `${(error as StoreError).outcome}: ${(error as StoreError).message}`,
        ),
      );
    };
    await put(a);
    for (const member of [a, b, c]) await restart(member, { quotaBytes: 1e9 });
    await restart(a, { limits: HIGHEST_LIMITS, quotaBytes: 1e9 });
    cluster.kill(c);
    t.strictSame(await formats(), [2, 2]);
    t.match(await send(a), /^none: .*format 4, but r3 is not connected/);
    t.match(await send(a, true), /^unknown/, 'a member that is ahead may have taken it');
    t.match(await send(b, true), /^unknown/, 'or one with higher limits');
    await cluster.start(c, { quotaBytes: 1e9 });
    t.strictSame(await formats(), [2, 2, 2], 'the setting alone moves nothing');
    t.equal(await send(a), ACCEPTED);
    t.strictSame(await formats(), [4, 4, 4]);
    cluster.kill(c);
    t.equal(await send(a), ACCEPTED, 'no member is asked again');
  });
}

t.test('compares that no entry can hold are rejected (S25)', async (t) => {
  const { a, run, restart } = await setUp(t, 'compares');
  await restart(a, { limits: HIGHEST_LIMITS });
  const txn = optimisticPutTxn(utf8('k'), utf8('v'), 0 as Revision);
  const nested = { compare: Array(1_000).fill(txn.compare[0]) as never, success: [], failure: [] };
  const failure = Array(1_000).fill({ kind: 'txn', txn: nested }) as never;
  await t.rejects(run(a.replica!.kv.txn({ ...txn, failure })), /it has 1000001 compares/);
});

t.test('a change of a role stays within the entries of 0.5.0 (S25)', async (t) => {
  const { a, run, restart } = await setUp(t, 'role');
  await restart(a, { limits: HIGHEST_LIMITS, quotaBytes: 1e9 });
  const grant = (bytes: number) => {
    const permission = { kind: 'read', range: { key: new Uint8Array(bytes) } } as const;
    return run(a.replica!.kv.changeAuth({ kind: 'roleGrantPermission', role: 'r', permission }));
  };
  await run(a.replica!.kv.changeAuth({ kind: 'roleAdd', role: 'r' }));
  await t.resolves(grant(100));
  await t.rejects(grant(2 * 1024 * 1024), { code: 'STORE_TOO_LARGE' });
});
