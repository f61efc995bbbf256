/** Membership at run time: single changes and the guards, rules R10, R50 to R57. */
import t from 'tap';
import {
  change,
  CoreNetwork,
  elected,
  ELECTION_TICKS as TIMEOUT,
  memberId,
  memberIds,
  ofKind,
  withLearner,
} from '../test-support';
import { encodeConfChange } from './conf-change-codec';
import { LEAVE_JOINT } from './conf-change';
import { simpleConfState, type ConfState, type MemberId } from './index';

const [S1, S2, S3, S4, S5] = memberIds(5) as [MemberId, MemberId, MemberId, MemberId, MemberId];
const LOOSE = { isStrictReconfigOn: false };

function conf(network: CoreNetwork, id: MemberId): ConfState {
  return network.status(id).confState;
}

t.test('R10 learners and removed members never campaign', (t) => {
  const network = withLearner();
  network.change(S1, change(['remove', S3]));
  network.tickAll(4);
  t.strictSame(conf(network, S3).voters, [S1, S2], 'S3 knows');
  network.crash(S1);
  network.crash(S2);
  const before = network.sent.length;
  for (const id of [S3, S4]) {
    network.tick(id, 10 * TIMEOUT);
    network.campaign(id);
  }
  t.equal(network.sent.length, before);
  t.end();
});

t.test('R10 a candidate that learns of a committed change ends its campaign', (t) => {
  const network = elected(3);
  network.drop((message) => message.kind === 'heartbeat' && message.to === S3);
  network.drop((m) => m.kind === 'appendEntries' && m.to === S3 && m.entries.length === 0);
  network.change(S1, change(['addLearner', S4]));
  t.strictSame(conf(network, S3).learners, [], 'S3 has the change, and does not know more');
  network.crash(S1);
  network.stickApply(S3);
  network.tick(S2, TIMEOUT);
  network.tickUntil(() => network.status(S3).commitIndex === 2);
  t.not(network.status(S3).role, 'candidate');
  network.freeApply(S3);
  network.tickUntil(() => network.leaderId !== undefined);
  t.end();
});

t.test('R50 a new leader rejects changes until all it inherited is applied', (t) => {
  const network = elected(3);
  network.propose(S1, 'a');
  network.stickApply(S2);
  network.propose(S1, 'inherited');
  network.tickAll(4);
  network.crash(S1);
  network.tick(S3, 1);
  network.tickUntil(() => network.status(S2).role !== 'follower' || network.leaderId === S3);
  network.tickUntil(() => network.leaderId !== undefined);
  if (network.leaderId === S3) {
    network.member(S3).node.transferLeadership(S2);
    network.tickUntil(() => network.leaderId === S2);
  }
  t.ok(network.status(S2).commitIndex >= 4, 'its own entry is committed');
  t.match(network.change(S2, change(['addLearner', S4])), {
    kind: 'refused',
    reason: 'inheritedEntries',
  });
  network.freeApply(S2);
  network.run();
  t.match(network.change(S2, change(['addLearner', S4])), { kind: 'appended' });
  t.end();
});

t.test('R50 a new leader rejects changes until an entry of its own term is committed', (t) => {
  const network = new CoreNetwork({ ids: memberIds(3), settings: LOOSE });
  network.drop(ofKind('appendEntries', { from: S1 }));
  network.campaign(S1);
  t.equal(network.leaderId, S1);
  const refused = { kind: 'refused', reason: 'inheritedEntries' };
  t.match(network.change(S1, change(['addLearner', S4])), refused);
  network.heal();
  network.tickAll(10);
  t.match(network.change(S1, change(['addLearner', S4])), { kind: 'appended' });
  t.end();
});

t.test('R51 one unapplied change at a time, judged by what the leader has applied', (t) => {
  const network = elected(3, { maxLearners: 2 });
  network.stickApply(S1);
  t.match(network.change(S1, change(['addLearner', S4])), { kind: 'appended' });
  t.strictSame(conf(network, S2).learners, [S4], 'committed, and applied elsewhere');
  const refused = { kind: 'refused', reason: 'unappliedChange' };
  t.match(network.change(S1, change(['addLearner', S5])), refused);
  network.freeApply(S1);
  network.run();
  t.match(network.change(S1, change(['addLearner', S5])), { kind: 'appended' });
  t.end();
});

