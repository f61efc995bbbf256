/** The member commands get the whole list, whichever replica responds first. */
import t from 'tap';
import { SimReplicas, type SimMember } from '../store/test-support/sim-replicas';
import { replicaMembers } from '../runtime/apiserver/store-members';
import { currentMembers } from '../setup/connect/current-members';

/** Three voters, and a fourth replica that runs without the cluster's state. */
async function cluster() {
  const sim = new SimReplicas('current members', 4, {}, { initial: 3 });
  const voters = sim.members.slice(0, 3);
  for (const member of voters) await sim.start(member);
  const leader = await sim.leader();
  const joiner = sim.members[3]!;
  await sim.start(joiner);
  const listVia = ({ address }: SimMember, endpoints = sim.endpoints) =>
    sim.simulator.runUntilSettled(currentMembers(sim.client([address]).kv, endpoints));
  return { sim, leader, followers: voters.filter((each) => each !== leader), joiner, listVia };
}

t.test("every replica leads to the leader's list", async (t) => {
  const { sim, leader, followers, joiner, listVia } = await cluster();
  const expected = { memberId: leader.memberId, members: { length: 3 } };
  for (const member of sim.members) t.match(await listVia(member), expected, member.name);
  t.match(await listVia(joiner, [followers[0]!.address]), expected, 'the leader is no endpoint');
});

t.test('without a quorum, the list comes from a member that has one', async (t) => {
  const { sim, leader, followers, joiner, listVia } = await cluster();
  sim.kill(leader);
  sim.kill(followers[0]!);
  const expected = { memberId: followers[1]!.memberId, members: { length: 3 } };
  t.match(await listVia(joiner), expected);
  await sim.simulator.runFor(10_000);
  t.match(await listVia(joiner), expected, 'after the election timeout');
});

t.test('an empty list is an error', async (t) => {
  const { joiner, listVia } = await cluster();
  await t.rejects(listVia(joiner, [joiner.address]), /has not caught up/);
});

t.test('an API server keeps its endpoints if only a new learner responds', async (t) => {
  const { sim, leader, followers, joiner } = await cluster();
  const process = sim.simulator.process('apiserver');
  const edges = { network: sim.network.of(process), clock: process.clock };
  const poll = () => sim.simulator.runUntilSettled(replicaMembers(edges, sim.endpoints).poll(500));
  t.equal((await poll()).length, 3);
  for (const voter of [leader, ...followers]) sim.kill(voter);
  t.strictSame(
    (await poll()).map(({ address, reachable }) => [address, reachable]),
    sim.endpoints.map((address) => [address, address === joiner.address]),
  );
});

t.test('an API server looks beyond the list of a member without a leader', async (t) => {
  const { sim, leader, followers, joiner } = await cluster();
  const { simulator, network } = sim;
  const [stale, other] = followers as [SimMember, SimMember];
  const process = simulator.process('apiserver');
  const own = network.of(process);
  const dials = t.captureFn(own.dial.bind(own));
  const edges = { network: { ...own, dial: dials }, clock: process.clock };
  const source = replicaMembers(edges, [stale.address, leader.address, 'gone:1']);
  const count = async () => {
    await simulator.runFor(6_000);
    return (await simulator.runUntilSettled(source.poll(500))).length;
  };
  const cutOffStale = () => network.partition([stale.name], [leader.name, other.name, joiner.name]);
  cutOffStale();
  const { memberId, name, address } = joiner;
  const { kv } = sim.client([leader.address]);
  await simulator.runUntilSettled(kv.memberAdd({ memberId, name, address }));
  t.equal(await count(), 4);
  dials.calls.length = 0;
  await count();
  t.notOk(
    dials.calls.some(({ args }) => args[0] === 'gone:1'),
    'with a leader, only members are asked',
  );
  network.partition(['apiserver'], [leader.name, other.name, joiner.name]);
  t.equal(await count(), 3, 'only the stale member responds');
  network.heal();
  cutOffStale();
  network.partition(['apiserver'], [leader.name, other.name]);
  t.equal(await count(), 4, 'the new member is asked again');

  network.partition(['apiserver'], [joiner.name]);
  t.equal(await count(), 3);
  for (const member of [leader, other, joiner]) sim.kill(member);
  network.heal();
  sim.wipe(joiner);
  const peers = [{ memberId, name, address }];
  await sim.start(joiner, { clusterId: '00000000000000c2', peers, isJoining: false });
  t.equal(await count(), 3, 'another cluster at its address is ignored');
});

t.test('a leader behind a tunnel is found among the endpoints', async (t) => {
  const { leader, followers } = await cluster();
  const own = await leader.replica!.kv.membership.memberList();
  for (const atItsAddress of [undefined, { ...own, memberId: 'other', leaderId: 'other' }]) {
    const client = {
      memberList: () => Promise.resolve({ ...own, memberId: followers[0]!.memberId }),
      ownMemberListAt: (address: string) =>
        Promise.resolve(address === 'tunnel' ? own : atItsAddress),
    };
    t.equal(await currentMembers(client, ['tunnel']), own);
  }
});

t.test("the leader's own address is not dialled around a proxy", async (t) => {
  const { leader, followers } = await cluster();
  const follower = followers[0]!;
  const own = await leader.replica!.kv.membership.memberList();
  const followed = { ...own, memberId: follower.memberId };
  const lists = new Map([
    [leader.address, own],
    [follower.address, followed],
    ['proxy:1', followed],
  ]);
  const client = {
    memberList: () => Promise.resolve(followed),
    ownMemberListAt: (address: string) => Promise.resolve(lists.get(address)),
  };
  for (const [endpoints, choice, expected] of [
    [['proxy:1'], 'ifDirect', followed],
    [['silent:1'], 'ifDirect', followed],
    [[follower.address, 'proxy:1'], 'ifDirect', followed],
    [[follower.address, 'silent:1'], 'ifDirect', own],
    [[follower.address], 'ifDirect', own],
    [['proxy:1', leader.address], 'ifDirect', own],
    [['proxy:1'], true, own],
  ] as const) {
    t.equal(await currentMembers(client, endpoints, choice), expected, endpoints.join());
  }
});

t.test('an API server that may not follow the members asks only its endpoints', async (t) => {
  const { sim, leader } = await cluster();
  const process = sim.simulator.process('apiserver');
  const edges = { network: sim.network.of(process), clock: process.clock };
  const source = replicaMembers(edges, [leader.address], () => false);
  t.equal((await sim.simulator.runUntilSettled(source.poll(500))).length, 1);
});
