/** Members of two foundings with the same IDs (S69). */
import t from 'tap';
import type { Disk } from '../../../base/ports/disk';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { nullLogger } from '../../../base/ports/logger';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { newMemberId } from '../../member-id';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { openIdentity } from '../records/identity';
import type { FirstStartRecord } from '../records/identity-record';
import { FoundingCheck } from './founding-check';
import { logMark } from './log-mark';

function setUp(count = 3) {
  const cluster = new SimReplicas('foundings', count, {}, { initial: 3 });
  const { simulator } = cluster;
  const members = cluster.members as [SimMember, SimMember, SimMember, SimMember];
  const found = async (founders: readonly SimMember[], keys: readonly string[]) => {
    for (const each of founders) await cluster.start(each);
    await simulator.runFor(3_000);
    for (const key of keys) {
      const put = { kind: 'put', key: utf8(key), value: utf8(key), leaseId: NO_ID } as const;
      const success = [{ ...put, withPrevious: false }];
      const txn = founders[0]!.replica!.kv.txn({ compare: [], success, failure: [] });
      await simulator.runUntilSettled(txn);
    }
    await simulator.runFor(1_000);
  };
  /** Stops the member, and gives it an empty disk. The result puts the old one back. */
  const unmount = (member: SimMember) => {
    cluster.kill(member);
    const { disk, engines } = member;
    cluster.wipe(member);
    return () => void Object.assign(member, { disk, engines });
  };
  const status = (member: SimMember) => simulator.runUntilSettled(member.replica!.status());
  const conflicts = async (member: SimMember) => (await status(member)).founding?.conflicts;
  const changeMembers = async (change: 'memberAdd' | 'memberRemove', member: SimMember) => {
    const { membership } = members[1].replica!;
    const changed =
      change === 'memberAdd'
        ? membership.memberAdd(member)
        : membership.memberRemove(member.memberId);
    await simulator.runUntilSettled(changed);
    await simulator.runFor(3_000);
  };
  return { cluster, simulator, members, found, unmount, status, conflicts, changeMembers };
}

async function writeFirstStart(disk: Disk, firstStart: FirstStartRecord): Promise<void> {
  await (await openIdentity({ disk })).update({ firstStart });
}

t.test('each side reports the other, with both revisions and numbers of keys', async (t) => {
  const { cluster, simulator, members, found, unmount, conflicts } = setUp();
  const [a, b] = members;
  await found(members, ['x', 'y', 'z']);
  const [mount] = members.map(unmount);
  await found(members, ['new']);
  t.strictSame(await conflicts(b), []);
  const mountSecond = unmount(a);
  mount!();
  await cluster.start(a);
  await simulator.runFor(3_000);
  t.strictSame(await conflicts(b), [
    'the member at r1:1 belongs to another founding of this cluster: it is at revision 4 with 3 ' +
      'keys, and r2 at revision 2 with 1 key',
  ]);
  const report = /it is at revision 2 with 1 key, and r1 at revision 4 with 3 keys/;
  t.match(await conflicts(a), [report, report]);
  cluster.kill(a);
  await simulator.runFor(11_000);
  t.strictSame(await conflicts(b), [], 'the report ends with the other member');
  await cluster.start(a);
  await simulator.runFor(3_000);
  t.equal((await conflicts(b))?.length, 1);
  cluster.kill(a);
  mountSecond();
  await cluster.start(a);
  await simulator.runFor(3_000);
  t.strictSame(await conflicts(b), [], 'or at once, if one of this founding takes its place');
});

t.test("members that have never seen each other's log do not mix foundings", async (t) => {
  const { cluster, simulator, members, found, unmount, status, conflicts } = setUp();
  const [a, b, c] = members;
  await found([a, b], ['x', 'y', 'z']);
  cluster.kill(b);
  unmount(a);
  await found([a, c], ['new']);
  cluster.kill(a);
  await cluster.start(b);
  await simulator.runFor(10_000);
  t.match(await status(b), { revision: 4, leaderId: undefined });
  t.match(await status(c), { revision: 2, leaderId: undefined });
  t.match(await conflicts(c), [/r2:1 belongs to another founding/]);
});

t.test('a survivor that the new founding does not list is reported too', async (t) => {
  const { cluster, simulator, members, found, unmount, conflicts, changeMembers } = setUp(4);
  const founders = members.slice(0, 3);
  const added = members[3];
  await found(members, ['x', 'y']);
  await changeMembers('memberAdd', added);
  cluster.kill(added);
  founders.forEach(unmount);
  await found(founders, []);
  await cluster.start(added);
  await simulator.runFor(3_000);
  t.match(await conflicts(members[0]), [/r4:1 .* revision 3 with 2 keys, and r1 at revision 1/]);
  t.match(await conflicts(added), [/it is at revision 1 with 0 keys, and r4 at revision 3/]);
});

