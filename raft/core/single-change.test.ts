/**
 * The single-server change bug (Ongaro, 2015), starting from {1, 2, 3, 4}: S1 leads term 1 and
 * appends D, which reaches a minority; S2 leads term 2 and commits E; S1 wins term 3 and commits D,
 * losing what was committed with E. The bug needs changes to take effect when appended. Here they
 * take effect when applied (R52), so the original scenarios are harmless. The variant that would do
 * harm is shown with logs that R50 and R51 make impossible.
 */
import t, { type Test } from 'tap';
import { change, CoreNetwork, entry, memberIds, memberWithLog, ofKind } from '../test-support';
import { encodeConfChange } from './conf-change-codec';
import { simpleConfState, type ConfChange, type Entry, type MemberId } from './index';

type Six = [MemberId, MemberId, MemberId, MemberId, MemberId, MemberId];
const [S1, S2, S3, S4, S5, S6] = memberIds(6) as Six;
// The scenarios test only votes and counting, and their new members are empty voters.
const SETTINGS = { isPreVoteOn: false, isCheckQuorumOn: false, isStrictReconfigOn: false };

interface Story {
  readonly name: string;
  readonly d: ConfChange;
  /** The members that get D, including a new one that no leader would send to yet. */
  readonly dReaches: readonly MemberId[];
  readonly e: ConfChange;
  readonly eReaches: readonly MemberId[];
  /** The members that would elect S1 in term 3 under the configuration of D. */
  readonly quorum: readonly MemberId[];
}

const STORIES: readonly Story[] = [
  {
    name: 'one add, one remove',
    d: change(['addVoter', S5]),
    dReaches: [S5],
    e: change(['remove', S1]),
    eReaches: [S3],
    quorum: [S4, S5],
  },
  {
    name: 'two adds',
    d: change(['addVoter', S5]),
    dReaches: [S5],
    e: change(['addVoter', S6]),
    eReaches: [S3, S6],
    quorum: [S4, S5],
  },
  {
    name: 'two removes',
    d: change(['remove', S2]),
    dReaches: [],
    e: change(['remove', S1]),
    eReaches: [S3],
    quorum: [S4],
  },
];

/** Nothing passes from one group to another; ends what was dropped before. */
function partition(network: CoreNetwork, ...groups: readonly (readonly MemberId[])[]): void {
  network.heal();
  const groupOf = (id: MemberId): number => groups.findIndex((group) => group.includes(id));
  network.drop(({ from, to }) => groupOf(from) === -1 || groupOf(from) !== groupOf(to));
}

/** Gives `to` a copy of the last append of `from`: to a member that is not in its configuration. */
function copyAppend(network: CoreNetwork, from: MemberId, to: MemberId): void {
  const { term, lastIndex } = network.status(from);
  const prevIndex = network.status(to).lastIndex;
  const entries = network
    .member(from)
    .log.entries((prevIndex + 1) as never, (lastIndex + 1) as never, 1e6);
  const prevTerm = network.member(to).node.termAt(prevIndex);
  const kind = 'appendEntries';
  const commitIndex = prevIndex;
  network.stepInto({ kind, from, to, term, prevIndex, prevTerm, entries, commitIndex } as never);
  network.run();
}

/**
 * If S4 gets the new leader's first entry, it no longer votes for S1. If that entry is held, as in
 * the original scenario, S2 may not propose E.
 */
function tell(t: Test, story: Story, { isFirstEntryHeld }: { isFirstEntryHeld: boolean }): void {
  const { d, dReaches, e, eReaches, quorum } = story;
  const ids = [S1, S2, S3, S4];
  const network = new CoreNetwork({ ids, settings: SETTINGS });
  network.add(S5);
  network.add(S6);
  network.campaign(S1);
  partition(network, [S1, ...dReaches]);
  t.match(network.change(S1, d), { kind: 'appended' });
  for (const id of dReaches) copyAppend(network, S1, id);

  partition(network, [S2, S3, S4]);
  if (isFirstEntryHeld) network.drop(ofKind('appendEntries', { to: S4 }));
  network.campaign(S2);
  t.match(network.status(S2), { role: 'leader', term: 2 });
  partition(network, [S2, ...eReaches]);
  const refused = { kind: 'refused', reason: 'inheritedEntries' };
  t.match(network.change(S2, e), isFirstEntryHeld ? refused : { kind: 'appended' });
  for (const id of eReaches) if (!ids.includes(id)) copyAppend(network, S2, id);
  t.ok(network.status(S2).commitIndex < network.status(S2).lastIndex, 'two of four commit no E');

  partition(network, [S1, ...quorum]);
  network.crash(S1);
  network.restart(S1);
  // In term 2 S4 has voted for S2.
  network.campaign(S1);
  network.campaign(S1);
  const vote = network.sent.findLast(ofKind('requestVoteResponse', { from: S4, to: S1 }));
  t.match(vote, { isGranted: isFirstEntryHeld, term: 3 });
  t.not(network.status(S1).role, 'leader', 'two of four, by the configuration that counts');
  goOn(t, network);
}

