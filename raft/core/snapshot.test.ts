/**
 * Snapshots in the core (Raft §5): its part of rules R40 to R45, and joining members (R42).
 * Snapshots are messages here, but use a dedicated link in production.
 */
import t from 'tap';
import {
  change,
  CoreNetwork,
  countOf,
  entriesByTerm,
  entry,
  LAGGARD_TIMING as TIMING,
  marksOf,
  memberId,
  memberIds,
  ofKind,
  progressOf,
  testRandom,
  withLaggard,
  withSnapshotInFlight,
} from '../test-support';
import { RAFT_DEFAULTS, type RaftSettings } from './config';
import { MemoryLog } from './memory-log';
import type { InstallSnapshot, InstallSnapshotResponse, Message } from './message';
import { RawNode } from './raw-node';
import { simpleConfState, type ConfState, type Index, type MemberId, type Term } from './types';

const [ONE, TWO, THREE] = memberIds(3) as [MemberId, MemberId, MemberId];
const FOUR = memberId(4);
const NONE = simpleConfState([]);

function installSnapshot(options: {
  readonly index: number;
  readonly term: number;
  readonly leaderTerm?: number;
  readonly confState?: ConfState;
}): InstallSnapshot {
  const { index, term, leaderTerm = term, confState = simpleConfState(memberIds(3)) } = options;
  const meta = { index: index as Index, term: term as Term, confState };
  return { kind: 'installSnapshot', from: ONE, to: TWO, term: leaderTerm as Term, meta };
}

/** One member alone: TWO, with a log of these terms of which some is committed. */
function alone(terms: readonly number[], commitIndex: number) {
  const log = new MemoryLog(simpleConfState(memberIds(3)));
  log.append(entriesByTerm(terms));
  const term = (terms.at(-1) ?? 0) as Term;
  log.setHardState({ term, vote: undefined, commitIndex: commitIndex as Index });
  const config = { ...RAFT_DEFAULTS, id: TWO, incarnation: 1 };
  const node = new RawNode({ config, log, random: testRandom('alone') });
  return { node, log };
}

function answers(messages: readonly Message[]): InstallSnapshotResponse[] {
  return messages.filter(
    (message): message is InstallSnapshotResponse => message.kind === 'installSnapshotResponse',
  );
}

t.test('an old snapshot gets the commitIndex in response, and changes nothing (R41)', (t) => {
  for (const index of [1, 3]) {
    const { node } = alone([1, 1, 2, 2], 3);
    node.step(installSnapshot({ index, term: index === 3 ? 2 : 1, leaderTerm: 2 }));
    const ready = node.ready();
    t.equal(ready.snapshot, undefined);
    t.match(answers(ready.messagesAfterAppend), [{ index: 3, isInstalled: true, term: 2 }]);
    t.match(node.status(), { commitIndex: 3, lastIndex: 4 });
  }
  t.end();
});

t.test('a snapshot of what the log holds only commits it, the suffix stays (R41)', (t) => {
  const { node } = alone([1, 1, 2, 2, 2], 1);
  node.step(installSnapshot({ index: 4, term: 2 }));
  const ready = node.ready();
  t.equal(ready.snapshot, undefined, 'what the log holds need not be installed');
  t.match(answers(ready.messagesAfterAppend), [{ index: 4, isInstalled: true }]);
  t.match(node.status(), { commitIndex: 4, lastIndex: 5 });
  t.equal(ready.committedEntries.at(-1)?.index, 4, 'applied from the log');
  t.end();
});

t.test('a snapshot that does not match the log drops all of it (R41, Raft figure 5.3)', (t) => {
  for (const index of [3, 5, 9]) {
    const { node, log } = alone([1, 1, 2, 2, 2], 1);
    node.ready();
    node.storageApplied(1 as Index);
    node.step(installSnapshot({ index, term: 3 }));
    t.match(node.status(), { commitIndex: index, lastIndex: index, stableIndex: index });
    t.equal(node.status().appliedIndex, 1, 'until it is installed');
    t.strictSame([node.termAt(index as Index), node.termAt(1 as Index)], [3, undefined]);
    const ready = node.ready();
    t.match(ready, { snapshot: { index, term: 3 }, mustSync: true });
    t.match(ready.hardState, { commitIndex: index, term: 3 });
    t.notOk(node.ready().snapshot, 'handed out once');
    t.throws(() => node.storageInstalled(ready.snapshot!), /begins after the snapshot/);
    log.installSnapshot(ready.snapshot!);
    node.storageInstalled(ready.snapshot!);
    t.match(node.status(), { appliedIndex: index, commitIndex: index, lastIndex: index });
    node.verify();
  }
  t.end();
});

