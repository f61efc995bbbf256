/**
 * Joint consensus (Raft §4.3): each kind of decision needs both halves (R53). Also scripts for the
 * liveness hazards of changes that take effect when applied (R52).
 */
import t, { type Test } from 'tap';
import { change, CoreNetwork, memberIds, ofKind } from '../test-support';
import { LEAVE_JOINT } from './conf-change';
import { simpleConfState, type ConfState, type MemberId, type RaftSettings } from './index';

type Six = [MemberId, MemberId, MemberId, MemberId, MemberId, MemberId];
const [S1, S2, S3, S4, S5, S6] = memberIds(6) as Six;
const TIMEOUT = 20;

/** Half one: S1, S2, S3. Half two: S1, S4, S5. No automatic leave. */
const HALVES: ConfState = {
  ...simpleConfState([S1, S4, S5]),
  votersOutgoing: [S1, S2, S3],
};

function clusterOf(confState: ConfState, settings: Partial<RaftSettings> = {}): CoreNetwork {
  const timing = { electionTimeoutTicks: TIMEOUT, heartbeatTicks: 3 };
  const ids = [
    ...new Set([...confState.voters, ...confState.votersOutgoing, ...confState.learners]),
  ];
  return new CoreNetwork({ ids: ids.sort(), confState, settings: { ...timing, ...settings } });
}

function joint(settings: Partial<RaftSettings> = {}): CoreNetwork {
  const network = clusterOf(HALVES, settings);
  network.campaign(S1);
  network.tickAll(4);
  return network;
}

function isolateAll(network: CoreNetwork, ids: readonly MemberId[]): void {
  for (const id of ids) network.isolate(id);
}

/** Runs the test with the one half cut off from S1, then with the other. */
function withoutOneHalf(t: Test, run: (network: CoreNetwork, half: string) => void): void {
  for (const half of [
    [S2, S3],
    [S4, S5],
  ]) {
    const network = joint({ isPreVoteOn: false });
    isolateAll(network, half);
    run(network, `without ${half.map((id) => id.slice(-1)).join(' and ')}`);
  }
  const network = joint();
  isolateAll(network, [S3, S5]);
  network.propose(S1, 'both');
  t.strictSame(network.data(S1), ['both'], 'a majority of each half decides');
}

t.test('R53 an entry is committed by both halves', (t) => {
  withoutOneHalf(t, (network, half) => {
    network.propose(S1, 'a');
    t.strictSame(network.data(S1), [], half);
    network.heal();
    network.tickAll(10);
    t.strictSame(network.data(S1), ['a']);
  });
  t.end();
});

t.test('R53 a read is confirmed by both halves', (t) => {
  withoutOneHalf(t, (network, half) => {
    network.read(S1);
    network.tickAll(7);
    t.strictSame(network.reads.get(S1), [], half);
    network.heal();
    network.tickAll(4);
    t.match(network.reads.get(S1), [{ kind: 'confirmed' }]);
  });
  t.end();
});

t.test('R53 a leader without a quorum in one half steps down', (t) => {
  withoutOneHalf(t, (network, half) => {
    network.tickAll(2 * TIMEOUT);
    t.equal(network.status(S1).role, 'follower', half);
  });
  t.end();
});

t.test('R53 an election is won in both halves', (t) => {
  for (const isPreVoteOn of [true, false]) {
    for (const half of [
      [S2, S3],
      [S4, S5],
    ]) {
      const network = clusterOf(HALVES, { isPreVoteOn });
      isolateAll(network, half);
      network.tickAll(20 * TIMEOUT);
      t.equal(network.leaderId, undefined);
      network.heal();
      network.tickUntil(() => network.leaderId !== undefined);
    }
  }
  t.end();
});