t.test('foundings whose founders were replaced are reported too', async (t) => {
  const { cluster, simulator, members, found, unmount, conflicts, changeMembers } = setUp(5);
  const [a, b, c, ofFirst] = members;
  const ofSecond = cluster.members[4]!;
  const founders = [a, b, c];
  await found([...founders, ofFirst], ['x']);
  await changeMembers('memberAdd', ofFirst);
  for (const each of [a, c]) await changeMembers('memberRemove', each);
  cluster.kill(ofFirst);
  founders.forEach(unmount);
  await found([...founders, ofSecond], []);
  await changeMembers('memberAdd', ofSecond);
  await changeMembers('memberRemove', b);
  cluster.kill(b);
  for (const each of [a, c, ofSecond]) cluster.kill(each);
  await cluster.start(ofSecond, { address: b.address });
  await cluster.start(ofFirst);
  await simulator.runFor(3_000);
  t.match(await conflicts(ofSecond), [/r4:1 has no log in common .* another founding/]);
  t.match(await conflicts(ofFirst), [/r2:1 has no log in common .* another founding/]);
});

t.test('a member is dismissed only by its own founding', async (t) => {
  const { cluster, simulator, members, found, unmount, conflicts, changeMembers } = setUp();
  const [a, b, c] = members;
  await found(members, ['x']);
  const mounts = members.map(unmount);
  await found(members, []);
  const mountRemoved = unmount(a);
  await simulator.runFor(3_000);
  await changeMembers('memberRemove', a);
  mounts[0]!();
  await cluster.start(a);
  await simulator.runFor(3_000);
  t.strictSame(cluster.failures, []);
  t.match(await conflicts(a), [/another founding/]);

  cluster.kill(a);
  cluster.wipe(a);
  const memberId = newMemberId(simulator.random, 'voter');
  const unrelated = [logMark({ memberId, logId: '00000000000000aa' })];
  const files = a.disk.of(simulator.process('first start'));
  const record = { clusterId: '00000000000000c1', memberId: a.memberId, logs: unrelated };
  await simulator.runUntilSettled(writeFirstStart(files, record));
  await cluster.start(a, { peers: [a, b, c] });
  await simulator.runFor(3_000);
  t.strictSame(cluster.failures, [], 'nor by one that has no log in common with it');
  t.match(await conflicts(a), [/removed long ago, or is of another founding/]);

  cluster.kill(a);
  mountRemoved();
  await cluster.start(a);
  await simulator.runFor(5_000);
  t.match(cluster.failures, [{ code: 'STORE_MEMBER_REMOVED' }]);
});

t.test('before its first election, a founder accepts only the agreed logs', async (t) => {
  const { cluster, simulator, members, status } = setUp();
  const [a, b, c] = members;
  const logIdOf = ({ memberId }: SimMember) => `aa${memberId.slice(2)}`;
  const logs = members.map((each) => logMark({ ...each, logId: logIdOf(each) }));
  for (const each of [a, c]) {
    const record = { clusterId: '00000000000000c1', memberId: each.memberId, logs };
    const files = each.disk.of(simulator.process('first start'));
    await simulator.runUntilSettled(
      writeFirstStart(files, { ...record, unusedLogId: logIdOf(each) }),
    );
  }
  await cluster.start(a);
  await cluster.start(b);
  await simulator.runFor(10_000);
  t.match(await status(a), { term: 0 });
  await cluster.start(c);
  await simulator.runFor(10_000);
  t.ok((await status(a)).leaderId);
  t.match(await status(b), { term: 0 });

  for (const each of members) {
    cluster.kill(each);
    const { disk } = each;
    await simulator.runUntilSettled(disk.of(simulator.process('operator')).remove('wal'));
    cluster.wipe(each);
    await cluster.start(Object.assign(each, { disk }));
  }
  t.ok(await cluster.leader(), 'the agreement ends with the logs');
});

t.test('a member that knows only former members accepts one that knows its log', (t) => {
  const identity = { memberId: '0000000000000003', logId: '00000000000000a3' };
  const check = new FoundingCheck({
    name: 'late',
    identity,
    table: () => ({ members: new Map(), removed: new Map() }),
    agreedLogs: [logMark({ memberId: '0000000000000001', logId: '00000000000000a1' })],
    size: () => ({ revision: 1 }),
    clock: new ManualClock(),
    logger: nullLogger,
  });
  const leader = { memberId: '0000000000000002', logId: '00000000000000a2' };
  const objection = (logs: string[]) => {
    const hello = { ...leader, address: 'r2:1', founding: { logs, revision: 9 } };
    return check.objection(hello as unknown as Parameters<typeof check.objection>[0]);
  };
  t.equal(objection([logMark(leader), logMark(identity)]), undefined);
  t.match(objection([logMark(leader)]), { isProven: false });
  t.end();
});
