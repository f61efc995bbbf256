/** Embedded members that replicate a list, on simulated time, disks and network. */
import { getEventListeners } from 'node:events';
import t from 'tap';
import { SimNetwork, Simulator } from '../../base/test-support/simulator';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';
import { decodeValue, encodeValue } from './value-codec';

const FOUNDERS = ['a', 'b', 'c'];

t.test('any member proposes and reads, and gets the result of apply', async (t) => {
  const cluster = await Cluster.start('any');
  for (const [i, name] of FOUNDERS.entries()) {
    t.equal(await cluster.run(cluster.at(name).propose(name)), i + 2);
    for (const other of FOUNDERS) t.equal((await cluster.items(other)).at(-1), name);
  }
  await t.rejects(cluster.run(cluster.at('b').propose('bad')), {
    code: 'RAFT_APPLY_FAILED',
    cause: { message: 'a bad item' },
  });
  t.equal(await cluster.run(cluster.at('b').propose('next')), 5, 'the cluster goes on');
});

t.test('an isolated leader serves no read, and says what it knows of a write', async (t) => {
  const cluster = await Cluster.start('isolated');
  const [leader, ...others] = cluster.roles();
  cluster.network.partition([leader], others);
  const member = cluster.at(leader);
  const read = t.rejects(
    member.read(() => 'stale'),
    { code: 'RAFT_NO_LEADER' },
  );
  const unknown = { code: 'RAFT_OUTCOME_UNKNOWN', outcome: 'unknown' };
  await t.rejects(cluster.run(member.propose('appended')), unknown);
  await cluster.run(read);
  const none = { code: 'RAFT_NO_LEADER', outcome: 'none' };
  await t.rejects(cluster.run(member.propose('never offered')), none);
  await t.rejects(cluster.run(member.removeMember(others[0])), none);
});

t.test('a restart restores the snapshot and replays only the rest', async (t) => {
  const cluster = await Cluster.start('restart');
  await cluster.fill(45);
  const before = await cluster.items('a');
  for (const name of FOUNDERS) cluster.powerCut(name);
  for (const name of FOUNDERS) await cluster.start(name);
  for (const name of FOUNDERS) {
    t.strictSame(await cluster.items(name), before);
    t.ok(cluster.lives.get(name)!.state.applies <= 20);
  }
});

t.test('the log stays while snapshots fail, so a power cut loses nothing (R40)', async (t) => {
  const cluster = await Cluster.start('unsaved', { a: {} });
  await cluster.fill(20);
  // No snapshot can hold a function.
  cluster.life('a').state.items.push((() => undefined) as never);
  const items = Array.from({ length: 100 }, (_, i) => String(i).padEnd(1_000));
  for (const item of items) await cluster.run(cluster.at('a').propose(item));
  cluster.powerCut('a');
  await cluster.start('a');
  t.strictSame((await cluster.items('a')).slice(21), items);
});

t.test('replayed commands do not resolve the proposals of a restarted member', async (t) => {
  const cluster = await Cluster.start('replay');
  const [leader, ...followers] = cluster.roles();
  const name = followers.find((each) => each !== 'a')!;
  // Its first proposals commit without its knowledge.
  await cluster.simulator.runFor(100);
  cluster.network.cut(leader, name);
  for (const item of ['1', '2', '3']) void cluster.at(name).propose(item);
  await cluster.simulator.runFor(20);
  cluster.powerCut(name);
  const { member } = await cluster.start(name);
  const lengths = Promise.all(['x', 'y', 'z'].map((item) => member.propose(item)));
  cluster.network.heal();
  t.strictSame((await cluster.run(lengths)).toSorted(), [5, 6, 7]);
});

