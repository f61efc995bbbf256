/**
 * Membership changes on real replicas in virtual time: learners, promotion, leader removal, error
 * messages, and IDs that are never reused (R54, R56, R57, R58, R59, R66).
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { KeelsonError } from '../../../base/error';
import { RAFT_UP } from '../../../raft';
import type { MemberList } from '../../membership';
import type { Revision } from '../../kv';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { createKvClient, type KvClient } from '../../wire';

const JOINER = 4;
/** Three members that begin, and one that joins. */
async function cluster(
  seed: string,
): Promise<{ sim: SimReplicas; kv: KvClient; joiner: SimMember }> {
  const sim = new SimReplicas(seed, JOINER, {}, { initial: 3 });
  for (const member of sim.members.slice(0, 3)) await sim.start(member);
  await sim.leader();
  const { kv } = sim.client(sim.endpoints.slice(0, 3));
  return { sim, kv, joiner: sim.members[3] as SimMember };
}

const addressOf = ({ memberId, name, address }: SimMember) => ({ memberId, name, address });
const put = (kv: KvClient, key: string) => kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision);
const roles = ({ members }: MemberList): string =>
  members.map(({ name, role }) => `${name} ${role}`).join(', ');

async function refusal(promise: Promise<unknown>): Promise<string> {
  try {
    await promise;
    return 'was not refused';
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error;
    return `${String(error.code)}: ${error.message}`;
  }
}

async function untilPromoted(sim: SimReplicas, kv: KvClient, id: string): Promise<MemberList> {
  for (let i = 0; i < 100; i++) {
    const asked = refusal(kv.memberPromote(id));
    if ((await sim.simulator.runUntilSettled(asked)) === 'was not refused') break;
    await sim.simulator.runFor(50);
  }
  return sim.simulator.runUntilSettled(kv.memberList());
}

t.test('a member is added, catches up, is promoted and counts (R58, R59)', async (t) => {
  const { sim, kv, joiner } = await cluster('add');
  const { simulator } = sim;
  await simulator.runUntilSettled(put(kv, 'a'));
  const added = await simulator.runUntilSettled(kv.memberAdd(addressOf(joiner)));
  t.match(roles(added), /r4 learner/);
  const early = await simulator.runUntilSettled(refusal(kv.memberPromote(joiner.memberId)));
  t.match(early, /STORE_MEMBER_REFUSED: Cannot promote r4: it has 0 of \d+ entries \(0 %\).*90 %/);
  await sim.start(joiner);
  t.match(roles(await untilPromoted(sim, kv, joiner.memberId)), /r4 voter/);
  await simulator.runFor(300);
  const tables = sim.members.map(({ replica }) => replica!.kv.membership.memberList());
  const lists = await simulator.runUntilSettled(Promise.all(tables));
  t.equal(new Set(lists.map(roles)).size, 1, 'all members list the same');
  for (const list of lists) {
    t.ok(
      list.members.every(({ logId }) => logId !== undefined),
      'each knows all logs (R66)',
    );
  }
  sim.kill(joiner);
  await sim.start(joiner);
  await simulator.runFor(500);
  const again = await simulator.runUntilSettled(joiner.replica!.kv.membership.memberList());
  t.equal(roles(again), roles(lists[0]!), 'also after a restart');
  t.same(sim.failures, []);
});

t.test('without the strict checks, a learner must still catch up (R58)', async (t) => {
  const raft = { ...RAFT_UP, isStrictReconfigOn: false };
  const sim = new SimReplicas('loose', 2, { raft }, { initial: 1 });
  const [sole, joiner] = sim.members as [SimMember, SimMember];
  const ask = (promise: Promise<unknown>) => sim.simulator.runUntilSettled(refusal(promise));
  await sim.start(sole);
  await sim.simulator.runFor(2_000);
  const { kv } = sim.client(sim.endpoints.slice(0, 1));
  await ask(kv.memberAdd(addressOf(joiner)));
  t.match(await ask(kv.memberPromote(joiner.memberId)), /Cannot promote r2: it has 0 of/);
  t.equal(await ask(put(kv, 'a')), 'was not refused', 'the quorum is intact');
  await sim.start(joiner);
  t.match(roles(await untilPromoted(sim, kv, joiner.memberId)), /r2 voter/);
});