t.test('two of three are replaced in one step, and the joint configuration is left', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]), { maxLearners: 2 });
  network.campaign(S1);
  for (const id of [S4, S5]) {
    network.add(id);
    network.change(S1, change(['addLearner', id]));
  }
  network.propose(S1, 'before');
  network.tickAll(10);
  const replace = change(['addVoter', S4], ['addVoter', S5], ['remove', S2], ['remove', S3]);
  t.match(network.change(S1, replace), { kind: 'appended' });
  network.tickAll(10);
  for (const id of [S1, S4, S5]) {
    t.strictSame(network.status(id).confState, simpleConfState([S1, S4, S5]));
  }
  network.crash(S2);
  network.crash(S3);
  network.propose(S1, 'after');
  network.tickAll(4);
  t.strictSame(network.data(S5), ['before', 'after']);
  t.end();
});

t.test('an explicit joint configuration stays until a leave is proposed', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]));
  network.campaign(S1);
  const explicit = { ...change(['remove', S3]), transition: 'explicit' } as const;
  network.change(S1, explicit);
  network.tickAll(5 * TIMEOUT);
  t.match(network.status(S1).confState, { voters: [S1, S2], votersOutgoing: [S1, S2, S3] });
  const refused = { kind: 'refused', reason: 'joint' };
  t.match(network.change(S1, change(['remove', S2])), refused);
  t.match(network.change(S1, LEAVE_JOINT), { kind: 'appended' });
  network.tickAll(4);
  t.strictSame(network.status(S2).confState, simpleConfState([S1, S2]));
  t.match(network.change(S1, LEAVE_JOINT), { kind: 'refused', reason: 'notJoint' });
  t.end();
});

t.test('R54 a leader of the outgoing half leads until that is left', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]));
  network.campaign(S1);
  network.change(S1, { ...change(['remove', S1]), transition: 'explicit' });
  network.tickAll(10);
  t.equal(network.leaderId, S1);
  network.change(S1, LEAVE_JOINT);
  t.equal(network.status(S1).role, 'follower');
  network.tickUntil(() => network.leaderId !== undefined, 2 * TIMEOUT + 1);
  t.not(network.leaderId, S1);
  t.end();
});

t.test('R52 automatic leave survives a change of leader (etcd issue 12136)', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3, S4]));
  network.campaign(S1);
  // S1 never applies the joint configuration: it is left by a leader that did not enter it.
  network.stickApply(S1);
  network.change(S1, { ...change(['remove', S4]), transition: 'implicit' });
  network.tickAll(4);
  t.match(network.status(S2).confState, { votersOutgoing: [S1, S2, S3, S4] });
  network.crash(S1);
  network.freeApply(S1);
  network.tickUntil(() => network.leaderId !== undefined);
  network.tickAll(10);
  network.restart(S1);
  network.tickAll(10);
  for (const id of [S1, S2, S3]) {
    t.strictSame(network.status(id).confState, simpleConfState([S1, S2, S3]));
  }
  t.end();
});

t.test('R52 automatic leave survives a leader that steps down and wins again', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]));
  network.campaign(S1);
  // The joint configuration is in effect, but the leave entry reaches no follower.
  const isLeave = ofKind('appendEntries', { from: S1 });
  network.drop((m) => isLeave(m) && m.kind === 'appendEntries' && m.prevIndex >= 2);
  network.change(S1, { ...change(['remove', S3]), transition: 'implicit' });
  t.match(network.status(S1), { confState: { autoLeave: true }, lastIndex: 3 });
  isolateAll(network, [S1]);
  network.tickAll(3 * TIMEOUT);
  t.not(network.status(S1).role, 'leader');
  network.heal();
  network.tickAll(10 * TIMEOUT);
  t.strictSame(network.status(network.leaderId as MemberId).confState, simpleConfState([S1, S2]));
  t.end();
});