t.test(
  'a forwarded proposal that reaches the leader in a later term is applied once',
  async (t) => {
    const cluster = await Cluster.start('late');
    const { network, simulator } = cluster;
    const [leader, follower, third] = cluster.roles();
    const { term } = cluster.at(leader).status();
    // The proposal is held on its way, and the leader loses its quorum with the longest log.
    cluster.powerCut(third);
    network.clog(follower, leader);
    network.clog(follower, third);
    const proposals = [cluster.at(follower).propose('late'), cluster.at(leader).propose('second')];
    await simulator.runUntil('it steps down', () => !cluster.at(leader).status().isLeader);
    await cluster.start(third);
    await simulator.runUntil('it leads again', () => cluster.at(leader).status().isLeader);
    network.heal();
    await cluster.run(Promise.all(proposals));
    t.ok(cluster.at(leader).status().term > term);
    await simulator.runFor(100);
    t.strictSame((await cluster.items(follower)).toSorted(), ['first', 'late', 'second']);
  },
);

t.test('a member that missed compacted entries catches up by snapshot', async (t) => {
  const cluster = await Cluster.start('compacted');
  cluster.powerCut('c');
  await cluster.simulator.runFor(1_000);
  await cluster.fill(60);
  const { state } = await cluster.start('c');
  t.equal((await cluster.items('c')).length, 61);
  t.ok(state.applies <= 10, `${state.applies} commands applied`);
});

t.test('members are added and removed through a follower', async (t) => {
  const cluster = await Cluster.start('members');
  const [leader, follower] = cluster.roles();
  const via = cluster.at(follower);
  const roleOfD = () => via.status().members.find(({ id }) => id === 'd')?.role;
  await t.rejects(cluster.run(via.addMember('d', 'd:1')), { message: /has not caught up/ });
  t.equal(roleOfD(), 'learner');
  await cluster.start('d');
  await cluster.run(via.addMember('d', 'd:1'));
  await cluster.run(via.addMember('d', 'd:1'));
  t.equal(roleOfD(), 'voter');
  t.strictSame(await cluster.items('d'), ['first']);

  await cluster.run(via.removeMember(leader));
  t.equal(await cluster.run(cluster.at(leader).ended), 'removed');
  for (const [change, message] of [
    [() => via.addMember(leader, 'x:1'), /cannot be reused/],
    [() => via.addMember('d', 'x:1'), /"d" is a member at d:1/],
    [() => via.addMember('e', 'd:1'), /"d" is a member at d:1/],
    [() => via.removeMember('e'), /"e" is not a member/],
  ] as const) {
    await t.rejects(cluster.run(change()), { code: 'RAFT_CONF_CHANGE_REFUSED', message });
  }
  cluster.powerCut('d');
  await cluster.start('d');
  t.equal(await cluster.run(cluster.at('d').propose('after a restart')), 2);
});

t.test('members remove themselves, down to the last one', async (t) => {
  const cluster = await Cluster.start('shrink');
  const [first, second, last] = cluster.roles();
  for (const name of [first, second]) {
    await cluster.run(cluster.at(name).removeMember(name));
    t.equal(await cluster.run(cluster.at(name).ended), 'removed');
  }
  await t.rejects(cluster.run(cluster.at(last).removeMember(last)), /no voter would be left/);
  t.equal(await cluster.run(cluster.at(last).propose('alone')), 2);
});

t.test('a leader that stops finishes its proposals and hands over', async (t) => {
  const cluster = await Cluster.start('stop');
  const [leader, follower] = cluster.roles();
  const member = cluster.at(leader);
  const pending = member.propose('last');
  await cluster.run(member.stop());
  t.equal(await pending, 2);
  t.not(cluster.at(follower).status().leader, leader);
  await t.rejects(member.propose('late'), { code: 'RAFT_STOPPED', outcome: 'none' });
});

t.test('a member with a wiped directory is kept out (R66)', async (t) => {
  const cluster = await Cluster.start('wiped');
  await cluster.simulator.runFor(500);
  for (const name of FOUNDERS) cluster.powerCut(name);
  cluster.disks.delete('c');
  await cluster.start('a');
  await cluster.start('b');
  await cluster.items('a');
  await cluster.start('c');
  await t.rejects(cluster.items('c'), { message: /log ID mismatch/ });
});

