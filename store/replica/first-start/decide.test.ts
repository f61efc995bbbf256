/** Each decision of a first start, on both sides of its boundary (S68). */
import t from 'tap';
import {
  decide,
  LastingFacts,
  type EmptyMember,
  type PeerReport,
  type RunningPeer,
  type View,
} from '../../../raft/identity';
import { founderIdOf } from '../../../raft/identity/founder-id';
import type { MemberFounding } from '../../founding';
import type { MemberStatus } from '../../member-status';
import type { MemberAddress, MemberInfo } from '../../membership';
import { decideReplacement } from './replacement';

const member = (name: string): MemberAddress => ({ memberId: name, name, address: `${name}:1` });
const A = member('a');
const B = member('b');
const C = member('c');
const D = member('d');
const ALL_LOGS = ['a=1', 'b=1', 'c=1'];
const OWN: EmptyMember = {
  intent: 'heal',
  name: 'a',
  members: [A, B, C],
  clusterId: 'own',
  token: 'blue',
  mayFound: true,
  location: 'DIR',
  listenMs: 750,
  recovery: 'Recover',
  remedies: { replace: () => 'Replace it.', add: 'Add it.', adopt: 'Adopt.' },
};

type Changes = Partial<MemberStatus & MemberFounding>;

function statusOf(listed: MemberAddress, changes: Changes): MemberStatus {
  const counters = { term: 0, commitIndex: 0, appliedIndex: 0, revision: 1, databaseBytes: 0 };
  const founding = { logs: [], conflicts: [], ...changes };
  const rest = { leaderId: undefined, alarms: [], rebuiltMs: 0, founding };
  return { ...listed, ...counters, ...rest, clusterId: 'own', role: 'follower', ...changes };
}

const silent = (listed: MemberAddress): PeerReport => ({ listed, reason: 'refused' });

function empty(listed: MemberAddress, changes: Changes = {}): PeerReport {
  return { listed, status: statusOf(listed, { role: 'empty', logs: ALL_LOGS, ...changes }) };
}

/** A member of a cluster whose leader is `b`, unless `changes` say otherwise. */
function running(
  listed: MemberAddress,
  changes: Changes = {},
  members: readonly (MemberAddress & Partial<MemberInfo>)[] = [A, B, C],
): RunningPeer {
  const status = statusOf(listed, { term: 2, appliedIndex: 5, leaderId: 'b', ...changes });
  const flags = { logId: '1', matchIndex: undefined, isSnapshotting: false, isActive: false };
  const infos = members.map((each): MemberInfo => ({ role: 'voter', ...flags, ...each }));
  const { memberId, leaderId, term } = status;
  return { listed, status, list: { memberId, leaderId, term, members: infos } };
}

const current = (peer: RunningPeer): RunningPeer => ({ ...peer, isCurrent: true });

const NO_ELECTION = { term: 0, appliedIndex: 0, leaderId: undefined };
const NO_LEADER = { leaderId: undefined };

function decision(reports: PeerReport[], own: Partial<EmptyMember> = {}, view: Partial<View> = {}) {
  const emptied = reports.flatMap((it) => (it.status?.role === 'empty' ? it.listed.address : []));
  const members = [A, ...reports.map(({ listed }) => listed)];
  const seen: View = {
    reports,
    backups: { kind: 'none' },
    emptied,
    ownLog: 'a=1',
    shownLogs: ALL_LOGS,
    ...view,
  };
  return decide({ ...OWN, members, ...own }, seen);
}

const kindOf = (...given: Parameters<typeof decision>) => decision(...given).kind;

t.test('a cluster is founded only if no peer has seen an election', (t) => {
  const alone = { shownLogs: ['a=1'] };
  const beside = (changes: Changes) =>
    kindOf([running(B, { ...NO_ELECTION, ...changes })], {}, alone);
  t.equal(beside({}), 'found');
  t.equal(beside({ role: 'preCandidate' }), 'found');
  const others: Changes[] = [{ term: 1 }, { appliedIndex: 1 }, { clusterId: 'other' }];
  for (const changes of [...others, { role: 'learner' }, { role: 'rebuilding' }] as const) {
    t.equal(beside(changes), 'wait', JSON.stringify(changes));
  }
  t.equal(kindOf([empty(B), silent(C)]), 'wait');
  t.match(decision([empty(B), empty(C)]), { kind: 'found', once: { forMs: 3000 } });
  t.equal(decision([running(B, NO_ELECTION)], {}, alone).once, undefined);
  t.end();
});

