/**
 * What a member without data concludes from its peers' responses (S68). To the member itself, a
 * first start and a lost disk look alike, so it acts only on evidence, and silence is none.
 */
import { assert } from '../../base/assert';
import { compareFoundings, describeSize, markIn, TWO_FOUNDINGS_REMEDY } from '../../base/log-marks';
import { sharesHost } from '../../base/peer-address';
import type { PeerAddress } from '../service/member-table';
import { founderIdOf } from './founder-id';
import { decideFounding } from './founders';
import { describeLossRemedy } from './loss-remedy';
import { missingToken, whyForeign } from './own-cluster';
import {
  CONFIRM_MS,
  isEmpty,
  logsOf,
  ownEntry,
  runningPeers,
  type Decision,
  type EmptyMember,
  type PeerReport,
  type RunningPeer,
  type View,
} from './claims';

/** How long an added member waits for a cluster with a leader. */
const ADOPT_MS = 10_000;

/** The next step of a first start. */
export function decideEmpty(own: EmptyMember, view: View): Decision {
  const { reports } = view;
  assert(reports.length === own.members.length - 1, 'every other listed member was asked');
  switch (own.intent) {
    case 'found':
      return awaitUnlisted(view) ?? decideFounding(own, view) ?? decideLateStart(own, view);
    case 'adopt':
      return decideAdoption(own, reports);
    case 'join':
      return decideJoin(own, reports);
    case 'heal':
      return decideHealing(own, view);
  }
}

function awaitUnlisted({ reports, dialledFrom }: View): Decision | undefined {
  if (dialledFrom === undefined || !reports.every(isEmpty)) return undefined;
  const reason =
    `all listed members are empty, but one with data has connected from ${dialledFrom}. ` +
    'List all current members in the settings, and restart';
  return { kind: 'wait', reason };
}

/** A member that can found nothing may only take a founder's ID that has never run. */
function decideLateStart(own: EmptyMember, view: View): Decision {
  const peers = runningPeers(view.reports).filter(({ list }) => list.members.length > 0);
  const [refusal] = peers.flatMap((peer) => refusalBy(peer, own, view.ownLog) ?? []);
  if (refusal !== undefined) return { kind: 'stop', reason: refusal };
  // Any other list may be from before this member's earlier life.
  const current = peers.find(({ isCurrent }) => isCurrent === true);
  if (current !== undefined) {
    if (!own.mayFound) return { kind: 'stop', reason: hasRun(own, ownEntry(own)) };
    return { kind: 'found', logs: [...logsOf(current), view.ownLog] };
  }
  const loss = lostAll(own, view);
  if (loss === undefined) return { kind: 'wait', reason: describeWait(own, view.reports) };
  const reason = `${own.name} has no data in ${own.location}, but its cluster has run: ${loss}.`;
  // Its peers must hear of the backups before it exits.
  const forMs = view.reports.length === 0 ? 0 : CONFIRM_MS;
  return { kind: 'stop', reason, once: { fact: 'loss', forMs, reason: loss } };
}

/** Why the peer's cluster has no place for a new log under the member's ID. */
function refusalBy(peer: RunningPeer, own: EmptyMember, ownLog: string): string | undefined {
  const { memberId, address } = ownEntry(own);
  const { members, term } = peer.list;
  const entry =
    members.find((each) => each.memberId === memberId) ??
    members.find((each) => sharesHost(each.address, address));
  if (entry === undefined) return notListed(own, peer);
  const agreed = term > 0 ? markIn(logsOf(peer), entry.memberId) : undefined;
  if (entry.logId !== undefined || (agreed ?? ownLog) !== ownLog) return hasRun(own, entry);
  if (entry.memberId === memberId && peer.status.clusterId === own.clusterId) return undefined;
  return `${own.name} and the member at ${peer.listed.address} belong to different clusters. ${own.remedies.adopt}`;
}

function notListed(own: EmptyMember, { listed }: RunningPeer): string {
  return (
    `The cluster that runs at ${listed.address} has no member with the peer address ` +
    `${ownEntry(own).address}. ${own.remedies.add}`
  );
}

function hasRun({ location, remedies, recovery }: EmptyMember, { memberId }: PeerAddress): string {
  const remedy = describeLossRemedy(remedies.replace(memberId), recovery);
  return `Member ${memberId} has already started once, but ${location} has no data. ${remedy}`;
}

