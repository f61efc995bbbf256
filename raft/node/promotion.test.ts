/** Goal: a promotion does not make writes wait for a learner that is far behind (R58). */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { ConfChange, MemberId } from '../core';
import { RaftCluster } from '../test-support/raft-cluster';
import { Laggards } from './laggards';
import { wouldStall } from './promotion';

const change = (kind: 'addLearner' | 'addVoter', memberId: MemberId): ConfChange => ({
  transition: 'auto',
  changes: [{ kind, memberId }],
  context: new Uint8Array(0),
});

/** A sole voter, and a learner that has its whole log and has applied little of it. */
async function withBacklog(t: Test) {
  const cluster = new RaftCluster('backlog of a learner', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.put(leader, 'first');
  const id = cluster.addMachine();
  const propose = (kind: 'addLearner' | 'addVoter', { node } = leader) =>
    simulator.runUntilSettled(node.proposeConfChange(change(kind, id)));
  await propose('addLearner');
  await cluster.start(id);
  await cluster.untilEqual();
  const { machine } = cluster.lives.get(id)!;
  machine.workMs = 500;
  for (let round = 0; round < 60; round++) {
    for (let i = 0; i < 40; i++) void leader.node.propose(utf8('x'.repeat(2_000)));
    await simulator.runFor(100);
  }
  const { lastIndex, progress } = leader.node.status();
  t.equal(progress.find((each) => each.id === id)?.match, lastIndex, 'it has the whole log');
  return { cluster, simulator, machine, propose };
}

const NOT_CAUGHT_UP = { code: 'RAFT_CONF_CHANGE_REFUSED', message: /has not caught up/ };

t.test('a second voter is promoted only once it has applied its backlog', async (t) => {
  const { cluster, simulator, machine, propose } = await withBacklog(t);
  await t.rejects(propose('addVoter'), NOT_CAUGHT_UP);
  machine.workMs = 0;
  await cluster.untilEqual();
  await simulator.runFor(200);
  t.equal((await propose('addVoter')).voters.length, 2);
});

t.test('a leader that has just restarted knows of the backlog', async (t) => {
  const { cluster, simulator, propose } = await withBacklog(t);
  const [id] = cluster.ids as [MemberId];
  cluster.powerCut(id);
  await cluster.start(id);
  const restarted = await cluster.untilLeader();
  for (let i = 0; i < 10; i++) {
    await simulator.runFor(300);
    await t.rejects(propose('addVoter', restarted), NOT_CAUGHT_UP);
  }
});

t.test('only a quorum that needs the learner rejects it', (t) => {
  const stalls = (others: readonly string[], match: number, keepsUp = false) => {
    const voters = ['current', ...others].map((state, i) => ({
      id: `v${i}`,
      isRecentlyActive: state !== 'down',
      match: 100_000,
      unapplied: state === 'behind' ? 5_000 : 0,
    }));
    const learner = { id: 'l', isLearner: true, isRecentlyActive: true, match, unapplied: 0 };
    const status = {
      id: 'v0',
      commitIndex: 100_000,
      confState: { voters: voters.map(({ id }) => id) },
      progress: [...voters, learner],
    };
    return wouldStall(change('addVoter', 'l' as MemberId), status as never, () => keepsUp);
  };
  t.ok(stalls([], 98_999));
  t.notOk(stalls([], 99_000), 'it is nearly current');
  t.notOk(stalls([], 98_999, true), 'it keeps up with a high rate');
  t.notOk(stalls(['current'], 0), 'two of three can do without it');
  t.ok(stalls(['current', 'down'], 0), 'two of four cannot');
  t.ok(stalls(['current', 'behind'], 0), 'nor with a third that has a backlog');
  t.notOk(stalls(['current', 'behind'], 100_000), 'a current learner helps them');
  t.end();
});

t.test('a member either keeps up or is catching up, by one limit (R112)', (t) => {
  const id = 'l' as MemberId;
  const judge = (unapplied: number): boolean[] => {
    const laggards = new Laggards();
    for (let match = 10_000; match < 20_000; match += 1_000) {
      laggards.sample(match, [{ id, match, unapplied, needsSnapshot: false } as never]);
    }
    return [laggards.keepsUp(id), laggards.isCatchingUp(id)];
  };
  t.same(judge(3_000), [true, false]);
  t.same(judge(3_001), [false, true]);
  t.end();
});
