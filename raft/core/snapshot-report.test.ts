/**
 * The leader's side of snapshots (Raft §5): detecting the need, and recovering from lost messages
 * (R45, with R29 and R34). Snapshots are messages here, but use a dedicated link in production.
 */
import t, { type Test } from 'tap';
import {
  CoreNetwork,
  countOf,
  LAGGARD_TIMING as TIMING,
  marksOf,
  memberId,
  memberIds,
  memberWithLog,
  ofKind,
  progressOf,
  withLaggard,
  withSnapshotInFlight,
} from '../test-support';
import type { InstallSnapshotResponse } from './message';
import { simpleConfState, type Index, type MemberId, type Term } from './types';

const [ONE, TWO, THREE] = memberIds(3) as [MemberId, MemberId, MemberId];
const FOUR = memberId(4);
const NONE = simpleConfState([]);

t.test('a follower that needs what was released gets a snapshot, then entries (R40)', (t) => {
  const network = withLaggard();
  network.heal();
  network.tickAll(4);
  t.equal(countOf(network, 'installSnapshot'), 1);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  t.match(progressOf(network, THREE), { state: 'replicate', needsSnapshot: false });
  const { log } = network.member(THREE);
  t.strictSame([log.firstIndex(), log.termAt(5 as Index)], [6, 1], 'begins after the snapshot');
  network.propose(ONE, 'e');
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd', 'e']);
  t.equal(countOf(network, 'installSnapshot'), 1);
  t.end();
});

t.test('after a failed snapshot the member is probed only once it responds (R45)', (t) => {
  const network = withLaggard();
  network.drop(ofKind('installSnapshot'));
  network.heal();
  network.drop(ofKind('installSnapshot'));
  network.tickAll(4);
  t.match(progressOf(network, THREE), { state: 'snapshotting' });
  const held = network.hold(ofKind('heartbeatResponse', { from: THREE }));
  network.tickAll(3);
  network.member(ONE).node.reportSnapshot(THREE, 'failed');
  network.run();
  t.match(progressOf(network, THREE), { state: 'probe', match: 1, next: 2 });
  t.equal(countOf(network, 'installSnapshot'), 1, 'no hot loop while nothing answers');
  network.heal();
  network.stepInto(held[0]!);
  network.run();
  t.equal(countOf(network, 'installSnapshot'), 2);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  network.member(ONE).node.reportSnapshot(THREE, 'failed');
  t.match(progressOf(network, THREE), { state: 'replicate' }, 'a late report does nothing');
  network.member(TWO).node.reportSnapshot(THREE, 'failed');
  network.member(ONE).node.reportSnapshot(FOUR, 'failed');
  t.end();
});

t.test('a receiver that could not install a snapshot gets another (R45)', (t) => {
  const { network } = withSnapshotInFlight();
  network.stepInto({
    kind: 'installSnapshotResponse',
    from: THREE,
    to: ONE,
    term: 1 as Term,
    index: 1 as Index,
    isInstalled: false,
  });
  t.match(progressOf(network, THREE), { state: 'probe', match: 1 });
  network.heal();
  network.tickAll(4);
  t.equal(countOf(network, 'installSnapshot'), 2);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  t.end();
});

t.test('after a lost response the next heartbeat detects the installed snapshot (R45)', (t) => {
  const network = withLaggard();
  network.heal();
  network.drop(ofKind('installSnapshotResponse'));
  network.run();
  network.tickAll(2 * TIMING.heartbeatTicks);
  t.match(progressOf(network, THREE), { state: 'replicate', match: 5 });
  network.propose(ONE, 'e');
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd', 'e']);
  t.equal(countOf(network, 'installSnapshot'), 1, 'it is not sent twice');
  t.end();
});

t.test('a lost response is detected even if the log was released further (R45)', (t) => {
  const { network, arrive } = withSnapshotInFlight();
  network.drop(ofKind(['installSnapshotResponse', 'appendEntriesResponse'], { from: THREE }));
  arrive();
  network.tickAll(4);
  t.match(progressOf(network, THREE), { state: 'snapshotting' });
  network.propose(ONE, 'e');
  network.member(ONE).release(0);
  network.heal();
  network.tickAll(TIMING.snapshotRetryTicks + 8);
  t.match(progressOf(network, THREE), { state: 'replicate' });
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd', 'e']);
  t.end();
});

t.test('with every report lost, a lagging member gets another snapshot later (R45)', (t) => {
  const network = withLaggard();
  network.heal();
  network.drop(ofKind('installSnapshot'));
  network.tickAll(TIMING.snapshotRetryTicks - 1);
  t.equal(countOf(network, 'installSnapshot'), 1, 'not while it may be on its way');
  network.heal();
  const marks = marksOf(() => network.tickAll(2 * TIMING.heartbeatTicks + 4));
  t.ok(marks.has('snapshot report lost'));
  t.equal(countOf(network, 'installSnapshot'), 2);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  t.end();
});