t.test('a removed leader hands over and exits, and no write fails (R54)', async (t) => {
  const { sim, kv } = await cluster('remove');
  const { simulator } = sim;
  const leader = await sim.leader();
  const isConnected = () => leader.replica!.peers().every((peer) => peer.isConnected);
  await simulator.runUntil('the third member has connected', isConnected);
  await simulator.runUntilSettled(put(kv, 'before'));
  const removing = kv.memberRemove(leader.memberId);
  const writing = Promise.all(Array.from({ length: 20 }, (_, i) => put(kv, `k${i}`)));
  const list = await simulator.runUntilSettled(removing);
  t.equal(list.members.length, 2);
  await simulator.runUntilSettled(writing);
  await simulator.runUntil('it ends', () => sim.failures.length > 0, 5_000);
  t.match(sim.failures, [{ code: 'STORE_MEMBER_REMOVED' }]);
  t.equal((await simulator.runUntilSettled(put(kv, 'after'))).succeeded, true);
  const same = await simulator.runUntilSettled(kv.memberRemove(leader.memberId));
  t.equal(same.members.length, 2, 'removed is removed: asking again is fine');
  const back = await simulator.runUntilSettled(refusal(kv.memberAdd(addressOf(leader))));
  t.match(back, /Cannot add r\d: ID .* belonged to the removed member r\d/, 'R56');
});

t.test('a member removed while it was down learns that from its peers (R55, R56)', async (t) => {
  const { sim, kv } = await cluster('away');
  const { simulator } = sim;
  const leader = await sim.leader();
  const away = sim.members.slice(0, 3).find((member) => member !== leader) as SimMember;
  sim.kill(away);
  await simulator.runUntilSettled(kv.memberRemove(away.memberId));
  const before = await simulator.runUntilSettled(kv.memberList());
  await sim.start(away);
  await simulator.runUntil('it ends', () => sim.failures.length > 0, 10_000);
  t.match(sim.failures, [{ code: 'STORE_MEMBER_REMOVED' }]);
  const after = await simulator.runUntilSettled(kv.memberList());
  t.equal(after.term, before.term, 'and nobody was disturbed');
});

t.test(
  'a change that would stop the cluster is rejected with names and values (R57)',
  async (t) => {
    const { sim, kv, joiner } = await cluster('refusals');
    const { simulator } = sim;
    const ask = (promise: Promise<unknown>) => simulator.runUntilSettled(refusal(promise));
    const leader = await sim.leader();
    const [dead, other] = sim.members.slice(0, 3).filter((member) => member !== leader);
    sim.kill(dead!);
    await simulator.runFor(2_000);
    t.match(await ask(kv.memberRemove(other!.memberId)), new RegExp(`unreachable: ${dead!.name}`));
    t.match(await ask(kv.memberRemove('00000000000000ee')), /member not found/);
    const { memberId } = joiner;
    const named = { memberId, name: other!.name, address: 'x:1' };
    t.match(await ask(kv.memberAdd(named)), /a member with that name already exists/);
    const addressed = { memberId, name: 'r9', address: other!.address };
    t.match(await ask(kv.memberAdd(addressed)), /Cannot add r9: r\d already has the address r\d:1/);
    for (const address of ['x', '10.0.0.256:1', 'x:99999', 'x/y:1', '#x:1']) {
      const mistyped = { memberId, name: 'r9', address };
      t.match(await ask(kv.memberAdd(mistyped)), /the address must be host:port/, address);
    }
    await simulator.runUntilSettled(kv.memberRemove(dead!.memberId));
    const last = await simulator.runUntilSettled(kv.memberRemove(other!.memberId));
    t.match(await ask(kv.memberRemove(last.members[0]!.memberId)), /it is the last voter/);
  },
);

t.test('a wiped member with its old ID cannot vote, even after peers restart (R66)', async (t) => {
  const { sim } = await cluster('wiped');
  const { simulator } = sim;
  await simulator.runFor(500);
  const leader = await sim.leader();
  const [wiped, other] = sim.members.slice(0, 3).filter((member) => member !== leader);
  sim.kill(wiped!);
  sim.kill(other!);
  sim.wipe(wiped!);
  await sim.start(other!);
  await simulator.runFor(500);
  sim.kill(leader);
  // After a restart, the other member knows the wiped one only from the member table.
  sim.kill(other!);
  await sim.start(other!);
  await sim.start(wiped!);
  await simulator.runFor(5_000);
  const statuses = await sim.statuses();
  t.same(
    statuses.map(({ leaderId }) => leaderId),
    [undefined, undefined],
    'two of three, and no majority',
  );
  await sim.start(leader);
  await simulator.runFor(2_000);
  t.equal((await sim.statuses()).filter(({ role }) => role === 'leader').length, 1);
  const status = await simulator.runUntilSettled(wiped!.replica!.status());
  t.equal(status.commitIndex, 0, 'and it is brought nothing');
});