t.test('a new member that forgot `join` fails instead of counting another quorum', async (t) => {
  const cluster = await Cluster.start('forgot');
  const { member } = await cluster.start('d', { isJoining: false });
  const failure = t.rejects(member.ended, { code: 'RAFT_CONFIG_INVALID', message: /join: true/ });
  await cluster.run(cluster.at('a').addMember('d', 'd:1', { learner: true }));
  await cluster.run(failure);
});

t.test('an aborted proposal says whether it may still be applied', async (t) => {
  const cluster = await Cluster.start('signal');
  const [leader, ...others] = cluster.roles();
  const member = cluster.at(leader);
  const reason = new Error('gave up');
  const aborted = (item: string) => {
    const controller = new AbortController();
    const failure = member.propose(item, controller).catch((error: unknown) => error);
    controller.abort(reason);
    return failure;
  };
  await t.rejects(member.propose('early', { signal: AbortSignal.abort(reason) }), reason);
  t.match(await aborted('sent'), { code: 'RAFT_OUTCOME_UNKNOWN', cause: reason });
  const { signal } = new AbortController();
  t.equal(await cluster.run(member.propose('kept', { signal })), 3);
  t.strictSame(getEventListeners(signal, 'abort'), []);

  cluster.network.partition([leader], others);
  await cluster.simulator.runUntil('no leader', () => member.status().leader === undefined);
  t.equal(await aborted('waiting'), reason);
  cluster.network.heal();
  await cluster.simulator.runFor(2_000);
  t.strictSame(await cluster.items(leader), ['first', 'sent', 'kept']);
});

t.test('leadership is transferred through any member', async (t) => {
  const cluster = await Cluster.start('transfer');
  const [first, second, third] = cluster.roles();
  const via = cluster.at(second);
  await cluster.run(via.transferLeadership());
  t.equal(via.status().leader, first, 'a follower has nothing to hand over');
  for (const name of [third, third, second]) {
    await cluster.run(via.transferLeadership(name));
    t.equal(via.status().leader, name);
  }
  await cluster.run(via.transferLeadership());
  t.notOk(via.status().isLeader);

  const failed = (message: RegExp) => ({ code: 'RAFT_TRANSFER_FAILED', message });
  await t.rejects(cluster.run(via.transferLeadership('x')), failed(/"x" is not a voter/));
  const down = cluster.roles().findLast((name) => name !== second)!;
  cluster.powerCut(down);
  await t.rejects(cluster.run(via.transferLeadership(down)), failed(/did not take over/));
  t.equal(await cluster.run(via.propose('next')), 2);
});

t.test('commands survive the round trip, or are rejected by name', (t) => {
  const shared = { x: 1 };
  for (const value of [null, '', '\ud800', 0.1, [shared, shared], Buffer.from([0, 255])]) {
    t.strictSame(decodeValue(encodeValue(value, 'v')), value);
  }
  const circular: unknown[] = [];
  circular.push(circular);
  for (const [value, message] of [
    [undefined, /but v is undefined/],
    [{ users: new Map() }, /but v\.users is Map/],
    [{ a: [1, NaN] }, /but v\.a\[1\] is NaN/],
    [[undefined], /but v\[0\] is undefined/],
    [{ at: new Date(0) }, /but v\.at is 1970/],
    [{ data: Buffer.alloc(1) }, /but v\.data is <Buffer/],
    [new SimNetwork(new Simulator('class')), /but v is SimNetwork/],
    [1n, /but v is 1n/],
    [circular, /but v\[0\] is a circular reference/],
  ] as const) {
    t.throws(() => encodeValue(value, 'v'), { name: 'TypeError', message });
  }
  t.end();
});