t.test('nothing is founded by a duplicate, or beside an unlisted member', (t) => {
  const all = [empty(B), empty(C)];
  t.match(decision(all, {}, { misdirection: 'x' }), { kind: 'wait', reason: /not lead to this/ });
  t.match(decision(all, {}, { dialledFrom: 'd' }), { kind: 'wait', reason: /connected from d/ });
  const founder = running(C, { ...NO_ELECTION, logs: ALL_LOGS }, [{ ...A, logId: undefined }]);
  t.equal(kindOf([empty(B), founder], {}, { dialledFrom: 'c' }), 'found');
  t.match(decision([empty(B), empty(C, { name: 'b' })]), { kind: 'wait', reason: /is b, not c/ });
  t.match(decision([]), { kind: 'stop', reason: /list no other member/ });
  t.end();
});

t.test('founders wait until all show the same logs', (t) => {
  t.match(decision([empty(B), empty(C)]), { kind: 'found', logs: ALL_LOGS });
  const proposal = { kind: 'propose', logs: ALL_LOGS };
  t.match(decision([empty(B), empty(C)], {}, { shownLogs: ['a=1'] }), proposal);
  t.match(decision([empty(B), empty(C, { logs: ['c=1'] })]), proposal);
  t.match(decision([empty(B), empty(C, { logs: ['a=2', 'b=1', 'c=1'] })]), proposal, 'a twin');
  const logs = ['a=1', 'b=1'];
  const withPassive = decision(
    [empty(B, { logs }), empty(C, { logs: [] })],
    {},
    { shownLogs: logs },
  );
  t.match(withPassive, { kind: 'found', logs }, 'a peer without a mark takes no part');
  t.end();
});

t.test('a member follows a founding only if that has its own log', (t) => {
  const founded = (logs: string[], changes: Changes = NO_ELECTION) => [
    running(B, { ...changes, logs }, [{ ...A, logId: undefined }, B, C]),
    empty(C),
  ];
  t.strictSame(decision(founded(ALL_LOGS)), { kind: 'found', logs: ALL_LOGS });
  t.equal(kindOf(founded(ALL_LOGS, {})), 'found', 'also after the election');
  t.equal(kindOf(founded(ALL_LOGS, {}), { mayFound: false }), 'replace');
  t.not(kindOf(founded(ALL_LOGS, { clusterId: 'other' })), 'found');
  t.equal(kindOf([running(B, { logs: ALL_LOGS }), empty(C)]), 'replace', 'the log has run');
  const twin = ['a=2', 'b=1', 'c=1'];
  t.match(decision(founded(twin)), { kind: 'wait', reason: /another directory of a/ });
  t.equal(kindOf(founded(twin, {})), 'replace');
  t.end();
});

t.test('backups and settings forbid a founding, but no healing', (t) => {
  const all = [empty(B), empty(C)];
  const backup = { backups: { kind: 'found', file: 'FILE' } } as const;
  t.match(decision(all, {}, backup), {
    kind: 'stop',
    reason: /snapshot restore FILE. To start empty on purpose, move/,
    once: { forMs: 3000 },
  });
  const forbidden = { mayFound: false };
  t.match(decision(all, forbidden, backup), {
    kind: 'stop',
    reason: /FILE\. [^.]* new directories/,
  });
  t.match(decision(all, forbidden), { kind: 'stop', reason: /only a backup can help/ });
  t.equal(kindOf([empty(B), silent(C)], {}, backup), 'wait');
  t.equal(kindOf([empty(B), silent(C)], {}, { ...backup, emptied: ['b:1', 'c:1'] }), 'stop');
  t.equal(kindOf([empty(B), silent(C)], {}, { emptied: ['b:1', 'c:1'] }), 'wait');
  const objecting = [empty(B), empty(C, { objection: 'backups' })];
  t.match(decision(objecting), { kind: 'wait', reason: 'c founds no cluster: backups' });
  t.equal(kindOf([running(B), running(C)], {}, backup), 'replace');
  const hung = { backups: { kind: 'unknown', reason: 'EIO' } } as const;
  t.match(decision(all, {}, hung), { kind: 'wait', reason: /cannot be read: EIO/ });
  t.equal(kindOf([running(B), running(C)], {}, hung), 'replace');
  t.end();
});