t.test('writes of the log that was dropped make nothing durable (R27, R41)', (t) => {
  const { node, log } = alone([1], 1);
  const append = (prev: number, term: number): Message => ({
    kind: 'appendEntries',
    from: ONE,
    to: TWO,
    term: term as Term,
    prevIndex: prev as Index,
    prevTerm: (prev === 1 ? 1 : 2) as Term,
    entries: [entry(prev + 1, term), entry(prev + 2, term)],
    commitIndex: 0 as Index,
  });
  node.step(append(1, 2));
  const first = node.ready();
  node.step(installSnapshot({ index: 2, term: 3 }));
  const second = node.ready();
  log.append(first.entries);
  node.storageAppended(first.appendAck!);
  t.equal(node.status().stableIndex, 2, 'no more than the snapshot stands for');
  log.installSnapshot(second.snapshot!);
  node.storageInstalled(second.snapshot!);
  t.equal(node.termAt(3 as Index), undefined, 'entry 3 of the old log is gone');
  t.end();
});

t.test('no response is sent before the snapshot is installed (R43)', (t) => {
  const { network, arrive } = withSnapshotInFlight();
  network.stickDisk(THREE);
  arrive();
  network.tickAll(8);
  t.equal(network.status(THREE).commitIndex, 5, 'it was received');
  t.equal(countOf(network, 'installSnapshotResponse'), 0);
  t.match(progressOf(network, THREE), { state: 'snapshotting', match: 1 });
  network.crash(THREE);
  network.restart(THREE);
  t.equal(network.status(THREE).lastIndex, 1, 'a crash leaves the old log');
  network.freeDisk(THREE);
  network.heal();
  network.tickAll(TIMING.snapshotRetryTicks + 8);
  t.strictSame(network.data(THREE), ['a', 'b', 'c', 'd']);
  t.end();
});

t.test('a crash between state and log is finished at the next start (R43, R44)', (t) => {
  const { network, arrive } = withSnapshotInFlight();
  network.stickDisk(THREE);
  arrive();
  network.run();
  network.crash(THREE, { isSwitched: true });
  network.freeDisk(THREE);
  const marks = marksOf(() => network.restart(THREE));
  t.ok(marks.has('install finished at open'));
  t.match(network.status(THREE), { commitIndex: 5, appliedIndex: 5, lastIndex: 5 });
  network.tickAll(4);
  t.match(progressOf(network, THREE), { state: 'replicate' }, 'found without another snapshot');
  t.equal(countOf(network, 'installSnapshot'), 1);
  t.end();
});

t.test('a member adopts the term of a snapshot that is ahead of its hard state (R1, R44)', (t) => {
  const log = new MemoryLog(simpleConfState(memberIds(3)));
  log.setHardState({ term: 3 as Term, vote: THREE, commitIndex: 0 as Index });
  const { meta } = installSnapshot({ index: 7, term: 5 });
  log.installSnapshot(meta);
  const config = { ...RAFT_DEFAULTS, id: TWO, incarnation: 2 };
  const node = new RawNode({ config, log, random: testRandom('start'), appliedIndex: meta.index });
  t.match(node.status(), { term: 5, vote: undefined, commitIndex: 7 });
  t.match(node.ready(), { hardState: { term: 5, vote: undefined }, mustSync: true });
  log.append([entry(8, 6)]);
  t.throws(() => new RawNode({ config, log, random: testRandom('start') }), /later term/);
  t.end();
});