t.test('a client that follows the members survives the loss of its only endpoint', async (t) => {
  const { sim } = await cluster('follow');
  const { simulator } = sim;
  const process = simulator.process('follower');
  const kv = createKvClient({
    network: sim.network.of(process),
    clock: process.clock,
    random: simulator.random.fork('follower'),
    endpoints: [sim.members[0]!.address],
    followsMembers: true,
  });
  await simulator.runUntilSettled(put(kv, 'a'));
  await simulator.runFor(100);
  sim.kill(sim.members[0]!);
  await simulator.runFor(1_500);
  t.equal((await simulator.runUntilSettled(put(kv, 'b'))).succeeded, true);
  kv.close();
});

t.test('a client survives the replacement of all its initial endpoints', async (t) => {
  const sim = new SimReplicas('successors', 6, {}, { initial: 3 });
  const { simulator } = sim;
  for (const member of sim.members.slice(0, 3)) await sim.start(member);
  const { kv: admin } = sim.client(sim.endpoints);
  const process = simulator.process('follower');
  const kv = createKvClient({
    network: sim.network.of(process),
    clock: process.clock,
    random: simulator.random.fork('follower'),
    endpoints: sim.endpoints.slice(0, 3),
    followsMembers: true,
  });
  await simulator.runUntilSettled(put(kv, 'before'));
  const status = await simulator.runUntilSettled(kv.status());
  // Its current replica goes last, so only that one's updates can name the new members.
  const old = sim.members.slice(0, 3).sort((a) => (a.memberId === status.memberId ? 1 : -1));
  for (const [i, member] of old.entries()) {
    const joiner = sim.members[3 + i]!;
    await simulator.runUntilSettled(admin.memberAdd(addressOf(joiner)));
    await sim.start(joiner);
    await untilPromoted(sim, admin, joiner.memberId);
    await simulator.runUntilSettled(admin.memberRemove(member.memberId));
    sim.kill(member);
  }
  t.equal(await simulator.runUntilSettled(kv.currentRevision()), 2, 'it finds the new ones');
  kv.close();
  admin.close();
});

t.test('a follower forwards every change, and lists it at once', async (t) => {
  const { sim, joiner } = await cluster('forwarded');
  const { simulator } = sim;
  const leader = await sim.leader();
  const follower = sim.members.find((member) => member !== leader)!;
  const { membership } = follower.replica!;
  const listed = async (change: Promise<unknown>, { memberId }: SimMember) => {
    const list = await simulator.runUntilSettled(change.then(() => membership.memberList()));
    return list.members.find((member) => member.memberId === memberId);
  };
  const added = membership.memberAdd({ ...addressOf(joiner), address: 'wrong:1' });
  t.match(await listed(added, joiner), { role: 'learner', logId: undefined });
  const moved = membership.memberMove(joiner.memberId, joiner.address);
  t.match(await listed(moved, joiner), { address: joiner.address });
  await sim.start(joiner);
  await simulator.runFor(3_000);
  t.match(await listed(membership.memberPromote(joiner.memberId), joiner), { role: 'voter' });
  t.equal(await listed(membership.memberRemove(leader.memberId), leader), undefined);
  const last = await simulator.runUntilSettled(membership.memberRemove(follower.memberId));
  t.equal(last.members.length, 2, 'its own removal too');
});

t.test('a leader whose removal would cost the quorum rejects it and stays (R57)', async (t) => {
  const { sim } = await cluster('stays');
  const { simulator } = sim;
  const leader = await sim.leader();
  const [dead, other] = sim.members.slice(0, 3).filter((member) => member !== leader);
  sim.kill(dead!);
  await simulator.runFor(2_000);
  const { term } = leader.replica!;
  for (const { replica } of [leader, other!]) {
    const removal = refusal(replica!.membership.memberRemove(leader.memberId));
    t.match(await simulator.runUntilSettled(removal), /would lose quorum/);
  }
  t.equal(leader.replica!.term, term);
});

t.test('a name or address that no entry or snapshot could carry is rejected', async (t) => {
  const { sim, kv, joiner } = await cluster('long');
  const long = 'x'.repeat(11 * 1024 * 1024);
  for (const change of [
    () => kv.memberAdd({ ...addressOf(joiner), name: long }),
    () => kv.memberAdd({ ...addressOf(joiner), address: `${long}:1` }),
    () => kv.memberMove(sim.members[0]!.memberId, `${long}:1`),
  ]) {
    const result = await sim.simulator.runUntilSettled(refusal(change()));
    t.match(result.slice(0, 100), /^STORE_TOO_LARGE: .* more than 1572864 bytes/);
  }
  t.same(sim.failures, []);
});