t.test('R51 a forwarded change that raced becomes an empty entry', (t) => {
  const network = elected(3, { maxLearners: 2 });
  const forwarded = { kind: 'forwarded', leaderId: S1 };
  t.match(network.member(S2).node.proposeConfChange(change(['addLearner', S4])), forwarded);
  t.match(network.member(S3).node.proposeConfChange(change(['addLearner', S5])), forwarded);
  network.run();
  network.tickAll(4);
  for (const id of memberIds(3)) t.strictSame(conf(network, id).learners, [S4]);
  t.equal(network.status(S1).lastIndex, 3, 'the second has an index all the same');
  t.equal(network.member(S1).applied[2]?.kind, 'normal');
  network.stepInto({
    kind: 'propose',
    from: S2,
    to: S1,
    term: 0 as never,
    proposals: [
      { kind: 'confChange', data: Uint8Array.of(0xff) },
      { kind: 'confChange', data: encodeConfChange(LEAVE_JOINT) },
    ],
  });
  network.run();
  t.strictSame(
    network
      .member(S1)
      .applied.slice(3)
      .map(({ kind }) => kind),
    ['normal', 'normal'],
    'so do bytes that are no change, and one that does not fit',
  );
  t.end();
});

t.test('R54 a removed leader steps down after notifying the others', (t) => {
  const network = elected(3);
  const writes = Array.from({ length: 20 }, (_, place) => `w${place}`);
  writes.forEach((text, place) => {
    network.propose(network.leaderId ?? S2, text);
    if (place === 10) t.match(network.change(S1, change(['remove', S1])), { kind: 'appended' });
    if (place === 10) network.tickUntil(() => network.leaderId !== undefined, 2 * TIMEOUT + 1);
  });
  t.match(network.status(S1), { role: 'follower', confState: simpleConfState([S2, S3]) });
  for (const id of [S2, S3]) {
    t.strictSame(conf(network, id), simpleConfState([S2, S3]));
  }
  t.strictSame(network.data(network.leaderId as MemberId), writes, 'no write is lost');
  network.tick(S1, 10 * TIMEOUT);
  t.not(network.leaderId, S1);
  t.end();
});

t.test('R54 a demoted leader steps down too, and follows as a learner', (t) => {
  const network = elected(3);
  network.change(S1, change(['addLearner', S1]));
  t.equal(network.status(S1).role, 'follower');
  network.tickUntil(() => network.leaderId !== undefined, 2 * TIMEOUT + 1);
  network.propose(network.leaderId as MemberId, 'a');
  t.strictSame(network.data(S1), ['a']);
  t.strictSame(conf(network, S1), { ...simpleConfState([S2, S3]), learners: [S1] });
  t.end();
});

t.test('R54 a leader being removed leads until the change is applied', (t) => {
  const network = elected(3);
  network.stickApply(S1);
  network.change(S1, change(['remove', S1]));
  network.propose(S1, 'after');
  t.equal(network.leaderId, S1);
  t.strictSame(network.data(S2), ['after'], 'and replicates');
  network.freeApply(S1);
  network.run();
  t.equal(network.status(S1).role, 'follower');
  t.end();
});

t.test('R54 a removed leader sends its remaining entries before stepping down', (t) => {
  const network = elected(3);
  network.stickApply(S1);
  network.change(S1, change(['remove', S1]));
  const { node } = network.member(S1);
  node.propose([{ kind: 'normal', data: Buffer.from('last') }]);
  network.member(S1).applyOne();
  t.equal(network.status(S1).role, 'follower');
  network.run();
  t.equal(network.status(S2).lastIndex, 3);
  t.equal(network.status(S3).lastIndex, 3);
  t.end();
});

t.test('the new quorum decides pending entries and reads at once', (t) => {
  const network = elected(2);
  network.stickApply(S1);
  t.match(network.change(S1, change(['remove', S2])), { kind: 'appended' });
  network.isolate(S2);
  network.propose(S1, 'a');
  network.read(S1);
  t.strictSame(network.reads.get(S1), []);
  network.freeApply(S1);
  network.run();
  t.strictSame(network.data(S1), ['a'], 'S1 alone is the quorum now');
  t.match(network.reads.get(S1), [{ kind: 'confirmed' }]);
  t.end();
});