t.test('two snapshots in a row: the second may come before the first is installed (R43)', (t) => {
  const { node, log } = alone([1], 1);
  node.step(installSnapshot({ index: 4, term: 2 }));
  const first = node.ready();
  node.step(installSnapshot({ index: 8, term: 2 }));
  const second = node.ready();
  t.match([first.snapshot, second.snapshot], [{ index: 4 }, { index: 8 }]);
  log.installSnapshot(first.snapshot!);
  node.storageInstalled(first.snapshot!);
  t.match(node.status(), { appliedIndex: 4, commitIndex: 8, lastIndex: 8 });
  t.ok(node.pendingSnapshot, 'the second is still to be installed');
  log.installSnapshot(second.snapshot!);
  node.storageInstalled(second.snapshot!);
  t.match(node.status(), { appliedIndex: 8, commitIndex: 8, lastIndex: 8 });
  t.equal(node.pendingSnapshot, undefined);
  node.verify();
  t.throws(() => node.storageInstalled(second.snapshot!), /handed out/);
  t.end();
});

t.test('a second snapshot replaces one that was not handed out (R43)', (t) => {
  const { node } = alone([1], 1);
  node.step(installSnapshot({ index: 4, term: 2 }));
  node.step(installSnapshot({ index: 8, term: 2 }));
  node.step(installSnapshot({ index: 6, term: 2 }));
  const ready = node.ready();
  t.match(ready.snapshot, { index: 8 });
  t.strictSame(
    answers(ready.messagesAfterAppend).map(({ index }) => index),
    [4, 8, 8],
  );
  t.end();
});

t.test('entries that follow a snapshot are stored after it (R41, R43)', (t) => {
  const { node, log } = alone([1, 1, 1], 1);
  node.step(installSnapshot({ index: 6, term: 2 }));
  const append: Message = {
    kind: 'appendEntries',
    from: ONE,
    to: TWO,
    term: 2 as Term,
    prevIndex: 6 as Index,
    prevTerm: 2 as Term,
    entries: [entry(7, 2)],
    commitIndex: 7 as Index,
  };
  node.step(append);
  const ready = node.ready();
  t.match([ready.snapshot?.index, ready.entries.map(({ index }) => index)], [6, [7]]);
  log.installSnapshot(ready.snapshot!);
  node.storageInstalled(ready.snapshot!);
  log.append(ready.entries);
  t.match(node.status(), { stableIndex: 6, appliedIndex: 6, commitIndex: 7 });
  node.step(installSnapshot({ index: 9, term: 2 }));
  node.step({ ...append, prevIndex: 9 as Index, entries: [entry(10, 2)] });
  t.throws(() => node.storageAppended(node.ready().appendAck!), /before what follows/);
  t.end();
});

t.test('a snapshot brings its configuration, a joint one too, also after a restart (R42)', (t) => {
  const network = withLaggard({ maxLearners: 2 });
  network.change(ONE, { ...change(['addLearner', FOUR]), transition: 'explicit' });
  const joint = network.status(ONE).confState;
  t.ok(joint.votersOutgoing.length > 0, 'joint');
  network.propose(ONE, 'e');
  for (const id of [ONE, TWO]) network.member(id).release(0);
  network.heal();
  network.tickAll(4);
  t.equal(network.member(THREE).log.firstIndex(), network.status(ONE).lastIndex + 1);
  t.strictSame(network.status(THREE).confState, joint);
  network.crash(THREE);
  network.restart(THREE);
  t.strictSame(network.status(THREE).confState, joint);
  t.end();
});

t.test('a member that a snapshot does not name stays passive (R10, R42)', (t) => {
  const { node, log } = alone([1], 1);
  node.step(installSnapshot({ index: 4, term: 2, confState: simpleConfState([ONE, THREE]) }));
  const ready = node.ready();
  log.installSnapshot(ready.snapshot!);
  node.storageInstalled(ready.snapshot!);
  node.ready();
  for (let tick = 0; tick < 500; tick++) node.tick();
  t.match(node.status(), { role: 'follower', term: 2 });
  t.strictSame(node.ready().messages, []);
  t.end();
});