/** Heals the network and checks that all voters converge. */
function goOn(t: Test, network: CoreNetwork): void {
  network.heal();
  network.tickUntil(() => network.leaderId !== undefined);
  network.tickAll(200);
  const leaderId = network.leaderId as MemberId;
  network.propose(leaderId, 'last');
  network.tickAll(200);
  network.checker.checkLogs([...network.members.values()]);
  const { voters } = network.status(leaderId).confState;
  for (const id of voters) t.ok(network.data(id).includes('last'), 'no two decisions');
}

for (const story of STORIES) {
  t.test(`R50, R52 single-server changes as written: ${story.name}`, (t) => {
    tell(t, story, { isFirstEntryHeld: true });
    tell(t, story, { isFirstEntryHeld: false });
    t.end();
  });
}

t.test('R50 the harmful variant: S2 inherits D unapplied and is asked for E', (t) => {
  const network = new CoreNetwork({ ids: memberIds(5), settings: SETTINGS });
  network.campaign(S1);
  partition(network, [S1, S2, S3]);
  // S2 and S3 get D, but not its commit.
  for (const to of [S2, S3]) hideCommits(network, to, 2);
  t.match(network.change(S1, change(['remove', S5])), { kind: 'appended' });
  t.strictSame(network.status(S1).confState.voters, [S1, S2, S3, S4], 'S1 applied D');
  partition(network, [S2, S3, S4]);
  network.drop(ofKind('appendEntriesResponse', { to: S2 }));
  network.campaign(S2);
  t.match(network.status(S2), { role: 'leader', commitIndex: 1 });
  const refused = { kind: 'refused', reason: 'inheritedEntries' };
  t.match(network.change(S2, change(['remove', S4])), refused);
  partition(network, [S2, S3, S4]);
  network.tickAll(10);
  t.match(network.change(S2, change(['remove', S4])), { kind: 'appended' }, 'D is applied');
  t.end();
});

/** An entry with a change. */
function changeAt(index: number, term: number, each: ConfChange): Entry {
  return { ...entry(index, term), kind: 'confChange', data: encodeConfChange(each) };
}

const D = change(['remove', S5]);
const E = change(['remove', S4]);

/** Logs that the guards make impossible: E follows D before D is known to be committed. */
const UNGUARDED: readonly { readonly rule: string; readonly log: readonly Entry[] }[] = [
  { rule: 'R51', log: [entry(1, 1), changeAt(2, 1, D), changeAt(3, 1, E)] },
  { rule: 'R50', log: [entry(1, 1), changeAt(2, 1, D), entry(3, 2), changeAt(4, 2, E)] },
];

for (const { rule, log } of UNGUARDED) {
  t.test(`${rule} without it a member is two changes behind, and two leaders decide`, (t) => {
    const start = memberWithLog([1], { term: 2, commitIndex: 1 });
    const initial = new Map(memberIds(5).map((id) => [id, start]));
    for (const id of [S1, S2, S3]) initial.set(id, { ...start, entries: log });
    const network = new CoreNetwork({ ids: memberIds(5), settings: SETTINGS, initial });
    partition(network, [S1, S2, S3], [S4, S5]);
    hideCommits(network, S3, 2);
    network.campaign(S1);
    t.strictSame(network.status(S1).confState, simpleConfState([S1, S2, S3]), 'both are applied');
    t.strictSame(network.status(S3).confState, simpleConfState(memberIds(5)), 'S3 knows of none');
    partition(network, [S1, S2], [S3, S4, S5]);
    network.campaign(S3);
    t.equal(network.status(S3).role, 'leader', 'by three of five');
    const split = { message: /state-machine safety/ };
    t.throws(() => network.propose(S1, 'a'), split, 'and two of three decide otherwise');
    t.end();
  });
}

t.test('R51 with it the append that carries E also commits D', (t) => {
  const network = new CoreNetwork({ ids: memberIds(5), settings: SETTINGS });
  network.campaign(S1);
  partition(network, [S1, S2, S3], [S4, S5]);
  hideCommits(network, S3, 3);
  t.match(network.change(S1, D), { kind: 'appended' });
  t.match(network.change(S1, E), { kind: 'appended' });
  t.strictSame(network.status(S1).confState, simpleConfState([S1, S2, S3]), 'both are applied');
  t.strictSame(network.status(S3).confState, simpleConfState([S1, S2, S3, S4]), 'S3 knows of D');
  partition(network, [S1, S2], [S3, S4, S5]);
  network.campaign(S3);
  t.not(network.status(S3).role, 'leader', 'two of four');
  network.propose(S1, 'a');
  t.strictSame(network.data(S1), ['a']);
  network.heal();
  network.tickAll(200);
  t.strictSame(network.data(S3), ['a']);
  t.end();
});

/** Hides from `to` every commit at or above `index`. */
function hideCommits(network: CoreNetwork, to: MemberId, index: number): void {
  network.drop(ofKind('heartbeat', { to }));
  network.drop((m) => m.kind === 'appendEntries' && m.to === to && m.commitIndex >= index);
}