t.test('R55 a removed member that never learnt of it does not disrupt the cluster', (t) => {
  for (const isPreVoteOn of [true, false]) {
    const network = elected(3, { isPreVoteOn });
    network.isolate(S3);
    network.change(S1, change(['remove', S3]));
    network.tickAll(10 * TIMEOUT);
    const { term } = network.status(S1);
    network.heal();
    network.tickAll(10 * TIMEOUT);
    t.strictSame(conf(network, S3).voters, [S1, S2, S3], 'nobody tells it');
    t.match(network.status(S1), { role: 'leader', term });
    t.equal(network.status(S2).leaderId, S1);
  }
  t.end();
});

t.test('R56 the id of a removed member cannot be reused', (t) => {
  const isRemovedMember = (id: MemberId): boolean => id === S4;
  const network = new CoreNetwork({ ids: memberIds(3), isRemovedMember });
  network.campaign(S1);
  for (const kind of ['addLearner', 'addVoter'] as const) {
    t.match(network.change(S1, change([kind, S4])), { kind: 'refused', reason: 'memberIdUsed' });
  }
  t.match(network.change(S1, change(['addLearner', S5])), { kind: 'appended' });
  t.end();
});

t.test('R57 a change after which no quorum is reachable is rejected', (t) => {
  const refused = { kind: 'refused', reason: 'quorumUnreachable' };
  // Without CheckQuorum: the leader would step down by itself.
  const two = elected(2, { isCheckQuorumOn: false });
  two.crash(S2);
  two.tickAll(2 * TIMEOUT);
  t.match(two.change(S1, change(['remove', S1])), refused, 'S2 would be alone, and is dead');
  t.match(two.change(S1, change(['remove', S2])), refused, 'it could not even be committed');
  const three = elected(3);
  three.crash(S3);
  three.tickAll(2 * TIMEOUT);
  t.match(three.change(S1, change(['remove', S2])), refused, 'of S1 and S3 one is dead');
  t.match(three.change(S1, change(['remove', S3])), { kind: 'appended' });
  const loose = elected(3, LOOSE);
  loose.crash(S3);
  loose.tickAll(2 * TIMEOUT);
  t.match(loose.change(S1, change(['remove', S2])), { kind: 'appended' }, 'the check is off');
  t.end();
});

t.test('a transfer goes to voters only, and aborts if its target is removed (R12)', (t) => {
  const network = withLearner();
  const refused = { kind: 'refused', reason: 'notVoter' };
  t.match(network.member(S1).node.transferLeadership(S4), refused, 'a learner');
  t.match(network.member(S1).node.transferLeadership(S5), refused, 'a stranger');
  network.stickApply(S1);
  network.change(S1, change(['remove', S3]));
  network.isolate(S3);
  t.match(network.member(S1).node.transferLeadership(S3), { kind: 'begun' });
  t.match(network.change(S1, change(['remove', S2])), { kind: 'dropped', reason: 'transferring' });
  network.freeApply(S1);
  network.run();
  t.equal(network.member(S1).node.transferTargetId, undefined);
  t.equal(network.leaderId, S1);
  t.end();
});

t.test('the progress of a removed member is dropped, and its responses are ignored', (t) => {
  const network = elected(3);
  const held = network.hold(ofKind('appendEntriesResponse', { from: S3 }));
  network.change(S1, change(['remove', S3]));
  t.strictSame(
    network.status(S1).progress.map(({ id }) => id),
    [S1, S2],
  );
  network.heal();
  t.ok(held.length > 0);
  for (const message of held) network.stepInto(message);
  network.isolate(S2);
  network.propose(S1, 'a');
  t.strictSame(network.data(S1), [], 'one of two');
  t.end();
});

t.test('a restart finds the configuration that was applied, and no other', (t) => {
  const network = withLearner();
  network.crash(S4, { appliedLost: 1 });
  network.restart(S4);
  network.tickAll(4);
  t.strictSame(conf(network, S4).learners, [S4]);
  network.crash(S1);
  network.restart(S1);
  t.strictSame(conf(network, S1).learners, [S4]);
  t.equal(network.member(S1).confState.learners[0], memberId(4));
  t.end();
});