t.test('the quorum is lost with half of the voters, and no earlier', (t) => {
  const four = running(B, NO_LEADER, [A, B, C, D]);
  t.equal(kindOf([four, silent(C), silent(D)]), 'wait');
  t.match(decision([four, empty(C), silent(D)]), {
    kind: 'stop',
    reason: /2 of 4 voters have lost their data \(a, c\).* is on b, d, .* Recover/,
    once: { forMs: 3000 },
  });
  const five = running(B, NO_LEADER, [A, B, C, D, member('e')]);
  t.equal(kindOf([five, empty(C), silent(D)]), 'wait');
  const withLearner = running(B, NO_LEADER, [A, B, { ...C, role: 'learner' }, D]);
  t.equal(kindOf([withLearner, empty(C), silent(D)]), 'wait');
  t.equal(kindOf([running(B, NO_LEADER, []), empty(C)]), 'wait', 'a joiner knows no voters');
  const inTerm = (term: number) =>
    kindOf([running(B, { ...NO_LEADER, term }), empty(C)], { mayFound: false });
  t.strictSame([inTerm(0), inTerm(1)], ['wait', 'stop']);
  t.end();
});

t.test('the leader of the latest term is asked, unless it had this address', (t) => {
  const later = running(C, { term: 3, leaderId: 'c' });
  t.match(decision([running(B), later]), { kind: 'replace', leaderAddress: 'c:1' });
  t.equal(kindOf([running(B, { leaderId: 'a' }), silent(C)]), 'wait');
  t.end();
});

t.test('a member joins only the cluster that its settings describe', (t) => {
  const joins = (changes: Changes, members = [B], own: Partial<EmptyMember> = {}) => {
    const peer = running(B, { clusterId: 'other', token: 'blue', ...changes }, members);
    const kinds = (['heal', 'join'] as const).map((intent) =>
      kindOf([current(peer), silent(C)], { intent, ...own }),
    );
    t.equal(kinds[0] === 'replace', kinds[1] === 'join');
    return kinds[0] === 'replace';
  };
  t.ok(joins({}), 'after a recovery');
  t.notOk(joins({ name: 'x' }), 'another name at the address');
  t.ok(joins({ name: 'member-b' }), 'a member that has announced no name');
  t.ok(joins({ clusterId: 'own', name: 'x', token: 'red' }), 'the ID suffices');
  t.notOk(joins({}, [B], { knownClusterId: 'own' }), 'the ID is stored');
  t.ok(joins({}, [B], { knownClusterId: 'other' }));
  for (const token of ['red', '']) t.notOk(joins({ token }), `the token "${token}"`);
  t.notOk(joins({ token: 'red' }, [A, B, C]), 'even with the same names and addresses');
  t.ok(joins({ token: '' }, [A, B, C]), 'a listed member, whose peer has no token');
  const unnamed = { token: undefined };
  const added = { ...unnamed, mayFound: false };
  t.ok(joins({ token: 'red' }, [A, B], added), 'an added member without a token');
  t.ok(joins({ token: '' }, [B], unnamed), 'neither has a token');
  t.ok(joins({ token: '' }, [B], { healingClusterId: 'other' }), 'it has removed its former ID');
  const fits = (members: MemberAddress[], own: Partial<EmptyMember> = unnamed, token = '') =>
    kindOf([current(running(B, { clusterId: 'other', token }, members)), silent(C)], own) !==
    'wait';
  t.notOk(fits([B], unnamed, 'red'), 'only the cluster has a token, and it lacks the member');
  t.ok(fits([B], { ...unnamed, intent: 'join' }, 'red'), 'which may still be told to join');
  t.ok(fits([B, C, D]), 'the settings lack a member');
  t.notOk(fits([B, D]), 'and have another instead');
  t.ok(fits([A, B, D]), 'unless the cluster lists this one');
  t.ok(fits([B, D], {}, 'blue'), 'or has the same token');
  t.ok(fits([B, D], { token: undefined, intent: 'join' }), 'or the member is told to join');
  t.ok(fits([B, { ...C, address: 'alias:1' }]), 'an address that is written differently');
  const neighbour = running(C, { clusterId: 'other', name: 'x', term: 9, leaderId: 'c' });
  t.match(decision([running(B), neighbour]), { kind: 'replace', leaderAddress: 'b:1' });
  t.match(decision([silent(B), neighbour]), { reason: /c:1 belongs to another cluster, other/ });
  t.end();
});

