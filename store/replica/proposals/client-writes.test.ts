/**
 * Goal: a member lets the writes into the log that the alarms and its limits allow, with the marks
 * that they need, and asks no other member for consent (S25, S59, S60).
 * Method: three replicas on simulated time.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { QuotaExemption } from '../../alarm';
import { optimisticPutTxn } from '../../command';
import type { Revision, Txn } from '../../kv';
import { HIGHEST_LIMITS } from '../../limits';
import { ScriptedProposer } from '../../test-support/scripted-proposer';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { PendingProposals } from './pending-proposals';
import { isAlwaysBounded } from './txn-size';

const ACCEPTED = 'accepted';

async function setUp(t: Test, seed: string) {
  const cluster = new SimReplicas(seed, 3, { quotaBytes: 50_000 });
  const { simulator } = cluster;
  const [a, b, c] = cluster.members as [SimMember, SimMember, SimMember];
  await cluster.startAll();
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
  const restart = async (member: SimMember, config = {}) => {
    await cluster.stop(member);
    await cluster.start(member, config);
    await settle();
  };
  const send = (via: SimMember, txn: Txn) =>
    run(via.replica!.kv.txn(txn).then(() => ACCEPTED, String));
  return { cluster, a, b, c, run, settle, put, fill, restart, send };
}

function puts(count: number, bytes = 1): Txn {
  const success = Array.from(
    { length: count },
    (_, i) => optimisticPutTxn(utf8(`k${i}`), new Uint8Array(bytes), 0 as Revision).success[0]!,
  );
  return { compare: [], success, failure: [] };
}

t.test('a full store accepts exempt updates, even while a member is down (S59)', async (t) => {
  const { cluster, a, b, c, put, fill, settle } = await setUp(t, 'exempt');
  await fill();
  cluster.kill(c);
  await settle();
  t.equal(await put(a, 'upkeep'), ACCEPTED);
  t.equal(await put(b, 'deletion'), ACCEPTED);
  t.match(await put(b), /NOSPACE/);
  t.match(await put(b, 'deletion', 'new'), /NOSPACE/, 'no deletion creates a key');
  t.equal(await put(b, 'upkeep', 'new'), ACCEPTED);
});

t.test('an entry has an exemption only under the alarm (S59)', async (t) => {
  const proposer = new ScriptedProposer();
  const proposals = new PendingProposals({
    proposer,
    clock: new ManualClock(),
    memberId: '0000000000000001',
    incarnation: 1,
    deadlineMs: 1_000,
    state: { current: { alarms: () => [], members: () => ({ members: new Map() }) } } as never,
    checked: (read) => read,
  });
  const written = proposals.writePut(puts(1), { quotaExemption: 'deletion' }, false);
  t.strictSame(
    proposer.proposed.map(({ command }) => command.kind === 'txn' && !command.isQuotaExempt),
    [true],
  );
  proposals.stop();
  await t.rejects(written);
});

t.test('each member has its own limits, but all apply the same (S25)', async (t) => {
  const { cluster, a, b, run, restart, send } = await setUp(t, 'limits');
  await restart(a, { limits: { operationsPerTxnMax: 200, requestBytesMax: 2_000 } });
  t.equal(await send(a, puts(200)), ACCEPTED);
  t.match(await send(a, puts(201)), /more than 200 operations/);
  t.match(await send(a, puts(1, 2_000)), /more than 2000 bytes/);
  t.match(await send(b, puts(200)), /more than 128 operations/);
  const repeat = b.replica!.kv.txn(puts(200), { isRepeat: true });
  const error = await run(repeat.catch((thrown: unknown) => thrown));
  t.match(error, { outcome: 'unknown' }, 'another member may have taken it');
  const all = { start: utf8('k'), end: undefined };
  for (const { replica } of cluster.members) {
    t.equal((await run(replica!.kv.count(all))).count, 200);
  }
});

t.test('a member that is down keeps back no write (S60)', async (t) => {
  const { cluster, a, b, c, run, settle, restart, send } = await setUp(t, 'no consent');
  await restart(a, { limits: HIGHEST_LIMITS, quotaBytes: 1e9 });
  await restart(b, { quotaBytes: 1e9 });
  cluster.kill(c);
  await settle();
  t.ok(await run(a.replica!.kv.openSession()));
  t.equal(await send(a, puts(1_025)), ACCEPTED);
  t.equal(await send(a, puts(1, 1_572_864)), ACCEPTED);
  const { format } = await run(a.replica!.status());
  t.strictSame(format, { version: 5, oldestRelease: '0.10.0' });
});

t.test('compares that no entry can hold are rejected (S25)', async (t) => {
  const { a, run, restart } = await setUp(t, 'compares');
  await restart(a, { limits: HIGHEST_LIMITS });
  const txn = optimisticPutTxn(utf8('k'), utf8('v'), 0 as Revision);
  const nested = { compare: Array(1_000).fill(txn.compare[0]) as never, success: [], failure: [] };
  const failure = Array(1_000).fill({ kind: 'txn', txn: nested }) as never;
  await t.rejects(run(a.replica!.kv.txn({ ...txn, failure })), /it has 1000001 compares/);
});

t.test('a change of a role has a fixed size limit (S25)', async (t) => {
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

t.test('a transaction is measured first only if its pairs may be too large', (t) => {
  const isBounded = (txn: Txn, largestBytes: number) =>
    isAlwaysBounded(txn, { index: { largestBytes } as never });
  const mib = 1024 * 1024;
  t.equal(isBounded(puts(128), 100_000), true);
  t.equal(isBounded(puts(20), 3 * mib), true);
  t.equal(isBounded(puts(20), 4 * mib), false);
  const large = { ...puts(1).success[0], value: new Uint8Array(4 * mib) } as Txn['success'][0];
  const nested = { kind: 'txn', txn: { ...puts(0), failure: [large] } } as const;
  t.equal(isBounded({ ...puts(19), failure: [nested] }, 0), false, 'it may return its own put');
  t.end();
});