t.test('R52 automatic leave waits for a transfer, and follows its abort', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]));
  network.campaign(S1);
  network.tickAll(4);
  network.stickApply(S1);
  network.change(S1, { ...change(['remove', S3]), transition: 'implicit' });
  network.drop(ofKind('timeoutNow'));
  t.match(network.member(S1).node.transferLeadership(S2), { kind: 'begun' });
  network.freeApply(S1);
  network.tickAll(5);
  t.match(network.status(S1).confState, { autoLeave: true, votersOutgoing: [S1, S2, S3] });
  network.tickAll(TIMEOUT);
  t.equal(network.leaderId, S1);
  t.strictSame(network.status(S1).confState, simpleConfState([S1, S2]));
  t.end();
});

t.test('R30 the leave is admitted although the cap on uncommitted bytes is reached', (t) => {
  const network = clusterOf(simpleConfState([S1, S2, S3]), { maxUncommittedBytes: 10 });
  network.campaign(S1);
  network.stickApply(S1);
  network.change(S1, { ...change(['remove', S3]), transition: 'implicit' });
  isolateAll(network, [S2, S3]);
  network.propose(S1, 'fills the cap');
  t.match(network.propose(S1, 'more'), { kind: 'dropped', reason: 'uncommittedBytes' });
  network.freeApply(S1);
  network.run();
  t.equal(network.status(S1).lastIndex, 4, 'and the leave is appended');
  network.heal();
  network.tickAll(10);
  t.strictSame(network.status(S1).confState, simpleConfState([S1, S2]));
  t.end();
});

/**
 * Etcd issue 12359: from {1, 2, 3} with learner 4 to {1, 2, 4} with learner 3, S2 down. S3 has the
 * change and knows it to be committed; S4 has a longer log, and does not know that it votes. Then
 * S1 dies and S2 returns with a short log: S3 cannot get the vote of S4, which it needs, S2 gets no
 * vote at all, and S4 believes that it is a learner. S4 must learn from S3 that it is a voter.
 */
t.test('R52 a joint configuration known to one side only (etcd issue 12359)', (t) => {
  const network = clusterOf({ ...simpleConfState([S1, S2, S3]), learners: [S4] });
  network.campaign(S1);
  network.propose(S1, 'a');
  network.tickAll(4);
  network.crash(S2);
  network.drop((m) => m.kind === 'appendEntries' && m.to === S4 && m.entries.length === 0);
  network.drop(ofKind('heartbeat', { to: S4 }));
  network.stickApply(S1);
  network.drop((m) => m.kind === 'appendEntries' && m.to === S3 && m.prevIndex >= 3);
  network.change(S1, {
    ...change(['addVoter', S4], ['addLearner', S3]),
    transition: 'implicit',
  });
  network.tickAll(4);
  network.cut(S4, S1);
  network.stepInto(appendOf(network, 'x'));
  network.run();
  t.match(network.status(S3).confState, { voters: [S1, S2, S4] }, 'S3 knows');
  t.match(network.status(S4).confState, { learners: [S4] }, 'S4 does not');
  t.ok(network.status(S4).lastIndex > network.status(S3).lastIndex, 'and has more');
  network.crash(S1);
  network.heal();
  network.restart(S2);
  network.tickUntil(() => network.leaderId !== undefined, 40 * TIMEOUT);
  t.equal(network.leaderId, S4, 'nobody else can lead');
  network.tickAll(10);
  t.strictSame(network.status(S4).confState.voters, [S1, S2, S4]);
  t.end();
});

/** An append from S1 to S4 alone, which does not commit the preceding change. */
function appendOf(network: CoreNetwork, text: string) {
  const { term, lastIndex } = network.status(S1);
  return {
    kind: 'appendEntries',
    from: S1,
    to: S4,
    term,
    prevIndex: lastIndex,
    prevTerm: term,
    entries: [{ index: lastIndex + 1, term, kind: 'normal', data: Buffer.from(text) }],
    commitIndex: 0,
  } as never;
}

t.test('a member of neither half decides nothing', (t) => {
  const network = clusterOf({ ...HALVES, learners: [S6] });
  network.campaign(S1);
  isolateAll(network, [S2, S3]);
  network.propose(S1, 'a');
  t.strictSame(network.data(S1), []);
  t.end();
});