/** The lists were read after a read barrier, so they have every addition. */
function decideAdoption(own: EmptyMember, reports: readonly PeerReport[]): Decision {
  if (reports.length === 0) {
    const reason = '--initial-cluster-state=existing needs the other members in --initial-cluster.';
    return { kind: 'stop', reason };
  }
  const { address } = ownEntry(own);
  const running = runningPeers(reports);
  const listing = running.filter(({ list }) =>
    list.members.some((each) => sharesHost(each.address, address)),
  );
  const dispute = disputeAmong(listing);
  if (dispute !== undefined) return { kind: 'stop', reason: `Cannot join: ${dispute}.` };
  const [peer = running[0]] = listing;
  if (peer !== undefined) return adoptionAt(own, peer);
  const silence = describeAll(own, reports);
  const reason =
    `Cannot fetch the members: ${silence}. The cluster must have a leader, and run keelson: a ` +
    'cluster of etcd cannot be joined.';
  return { kind: 'stop', reason, once: { fact: 'no list', forMs: ADOPT_MS, reason: silence } };
}

function adoptionAt(own: EmptyMember, peer: RunningPeer): Decision {
  const { address } = ownEntry(own);
  const entry = peer.list.members.find((each) => sharesHost(each.address, address));
  if (entry === undefined) return { kind: 'stop', reason: notListed(own, peer) };
  if (entry.logId === undefined) return { kind: 'adopt', peer, entry };
  return { kind: 'stop', reason: hasRun(own, entry) };
}

/** A joiner's ID follows from its name, so it too must never have run. */
function decideJoin(own: EmptyMember, reports: readonly PeerReport[]): Decision {
  const peers = ownPeers(own, reports);
  const dispute = disputeAmong(peers);
  const [peer] = peers;
  if (peer === undefined || dispute !== undefined) {
    return { kind: 'wait', reason: dispute ?? describeAll(own, reports) };
  }
  const { clusterId } = peer.status;
  const memberId = founderIdOf(clusterId, own.name);
  for (const each of peers) {
    const entry = each.list.members.find((member) => member.memberId === memberId);
    if (entry === undefined) continue;
    const agreed = each.list.term > 0 ? markIn(logsOf(each), memberId) : undefined;
    if ((entry.logId ?? agreed) !== undefined) return { kind: 'stop', reason: hasRun(own, entry) };
  }
  // Any other list may be from before this member's earlier life.
  if (peers.some(({ isCurrent }) => isCurrent === true)) return { kind: 'join', clusterId };
  return { kind: 'wait', reason: describeAll(own, reports) };
}

function decideHealing(own: EmptyMember, view: View): Decision {
  const { reports, misdirection } = view;
  if (reports.length === 0) {
    const remedy = 'If its volume is missing, mount it. Otherwise start it without self-healing';
    return cannotHeal(own, `its settings list no other member. ${remedy}`);
  }
  // A duplicate elsewhere would otherwise evict the real member during its next restart.
  if (misdirection !== undefined) {
    const { address } = ownEntry(own);
    const reason = `its address ${address} does not lead to this process: ${misdirection}`;
    return { kind: 'wait', reason };
  }
  return awaitUnlisted(view) ?? decideFounding(own, view) ?? decideRejoining(own, view);
}

function decideRejoining(own: EmptyMember, view: View): Decision {
  const { address } = ownEntry(own);
  const peers = ownPeers(own, view.reports).toSorted((a, b) => b.list.term - a.list.term);
  const dispute = disputeAmong(peers);
  if (dispute !== undefined) return { kind: 'wait', reason: dispute };
  const lack = peers[0] && missingToken(own, peers[0], peers);
  if (lack !== undefined) return { kind: 'wait', reason: lack };
  for (const peer of peers) {
    const { members, leaderId } = peer.list;
    const leader = members.find(({ memberId }) => memberId === leaderId);
    if (leader === undefined || sharesHost(leader.address, address)) continue;
    return { kind: 'replace', peer, leaderAddress: leader.address };
  }
  const loss = lostQuorum(own, peers[0]?.list, [address, ...view.emptied]) ?? lostAll(own, view);
  if (loss === undefined) return { kind: 'wait', reason: describeWait(own, view.reports) };
  return { ...cannotHeal(own, loss), once: { fact: 'loss', forMs: CONFIRM_MS, reason: loss } };
}

/** The decision to stop, for a member with self-healing. */
export function cannotHeal({ name }: EmptyMember, why: string): Decision & { kind: 'stop' } {
  return { kind: 'stop', reason: `${name} has no data, and cannot heal: ${why}.` };
}

function ownPeers(own: EmptyMember, reports: readonly PeerReport[]): readonly RunningPeer[] {
  return runningPeers(reports).filter((peer) => whyForeign(own, peer) === undefined);
}