t.test('a joiner takes only an ID that a quorum has never seen', (t) => {
  const memberId = founderIdOf('own', 'a');
  const listing = (logId: string | undefined, changes: Changes = {}) =>
    running(B, changes, [{ ...A, memberId, logId }, B, C]);
  const joining = (...reports: PeerReport[]) => decision(reports, { intent: 'join' });
  const hasRun = { kind: 'stop', reason: /already started once.*Replace it/ };
  t.equal(joining(current(listing(undefined)), silent(C)).kind, 'join');
  t.equal(joining(listing(undefined), silent(C)).kind, 'wait', 'the list may be old');
  t.match(joining(listing('1'), silent(C)), hasRun);
  t.match(joining(current(listing(undefined, { logs: [`${memberId}=1`] })), silent(C)), hasRun);
  const proposing = listing(undefined, { ...NO_ELECTION, logs: [`${memberId}=1`] });
  t.match(joining(proposing), { kind: 'wait', reason: /has no leader$/ }, 'only a proposal');
  t.end();
});

t.test('a healer without a token replaces no member that had one', (t) => {
  const founder = { ...A, memberId: founderIdOf('other', 'a') };
  const beside = (
    entry: MemberAddress & Partial<MemberInfo>,
    own: Partial<EmptyMember>,
    tokens: (string | undefined)[] = ['red', 'red'],
  ) => {
    const peers = [B, C].map((each, i) => {
      const token = tokens[i] === undefined ? {} : { token: tokens[i] };
      return running(each, { clusterId: 'other', ...token }, [entry, B, C]);
    });
    return decision(peers, { token: undefined, ...own });
  };
  const waits = { kind: 'wait', reason: /which has a token, and a has none.*cluster-token/ };
  const replaces = { kind: 'replace' };
  t.match(beside(founder, {}), waits);
  t.match(beside(founder, { mayFound: false }), waits);
  t.match(beside({ ...founder, logId: undefined }, {}), waits, 'a founder that has yet to start');
  t.match(beside(founder, {}, [undefined, 'red']), waits, 'the leader was added without a token');
  t.match(beside(A, {}), waits, "a founder's settings, for a member that has healed before");
  t.match(beside(A, { mayFound: false }), replaces, "an added member's settings");
  t.match(beside({ ...A, logId: undefined }, {}), replaces, 'its first start after member add');
  t.match(beside(founder, { token: 'red' }), replaces);
  t.match(beside(founder, {}, ['red', '']), replaces, 'a peer names a token to no effect');
  t.match(beside(founder, {}, []), replaces, 'no peer shows a token');
  for (const known of ['clusterId', 'knownClusterId', 'healingClusterId']) {
    t.match(beside(founder, { [known]: 'other' }), replaces, known);
  }
  t.end();
});

t.test('a member does not choose between two clusters, or two foundings', (t) => {
  const b = running(B, { logs: ['b=1', 'c=1'], revision: 7, keys: 3 });
  for (const intent of ['heal', 'join'] as const) {
    const beside = (changes: Changes) => decision([current(b), running(C, changes)], { intent });
    t.not(beside({ logs: ['b=1'] }).kind, 'wait');
    t.match(beside({ clusterId: 'other' }), { kind: 'wait', reason: /different clusters/ });
    t.match(beside({ logs: ['c=2'], keys: 0 }), {
      kind: 'wait',
      reason: /foundings: b is at revision 7 with 3 keys, and c is at revision 1 with 0 keys/,
    });
  }
  t.end();
});

t.test('without self-healing, a founder needs every member too', (t) => {
  const found = (reports: PeerReport[], view: Partial<View> = {}) =>
    decision(reports, { intent: 'found' }, view);
  t.match(found([silent(B), empty(C)]), {
    kind: 'wait',
    reason: /every member, but b at b:1 does not respond \(refused\)\. Start all .* DIR has lost/,
  });
  t.match(found([empty(B), empty(C)]), { kind: 'found', once: { forMs: 750 } });
  t.match(found([empty(B), empty(C)], { dialledFrom: 'd' }), { kind: 'wait' });
  const alone = { shownLogs: ['a=1'] };
  t.strictSame(found([], alone), { kind: 'found', logs: ['a=1'] });
  const backups = { kind: 'found', file: 'FILE' } as const;
  const stop = { kind: 'stop', reason: /restore FILE\. To start empty/ };
  t.match(found([], { ...alone, backups }), { ...stop, once: { forMs: 0 } });
  t.match(found([empty(B), empty(C)], { backups }), { ...stop, once: { forMs: 3000 } });
  t.end();
});