t.test('a member does not campaign while a snapshot is pending (R10, R43)', (t) => {
  const { node, log } = alone([1], 1);
  node.step(installSnapshot({ index: 4, term: 2 }));
  const { snapshot } = node.ready();
  for (let tick = 0; tick < 500; tick++) node.tick();
  t.strictSame(node.ready().messages, []);
  log.installSnapshot(snapshot!);
  node.storageInstalled(snapshot!);
  for (let tick = 0; tick < 500; tick++) node.tick();
  t.ok(node.ready().messages.some(ofKind('preVote')));
  t.end();
});

/** ONE leads three voters; FOUR starts without a configuration and is added as a learner. */
function withJoiner(changes: Partial<RaftSettings> = {}): CoreNetwork {
  const initial = new Map([[FOUR, { confState: NONE }]]);
  const settings = { ...TIMING, ...changes };
  const network = new CoreNetwork({ ids: memberIds(3), settings, initial });
  network.campaign(ONE);
  network.propose(ONE, 'a');
  network.tickAll(3);
  network.add(FOUR);
  return network;
}

t.test('a joiner starts from a snapshot, even if the log is complete (R42)', (t) => {
  const network = withJoiner();
  t.equal(network.member(ONE).log.firstIndex(), 1);
  network.change(ONE, change(['addLearner', FOUR]));
  network.tickAll(4);
  t.equal(countOf(network, 'installSnapshot'), 1);
  t.strictSame(network.status(FOUR).confState, network.status(ONE).confState);
  t.strictSame(network.data(FOUR), ['a']);
  const rejections = network.sent.filter(ofKind('appendEntriesResponse', { from: FOUR }));
  t.match(rejections[0], { result: { kind: 'rejected', hintIndex: 0, hintTerm: 0 } });
  network.propose(ONE, 'b');
  t.strictSame(network.data(FOUR), ['a', 'b']);
  t.match(progressOf(network, FOUR), { state: 'replicate', isLearner: true });
  t.end();
});

t.test('a joiner never campaigns, and votes only if it can be a voter (R9, R10, R42, R66)', (t) => {
  // A strict leader promotes none without a log, and no setting changes that.
  t.throws(() => withJoiner({ learnerReadyPercent: 0 }), { code: 'RAFT_CONFIG_INVALID' });
  const cases = [
    [{}, false],
    [{ isStrictReconfigOn: false }, true],
    [{ learnerReadyPercent: 1 }, false],
  ] as const;
  for (const [settings, isGranted] of cases) {
    const network = withJoiner(settings);
    network.tick(FOUR, 500);
    t.match(network.status(FOUR), { role: 'follower', term: 0 });
    const request = {
      from: TWO,
      to: FOUR,
      term: 9 as Term,
      lastIndex: 3 as Index,
      lastTerm: 1 as Term,
      commitIndex: 0 as Index,
      commitTerm: 0 as Term,
    };
    network.stepInto({ kind: 'preVote', ...request });
    network.stepInto({ kind: 'requestVote', ...request, isTransfer: false });
    network.run();
    for (const kind of ['preVoteResponse', 'requestVoteResponse'] as const) {
      t.match(network.sent.filter(ofKind(kind, { from: FOUR })), [{ isGranted }], kind);
    }
  }
  t.end();
});

t.test('a snapshot from a deposed leader gets the current term in response (R7)', (t) => {
  const { node } = alone([1, 4], 1);
  node.step(installSnapshot({ index: 9, term: 3 }));
  const ready = node.ready();
  t.equal(ready.snapshot, undefined);
  t.match(ready.messagesAfterAppend, [
    { kind: 'appendEntriesResponse', term: 4, result: { kind: 'stale' } },
  ]);
  t.end();
});

t.test('a snapshot from a second leader in the same term stops the process (R13)', (t) => {
  const network = withLaggard();
  const message = installSnapshot({ index: 9, term: 1 });
  t.throws(() => network.member(ONE).node.step({ ...message, from: TWO, to: ONE }), /R13/);
  t.end();
});

t.test('a snapshot counts as leader contact: a candidate becomes a follower (R6, R41)', (t) => {
  const { node } = alone([1], 1);
  node.campaign();
  t.equal(node.status().role, 'preCandidate');
  node.step(installSnapshot({ index: 4, term: 1 }));
  t.match(node.status(), { role: 'follower', leaderId: ONE, term: 1 });
  t.end();
});
