/**
 * What a member without data concludes from its peers' responses (S68). To the member itself, a
 * first start and a lost disk look alike, so it acts only on evidence, and silence is none.
 */
import { assert } from '../../../base/assert';
import { sharesHost } from '../../../base/peer-address';
import { compareFoundings, describeSize, TWO_FOUNDINGS_REMEDY } from '../../founding';
import type { MemberList } from '../../membership';
import { decideFounding, isEmpty } from './founders';
import { missingToken, whyForeign } from './own-cluster';
import {
  CONFIRM_MS,
  logsOf,
  ownEntry,
  runningPeers,
  type Decision,
  type EmptyMember,
  type PeerReport,
  type RunningPeer,
  type View,
} from './settings';

/** How long an added member waits for a cluster with a leader. */
const ADOPT_MS = 10_000;

/** The next step of a first start. */
export function decide(own: EmptyMember, view: View): Decision {
  const { reports } = view;
  assert(reports.length === own.members.length - 1, 'every other listed member was asked');
  switch (own.intent) {
    case 'found':
      return decideWithoutWaiting(own, reports);
    case 'adopt':
      return decideAdoption(own, reports);
    case 'join':
      return decideJoin(own, reports);
    case 'heal':
      return decideHealing(own, view);
  }
}

function decideWithoutWaiting(own: EmptyMember, reports: readonly PeerReport[]): Decision {
  for (const peer of runningPeers(reports)) {
    if (peer.list.members.length === 0) continue;
    const adoption = adoptionAt(own, peer);
    if (adoption.kind !== 'adopt') return adoption;
    if (adoption.entry.memberId === ownEntry(own).memberId) continue;
    const reason =
      'The running members belong to a cluster with another --initial-cluster or ' +
      '--initial-cluster-token. To join it, set --initial-cluster-state=existing.';
    return { kind: 'stop', reason };
  }
  return { kind: 'found', logs: [] };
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
  if (entry === undefined) {
    const reason = `The running cluster has no member with the peer address ${address}. Run etcdctl member add first.`;
    return { kind: 'stop', reason };
  }
  if (entry.logId === undefined) return { kind: 'adopt', peer, entry };
  const reason =
    `Member ${entry.memberId} has already started once, but ${own.location} has no data. It ` +
    'could vote twice, so it cannot rejoin. If its volume is missing, mount it. Otherwise run ' +
    `etcdctl member remove ${entry.memberId}, then etcdctl member add. Or start it with ` +
    '--self-heal, which does both.';
  return { kind: 'stop', reason };
}

function decideJoin(own: EmptyMember, reports: readonly PeerReport[]): Decision {
  const peers = ownPeers(own, reports);
  const dispute = disputeAmong(peers);
  const [peer] = peers;
  if (peer === undefined || dispute !== undefined) {
    return { kind: 'wait', reason: dispute ?? describeAll(own, reports) };
  }
  return { kind: 'join', clusterId: peer.status.clusterId };
}

function decideHealing(own: EmptyMember, view: View): Decision {
  const { reports, misdirection, dialledFrom } = view;
  if (reports.length === 0) return cannotHeal(own, 'its settings list no other member');
  // A duplicate elsewhere would otherwise evict the real member during its next restart.
  if (misdirection !== undefined) {
    const { address } = ownEntry(own);
    const reason = `its address ${address} does not lead to this process: ${misdirection}`;
    return { kind: 'wait', reason };
  }
  if (reports.every(isEmpty) && dialledFrom !== undefined) {
    const reason =
      `all listed members are empty, but one with data has connected from ${dialledFrom}. ` +
      'List all current members in the settings, and restart';
    return { kind: 'wait', reason };
  }
  return decideFounding(own, view) ?? decideRejoining(own, view);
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
  if (loss === undefined) return { kind: 'wait', reason: describeAll(own, view.reports) };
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
  const size = { revision: status.revision, keys: status.founding?.keys };
  return `${listed.name} is at ${describeSize(size)}`;
}

/** Describes the loss if the voters that may still have data are no majority. */
function lostQuorum(
  { recovery }: EmptyMember,
  list: MemberList | undefined,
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
    `writes. If their volumes are missing, mount them. ${recovery}`
  );
}

/** Describes the loss if no listed member has data, though the cluster is known to have run. */
function lostAll(own: EmptyMember, { reports, emptied, backups }: View): string | undefined {
  const backup = backups.kind === 'found' ? backups.file : undefined;
  if (emptied.length < reports.length || (own.mayFound && backup === undefined)) return undefined;
  const loss = 'no member has data. If their volumes are missing, mount them. Otherwise';
  if (backup === undefined) return `${loss} only a backup can help: see keelson snapshot restore`;
  const restore =
    `${loss} restore all members from one and the same file, the newest that any of them names. ` +
    `Add the flags that docs/store/self-healing.md names to keelson snapshot restore ${backup}`;
  if (!own.mayFound) return restore;
  return (
    `${restore}. To start empty on purpose, move the cluster's backups aside, or set another ` +
    '--backup-dir'
  );
}

function namesOf(members: MemberList['members']): string {
  const names = members.map(({ name }) => name);
  return names.sort().join(', ');
}

function describeAll(own: EmptyMember, reports: readonly PeerReport[]): string {
  return reports.map((each) => `${each.listed.address} ${describe(own, each)}`).join('; ');
}

function describe(own: EmptyMember, report: PeerReport): string {
  const { status, reason } = report;
  if (status === undefined) return `does not respond (${reason})`;
  if (isEmpty(report)) {
    return status.clusterId === own.clusterId
      ? 'is empty'
      : 'is empty, and expects another cluster';
  }
  const [peer] = runningPeers([report]);
  return (peer && whyForeign(own, peer)) ?? 'has no leader';
}
