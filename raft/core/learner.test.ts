/** Learners (Raft §4.2.1): rules R9 and R58, and what they may do without a vote. */
import t from 'tap';
import {
  change,
  elected,
  ELECTION_TICKS as TIMEOUT,
  memberIds,
  ofKind,
  withLearner,
  type CoreNetwork,
} from '../test-support';
import { simpleConfState, type ConfState, type MemberId } from './index';

const [S1, S2, S3, S4, S5] = memberIds(5) as [MemberId, MemberId, MemberId, MemberId, MemberId];
const LOOSE = { isStrictReconfigOn: false };

function conf(network: CoreNetwork, id: MemberId): ConfState {
  return network.status(id).confState;
}

t.test('a learner gets the log, is in no quorum, and can be promoted (Raft §4.2.1)', (t) => {
  const network = withLearner();
  for (const id of [S1, S2, S3, S4]) {
    t.strictSame(conf(network, id), { ...simpleConfState([S1, S2, S3]), learners: [S4] });
  }
  network.propose(S1, 'a');
  network.tickAll(4);
  t.strictSame(network.data(S4), ['a']);
  network.isolate(S2);
  network.isolate(S3);
  network.propose(S1, 'b');
  t.notMatch(network.data(S1), ['b'], 'S1 and the learner are no majority');
  network.heal();
  network.tickAll(4);
  t.match(network.change(S1, change(['addVoter', S4])), { kind: 'appended' });
  network.tickAll(4);
  t.strictSame(conf(network, S4), simpleConfState(memberIds(4)));
  network.isolate(S2);
  t.match(network.propose(S1, 'c'), { kind: 'appended' });
  t.ok(network.data(S1).includes('c'), 'three of four');
  t.end();
});

t.test('a learner also forgets a silent leader, since its vote may be needed (R6)', (t) => {
  const network = withLearner();
  t.equal(network.status(S4).leaderId, S1);
  network.isolate(S4);
  network.tickAll(2 * TIMEOUT);
  t.equal(network.status(S4).leaderId, undefined);
  network.heal();
  network.tickAll(4);
  t.equal(network.status(S4).leaderId, S1, 'until it hears it again');
  t.end();
});

t.test('R9 a learner promoted without knowing it votes, and a leader is elected', (t) => {
  const network = withLearner();
  // S4 and S2 get the entry, but not that it is committed.
  network.isolate(S3);
  network.tickAll(2 * TIMEOUT + 1);
  network.stickApply(S4);
  t.match(network.change(S1, change(['addVoter', S4])), { kind: 'appended' });
  t.strictSame(conf(network, S1).voters, [S1, S2, S3, S4]);
  t.strictSame(conf(network, S4).voters, [S1, S2, S3], 'S4 does not know');
  network.crash(S1);
  network.heal();
  network.crash(S3);
  network.tickUntil(() => network.status(S2).role === 'preCandidate');
  t.equal(network.leaderId, undefined, 'S2 alone is no majority of four');
  network.restart(S3);
  network.tickUntil(() => network.leaderId !== undefined);
  network.freeApply(S4);
  network.tickAll(4);
  t.strictSame(conf(network, S4).voters, [S1, S2, S3, S4]);
  // The vote of S4 was needed: S2 has applied the change, and S3 lacks it.
  t.ok(network.sent.some(ofKind('requestVoteResponse', { from: S4 })));
  t.end();
});

t.test('R58 a learner is promoted when it has nine tenths of the log', (t) => {
  const network = withLearner();
  network.isolate(S4);
  for (let i = network.status(S1).lastIndex as number; i < 80; i++) network.propose(S1, `${i}`);
  network.heal();
  network.tickAll(4);
  network.isolate(S4);
  for (let i = 80; i < 100; i++) network.propose(S1, `${i}`);
  t.match(network.status(S1), { lastIndex: 100 });
  t.match(network.status(S1).progress.at(-1), { id: S4, match: 80 });
  const refused = { kind: 'refused', reason: 'notCaughtUp' };
  t.match(network.change(S1, change(['addVoter', S4])), refused, '80 of 100');
  t.match(network.change(S1, change(['addVoter', S5])), refused, 'nothing of it');
  network.heal();
  network.tickAll(4);
  t.match(network.change(S1, change(['addVoter', S4])), { kind: 'appended' });
  t.end();
});

t.test('maxLearners limits additions, but allows a replacement', (t) => {
  const network = withLearner();
  const refused = { kind: 'refused', reason: 'tooManyLearners' };
  t.match(network.change(S1, change(['addLearner', S5])), refused);
  t.match(network.change(S1, change(['remove', S4], ['addLearner', S5])), { kind: 'appended' });
  t.end();
});

t.test('a learner reads through the leader (Raft §6.4)', (t) => {
  const network = withLearner();
  network.propose(S1, 'a');
  network.read(S4);
  t.match(network.reads.get(S4), [{ kind: 'confirmed', index: network.status(S1).commitIndex }]);
  t.end();
});

t.test('a new member has time to respond before it counts as inactive (CheckQuorum)', (t) => {
  const network = elected(1, LOOSE);
  network.tickAll(TIMEOUT - 8);
  network.change(S1, change(['addVoter', S2]));
  t.strictSame(conf(network, S1).voters, [S1, S2]);
  network.tickAll(10);
  t.equal(network.leaderId, S1, 'one check passes');
  network.add(S2);
  network.tickAll(TIMEOUT);
  t.equal(network.leaderId, S1);
  t.strictSame(conf(network, S2).voters, [S1, S2]);
  t.end();
});