/** Only an administrator can choose between two clusters that both fit the settings. */
function disputeAmong(peers: readonly RunningPeer[]): string | undefined {
  for (const [i, a] of peers.entries()) {
    for (const b of peers.slice(i + 1)) {
      const both = `${describeHolding(a)}, and ${describeHolding(b)}`;
      if (a.status.clusterId !== b.status.clusterId) {
        return `the peers belong to different clusters: ${both}`;
      }
      if (compareFoundings(logsOf(a), logsOf(b)) !== 'other') continue;
      return `the peers belong to different foundings: ${both}. ${TWO_FOUNDINGS_REMEDY}`;
    }
  }
  return undefined;
}

function describeHolding({ listed, status }: RunningPeer): string {
  const size = { revision: status.revision ?? 0, keys: status.founding?.keys };
  return `${listed.name} is at ${describeSize(size)}`;
}

/** Describes the loss if the voters that may still have data are no majority. */
function lostQuorum(
  { recovery }: EmptyMember,
  list: PeerReport['list'],
  emptied: readonly string[],
): string | undefined {
  if (list === undefined || list.term === 0) return undefined;
  const voters = list.members.filter(({ role }) => role === 'voter');
  const lost = voters.filter(({ address }) => emptied.some((each) => sharesHost(each, address)));
  if (lost.length === 0 || 2 * lost.length < voters.length) return undefined;
  const kept = list.members.filter((each) => !lost.includes(each));
  return (
    `${lost.length} of ${voters.length} voters have lost their data (${namesOf(lost)}), so no ` +
    `quorum can replace them. What remains is on ${namesOf(kept)}, and may lack the latest ` +
    `writes. If their volumes are missing, mount them. Otherwise ${recovery}`
  );
}

/** Describes the loss if no listed member has data, though the cluster is known to have run. */
function lostAll(own: EmptyMember, { reports, emptied, backups }: View): string | undefined {
  const backup = backups.kind === 'found' ? backups.file : undefined;
  if (emptied.length < reports.length || (own.mayFound && backup === undefined)) return undefined;
  const loss = 'no member has data. If their volumes are missing, mount them. Otherwise';
  const startOver = 'To start empty on purpose, found a cluster in new directories';
  if (backup === undefined) {
    return `${loss} only a backup can help: see keelson snapshot restore. ${startOver}`;
  }
  const restore =
    `${loss} restore all members from one and the same file. ` +
    'If they name different files, compare those with keelson snapshot inspect. ' +
    `Add the flags that docs/store/backups.md names to keelson snapshot restore ${backup}`;
  if (!own.mayFound) return `${restore}. ${startOver}, with another --backup-dir`;
  return (
    `${restore}. To start empty on purpose, move the cluster's backups aside, or set another ` +
    '--backup-dir'
  );
}

function namesOf(members: readonly PeerAddress[]): string {
  const names = members.map(({ name }) => name);
  return names.sort().join(', ');
}

function describeWait(own: EmptyMember, reports: readonly PeerReport[]): string {
  const isRunning = reports.some(({ status }) => (status?.term ?? 0) > 0);
  if (!own.mayFound || (isRunning && own.intent === 'heal')) return describeAll(own, reports);
  const isReady = ({ status }: PeerReport): boolean =>
    status?.clusterId === own.clusterId && status.term === 0;
  const missing = reports.filter((each) => !isReady(each));
  if (missing.length === 0) return describeAll(own, reports);
  const texts = missing.map((each) => describeAll(own, [each]));
  return (
    `a first start needs every member, but ${texts.join(', and ')}. Start all members, or check ` +
    `their addresses. If the cluster has run before, ${own.location} has lost its data: mount its ` +
    'volume, or replace this member'
  );
}

function describeAll(own: EmptyMember, reports: readonly PeerReport[]): string {
  const named = ({ listed }: PeerReport): string => `${listed.name} at ${listed.address}`;
  return reports.map((each) => `${named(each)} ${describe(own, each)}`).join('; ');
}

function describe(own: EmptyMember, report: PeerReport): string {
  const { status, reason } = report;
  if (status === undefined) return `does not respond (${reason})`;
  if (isEmpty(report)) {
    return status.clusterId === own.clusterId
      ? 'is empty'
      : 'is empty, but its settings name other members or another cluster';
  }
  if (report.hasSeenAsker !== undefined) return 'has run before, and no leader has called';
  const [peer] = runningPeers([report]);
  const isUnconfirmed = status.leaderId !== undefined && reason !== undefined;
  const lack = isUnconfirmed ? `names a leader, but a read failed (${reason})` : 'has no leader';
  return (peer && whyForeign(own, peer)) ?? lack;
}