t.test('without self-healing, a founder starts late only if its ID has never run', (t) => {
  const beside = (
    members: (MemberAddress & Partial<MemberInfo>)[],
    changes: Changes = {},
    isCurrent = true,
  ) => decision([silent(C), { ...running(B, changes, members), isCurrent }], { intent: 'found' });
  const unstarted = { ...A, logId: undefined };
  t.match(beside([unstarted, B], { logs: ['b=1'] }), { kind: 'found', logs: ['b=1', 'a=1'] });
  t.equal(beside([unstarted, B], {}, false).kind, 'wait', 'the list may be old');
  t.equal(beside([]).kind, 'wait');
  const reason = /already started once, but DIR has no data.* Replace it.* quorum.* Recover/;
  const hasRun = { kind: 'stop', reason };
  const unseen = { ...running(B, {}, [unstarted, B]), isCurrent: true };
  t.match(decision([unseen], { intent: 'found', mayFound: false }), hasRun, 'it knows better');
  t.match(beside([A, B], {}, false), hasRun);
  t.match(beside([unstarted, B], { logs: ['a=2', 'b=1'] }), hasRun, 'another log was agreed on');
  t.match(beside([B]), { kind: 'stop', reason: /Add it/ });
  t.match(beside([{ ...unstarted, memberId: 'x' }]), { kind: 'stop', reason: /Adopt/ });
  t.match(beside([unstarted], { clusterId: 'other' }), { kind: 'stop', reason: /Adopt/ });
  t.end();
});

t.test('an added member takes the ID that the cluster has for its address', (t) => {
  const adopt = (...reports: PeerReport[]) => decision(reports, { intent: 'adopt' });
  const added = { ...A, memberId: 'x', logId: undefined };
  const neighbour = running(C, { clusterId: 'other' }, [C]);
  t.match(adopt(neighbour, running(B, {}, [added, B])), { kind: 'adopt', entry: added });
  t.match(adopt(neighbour), { kind: 'stop', reason: /Add it/ });
  t.match(adopt(running(B)), { kind: 'stop', reason: /already started once/ });
  const rival = running(C, { clusterId: 'other' }, [added, C]);
  t.match(adopt(running(B, {}, [added, B]), rival), { kind: 'stop', reason: /different clusters/ });
  t.match(adopt(silent(B)), { kind: 'stop', reason: /Cannot fetch/, once: { forMs: 10_000 } });
  t.match(adopt(), { kind: 'stop', reason: /needs the other members/ });
  t.end();
});

t.test("the leader's own list decides what a healing member replaces", (t) => {
  const peer = running(C, { logs: ['b=1'] });
  const at = (leader: RunningPeer, healingId?: string) =>
    decideReplacement(OWN, { peer, leader }, healingId);
  const listing = (own: Partial<MemberInfo>) => at(running(B, {}, [{ ...A, ...own }, B, C]));
  t.match(listing({}), { kind: 'change', former: A, role: 'voter', once: { forMs: 3000 } });
  t.match(listing({ isActive: true }), { kind: 'wait', reason: /may still be running/ });
  t.match(listing({ role: 'learner' }), { role: 'learner' });
  t.match(listing({ role: 'learner', memberId: '0a11e1' }), { role: 'voter' });
  t.equal(listing({ name: 'member-a' }).kind, 'change');
  t.strictSame([listing({ name: 'x' }).kind, listing({ address: 'x:1' }).kind], ['stop', 'stop']);
  const without = running(B, {}, [B, C]);
  t.strictSame(at(without), { kind: 'change', former: undefined, role: 'voter' });
  t.match([at(without, '01'), at(without, '0a11e1')], [{ role: 'learner' }, { role: 'voter' }]);
  t.match(at(running(B, { leaderId: 'c' })), { kind: 'wait', reason: /leader has changed/ });
  t.match(at(running(B, { logs: ['b=2'] })), { kind: 'wait', reason: /another founding/ });
  t.equal(at(running(B, { clusterId: 'other', token: 'red' })).kind, 'wait');
  t.end();
});

t.test('a fact counts once every round has shown it for long enough', (t) => {
  const facts = new LastingFacts();
  const round = (nowMs: number, fact = 'x') => {
    facts.beginRound();
    return facts.hasLasted({ fact, forMs: 10, reason: '' }, nowMs);
  };
  t.strictSame([round(0), round(9), round(10)], [false, false, true]);
  facts.beginRound();
  t.equal(round(20), false, 'a round without it resets it');
  t.equal(round(30, 'y'), false, 'and so does another fact');
  t.end();
});