t.test('an unresponsive member gets no second snapshot (R45)', (t) => {
  const network = withLaggard();
  network.heal();
  network.drop(ofKind('installSnapshot'));
  network.tickAll(4);
  network.isolate(THREE);
  network.tickAll(5 * TIMING.snapshotRetryTicks);
  t.equal(countOf(network, 'installSnapshot'), 1);
  t.end();
});

t.test('a response counts only up to the commit index, and only in its term (R26)', (t) => {
  const { network } = withSnapshotInFlight();
  const answer: InstallSnapshotResponse = {
    kind: 'installSnapshotResponse',
    from: THREE,
    to: ONE,
    term: 0 as Term,
    index: 99 as Index,
    isInstalled: true,
  };
  network.member(ONE).node.step(answer);
  t.match(progressOf(network, THREE), { state: 'snapshotting', match: 1 }, 'of another term');
  network.isolate(TWO);
  network.member(ONE).node.propose([{ kind: 'normal', data: Buffer.from('not committed') }]);
  network.member(ONE).node.step({ ...answer, term: 1 as Term });
  t.match(progressOf(network, THREE), { state: 'replicate', match: 5, next: 6 });
  t.end();
});

t.test('an accepted append makes the snapshot unnecessary (R41, R45)', (t) => {
  const { network } = withSnapshotInFlight();
  t.match(progressOf(network, THREE), { state: 'snapshotting' });
  // The member has the entries after all, as if its response had been delayed.
  network.member(ONE).node.step({
    kind: 'appendEntriesResponse',
    from: THREE,
    to: ONE,
    term: 1 as Term,
    result: { kind: 'accepted', matchIndex: 5 as Index },
  });
  t.match(progressOf(network, THREE), { state: 'replicate', match: 5 });
  t.end();
});

t.test('a late response below pendingIndex can make the snapshot unnecessary (R41)', (t) => {
  const network = new CoreNetwork({ ids: memberIds(3) });
  network.campaign(ONE);
  network.drop(ofKind('installSnapshot'));
  const late = network.hold(ofKind('appendEntriesResponse', { from: THREE }));
  for (const text of ['a', 'b', 'c', 'd']) network.propose(ONE, text);
  network.member(ONE).log.release(3 as Index);
  network.member(ONE).node.reportUnreachable(THREE);
  network.tickAll(2 * TIMING.heartbeatTicks);
  t.match(progressOf(network, THREE), { state: 'snapshotting', match: 1 });
  const marks = marksOf(() => network.member(ONE).node.step(late[2]!));
  t.ok(marks.has('snapshot overtaken by appends'));
  t.match(progressOf(network, THREE), { state: 'replicate', match: 4 });
  t.end();
});

t.test('an unreachable member stays snapshotting, and gets the commitIndex (R29, R34)', (t) => {
  const { network } = withSnapshotInFlight();
  network.member(ONE).node.reportUnreachable(THREE);
  network.tickAll(4);
  t.match(progressOf(network, THREE), { state: 'snapshotting' });
  expectOnlyEmptyAppends(t, network);
  t.end();
});

function expectOnlyEmptyAppends(t: Test, network: CoreNetwork): void {
  const before = network.sent.length;
  network.propose(ONE, 'e');
  network.tickAll(2 * TIMING.heartbeatTicks);
  const later = network.sent.slice(before);
  for (const message of later.filter(ofKind('appendEntries', { to: THREE }))) {
    t.match(message, { entries: { length: 0 }, prevIndex: 5 });
  }
  t.ok(later.some(ofKind('heartbeat', { to: THREE })));
}

t.test('a new leader detects which members need a snapshot (R45)', (t) => {
  const network = withLaggard();
  network.heal();
  network.drop(ofKind('installSnapshot'));
  network.tickAll(4);
  network.heal();
  network.member(ONE).node.transferLeadership(TWO);
  network.tickUntil(() => network.leaderId === TWO);
  network.tickAll(8);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  t.ok(network.sent.some(ofKind('installSnapshot', { from: TWO, to: THREE })));
  t.end();
});

t.test('a leader with nothing applied fails the snapshot and retries later (R45)', (t) => {
  const initial = new Map([
    [ONE, memberWithLog([1, 1])],
    [TWO, memberWithLog([1, 1])],
    [THREE, { confState: NONE }],
  ]);
  const network = new CoreNetwork({ ids: memberIds(3), settings: TIMING, initial });
  network.stickApply(ONE);
  network.campaign(ONE);
  network.tickAll(8);
  t.equal(countOf(network, 'installSnapshot'), 0);
  network.freeApply(ONE);
  network.tickAll(8);
  t.equal(network.status(THREE).commitIndex, 3);
  t.end();
});
