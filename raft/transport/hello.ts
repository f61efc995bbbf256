/**
 * The peer handshake (N1, N2; R66). Each check has its own close code, so that the other end can
 * report the cause. This is the only place that checks the certificate's names.
 */
import { mark } from '../../base/mark';
import type { MarkName } from '../../base/mark-names';
import type { CloseReason, Link } from '../../base/ports/network';
import { RELEASE_NUMBER } from '../../base/releases';
import type { MemberId, Message } from '../core';
import type { History } from '../core/history';
import type { WalIdentity } from '../wal';
import { PROTOCOL_VERSIONS, type Hello } from './codec';
import { releaseObjection } from './peer-release';

/** Close codes of peer links, from WebSocket's application range. */
export const CLOSE_CODES = {
  /** This end is shutting down. */
  stopping: 4000,
  /** A frame is malformed, or its sender may not send it (R93, N6). */
  frameInvalid: 4001,
  /** No common protocol version, or the releases are too far apart (N13). */
  version: 4002,
  /** The cluster ids differ. */
  cluster: 4003,
  /** The sender is not a known member. */
  unknownMember: 4004,
  /** The sender meant to reach a different member. */
  otherMember: 4005,
  /** The member's log id has changed since first contact: it was wiped (R66). */
  otherLog: 4006,
  /** The member's incarnation went down: it runs on an old copy of its log (R66). */
  oldIncarnation: 4007,
  /** The certificate does not name the member, or a member without one lacks a proof. */
  certificate: 4008,
  /** The store schema versions differ. */
  storeSchema: 4009,
  /** A newer link of the same member took its place. */
  replaced: 4010,
  /** No hello came in time. */
  helloTimeout: 4011,
  /** The snapshot transfer has completed, was declined or was aborted (N11). */
  snapshotOver: 4012,
  /** The receiver of a snapshot is not responding; the sender reconnects and resumes. */
  snapshotStalled: 4013,
  /** This end has dropped the member from its peer table. */
  removed: 4014,
  /** The sender was removed from the cluster and may shut down (R56). */
  removedMember: 4015,
  /** The two members belong to different foundings of a cluster with the same ID. */
  otherFounding: 4016,
  /** The member's run began before what an earlier one had made durable (R71). */
  oldCopy: 4017,
  /** The two members' logs have diverged (R72). */
  otherHistory: 4018,
  /** The logs differ, but this end has never seen the sender's, so neither stops (R72). */
  unrelatedLog: 4019,
} as const;

/** How the refusal of an `undialled` peer begins. The peer recognizes it by this text. */
export const UNDIALLED = 'Peer handshake rejected: not reached at its address yet';

const UNRELATED =
  'Peer handshake rejected: the two logs have different histories. An added member needs a new ' +
  'directory';

/** The close code and message for a rejected hello. */
export interface Refusal {
  readonly code: number;
  readonly message: string;
}

/** What is remembered of a member since first contact. */
export interface KnownPeer {
  readonly id: MemberId;
  readonly name: string;
  logId: string | undefined;
  incarnation: number;
  /** Called with the log id when it is first seen, and after each restart of the peer (R66). */
  readonly onFirstContact?: (logId: string, incarnation: number) => void;
}

/** How members tell each other their names and client URLs. Raft itself does not use it. */
export interface ClientUrlExchange {
  readonly clientUrls?: (() => readonly string[]) | undefined;
  readonly announcedName?: string | undefined;
  /** Called for each accepted hello. No URLs: the peer serves clients at its address. */
  readonly onClientUrls?:
    ((id: MemberId, urls: readonly string[], name?: string) => void) | undefined;
}

/** The clusters that this one replaced. Their members must stop, or they could form a quorum. */
interface FormerClusters {
  ids(): readonly string[];
  /** Called for each accepted hello. */
  learn(ids: readonly string[]): void;
}

/** How members tell each other their public keys. Raft itself does not use it. */
interface KeyExchange {
  announce(): readonly string[];
  /** Called for each accepted hello. */
  learn(publicKeys: readonly string[]): void;
}

/** Decides whether a hello comes from a member. Its log id is no secret, and proves nothing. */
interface PeerAdmission {
  /** For this member's hello to a peer. */
  proof(peerId: string): string;
  /**
   * `undialled`: the peer counts once this member has reached it at its address. One that
   * `isKnown` has had its first contact, and is never `unproven`.
   */
  judge(hello: Hello, isDialled: boolean, isKnown?: boolean): 'admitted' | 'undialled' | 'unproven';
  /** Ends the refusal of an `undialled` peer, which then recognizes this member's own hello. */
  readonly fingerprint?: string;
  /** A peer has sent this refusal from its address. Without it, only first contacts are judged. */
  onUndialled?(peerId: string, refusal: string): void;
  /** A link that this member dialled has ended, or has failed to open. */
  onDialEnded?(peerId: string, isUndialled: boolean): void;
  /** Called for each accepted hello. */
  onAccepted(hello: Hello): void;
  /** The peer at `address` has rejected this member's proof. True if it will get another. */
  onUnproven(address: string): boolean;
}

/** Tells this member's founding from another one that has the same IDs. */
interface Foundings {
  announce(): NonNullable<Hello['founding']>;
  /** Why the sender does not, or may not, belong to this founding, in a few words. */
  objection(hello: Hello): { readonly isProven: boolean; readonly text: string } | undefined;
  /** False if the sender's log is not the one that the founders agreed on for its ID. */
  isAgreedLog(hello: Hello): boolean;
  /** The peer at `address` has rejected this member's log, perhaps with such an objection. */
  onRejected(peerId: string, address: string, message: string): void;
}

/** Follows the peers' logs from one run to the next. See `peer-runs.ts`. */
export interface Runs {
  /** Where this member's run began. */
  readonly start: NonNullable<Hello['run']>;
  /** For a frame with a leader's messages: up to where its log is durable. */
  syncedIndex(messages: readonly Message[]): number | undefined;
  objection(hello: Hello): Refusal | undefined;
  onAccepted(hello: Hello): void;
  onReceived(peerId: string, messages: readonly Message[], syncedIndex?: number): void;
  /** The peer has closed a link that this member dialled. */
  onRejected(peerId: string, refusal: Refusal): void;
}

/** Tells peers of this member's log, and compares theirs with it. See `history-exchange.ts`. */
export interface Histories {
  announce(): History | undefined;
  /** For the next batch on `link`; undefined if that link has carried the current one. */
  newsFor(link: Link): History | undefined;
  /** The proof that the sender's log has diverged from this member's. */
  findSplit(hello: Hello): string | undefined;
  /** Stops this member. */
  onSplit(peerId: string, evidence: string): void;
  /** Only for a peer whose hello was accepted: a wiped one must not stop this member (R66). */
  onClosedByPeer(peerId: string, reason: CloseReason): void;
}

/** This member's side of a hello. */
export interface OwnSide extends ClientUrlExchange {
  readonly identity: WalIdentity;
  readonly formerClusters?: FormerClusters | undefined;
  readonly foundings?: Foundings | undefined;
  readonly runs?: Runs | undefined;
  readonly histories?: Histories | undefined;
  readonly storeSchema: number;
  readonly keys?: KeyExchange | undefined;
  /** Without it, a hello needs no proof. */
  readonly admission?: PeerAdmission | undefined;
  readonly isMutuallyAuthenticated: boolean;
  /** This member's advertised address; may be empty. */
  readonly address: string;
  /**
   * Where this member can be dialled, which hellos then carry instead. Set it if members restart
   * to move: links then outlast a change, and peers are also dialled where they say (N12).
   */
  readonly currentAddress?: (() => string) | undefined;
}

/** The hello for the member `peerId`. */
export function helloTo(peerId: string, own: OwnSide): Hello {
  const history = own.histories?.announce();
  return {
    versionMin: PROTOCOL_VERSIONS.min,
    versionMax: PROTOCOL_VERSIONS.max,
    release: RELEASE_NUMBER,
    clusterId: own.identity.clusterId,
    memberId: own.identity.memberId,
    expectedPeerId: peerId,
    logId: own.identity.logId,
    incarnation: own.identity.incarnation,
    storeSchema: own.storeSchema,
    address: own.currentAddress?.() ?? own.address,
    ...(own.formerClusters && { formerClusterIds: own.formerClusters.ids() }),
    ...(own.foundings && { founding: own.foundings.announce() }),
    ...(own.runs && { run: own.runs.start }),
    ...(history && { history }),
    ...(own.announcedName !== undefined && { announcedName: own.announcedName }),
    ...(own.clientUrls && { clientUrls: own.clientUrls() }),
    ...(own.keys && { publicKeys: own.keys.announce() }),
    ...(own.admission && { proof: own.admission.proof(peerId) }),
  };
}

const REFUSAL_MARKS: ReadonlyMap<number, MarkName> = new Map([
  [CLOSE_CODES.cluster, 'wrong cluster id refused'],
  [CLOSE_CODES.unknownMember, 'wrong member id refused'],
  [CLOSE_CODES.otherMember, 'wrong member id refused'],
  [CLOSE_CODES.otherLog, 'wrong log id refused'],
  [CLOSE_CODES.oldIncarnation, 'earlier life of a member refused'],
]);

/**
 * Checks a hello from `peer`, which is undefined if the sender is unknown. Records an accepted one
 * in `peer`: the log id must never change, nor the incarnation decrease.
 */
export function checkHello(
  hello: Hello,
  peer: KnownPeer | undefined,
  own: OwnSide,
  peerNames: readonly string[],
  isDialled = false,
): Refusal | undefined {
  // Before the proof, which another founding lacks. It would ask for one with root's password.
  const foreign = checkCluster(hello, own);
  if (foreign !== undefined) return foreign;
  const isKnown = peer?.logId !== undefined;
  const isJudged = !isKnown || own.admission?.onUndialled !== undefined;
  const verdict = isJudged ? own.admission?.judge(hello, isDialled, isKnown) : undefined;
  if (verdict === 'unproven') {
    return refuse(CLOSE_CODES.certificate, 'a new member needs a credential', hello.memberId);
  }
  if (peer?.id !== hello.memberId) {
    return refuse(CLOSE_CODES.unknownMember, 'member ID mismatch', hello.memberId);
  }
  if (hello.expectedPeerId !== own.identity.memberId) {
    const condition = `wrong recipient: this is member ${own.identity.memberId}`;
    return refuse(CLOSE_CODES.otherMember, condition, hello.expectedPeerId);
  }
  if (own.isMutuallyAuthenticated && !peerNames.includes(peer.name)) {
    const names = peerNames.join(',') || 'none';
    return refuse(CLOSE_CODES.certificate, `the certificate is not valid for ${peer.name}`, names);
  }
  if (hello.storeSchema !== own.storeSchema) {
    const received = String(hello.storeSchema);
    return refuse(CLOSE_CODES.storeSchema, 'store version mismatch', received);
  }
  const isOtherLog = peer.logId !== undefined && peer.logId !== hello.logId;
  if (isOtherLog || own.foundings?.isAgreedLog(hello) === false) {
    // The expected id is not named: without authentication, it lets the sender pass for the member.
    return refuse(
      CLOSE_CODES.otherLog,
      'log ID mismatch: the member has run on another directory',
      hello.logId,
    );
  }
  if (hello.incarnation < peer.incarnation) {
    const condition = `stale incarnation: the member has already started ${String(peer.incarnation)} times`;
    return refuse(CLOSE_CODES.oldIncarnation, condition, String(hello.incarnation));
  }
  const objection = own.runs?.objection(hello);
  if (objection !== undefined) return objection;
  // Last, so that a wiped member or an old copy learns what is wrong with it (R66).
  if (verdict === 'undialled') {
    const key = own.admission?.fingerprint ?? 'none';
    const message = `${UNDIALLED}, by key ${key}`;
    return { code: CLOSE_CODES.unknownMember, message };
  }
  const split = checkHistory(hello, own, { isKnown, isDialled });
  if (split !== undefined) return split;
  const isNews = peer.logId === undefined || peer.incarnation < hello.incarnation;
  peer.logId = hello.logId;
  peer.incarnation = hello.incarnation;
  own.runs?.onAccepted(hello);
  own.admission?.onAccepted(hello);
  own.formerClusters?.learn(hello.formerClusterIds ?? []);
  own.onClientUrls?.(peer.id, hello.clientUrls ?? [], hello.announcedName);
  own.keys?.learn(hello.publicKeys ?? []);
  if (isNews) peer.onFirstContact?.(hello.logId, hello.incarnation);
  return undefined;
}

/**
 * A split stops both members, so each must have passed the other's checks: a wiped one needs
 * another verdict (R66). Messages arrive only on dialled links, so none comes before this.
 */
function checkHistory(
  hello: Hello,
  { histories }: OwnSide,
  { isKnown, isDialled }: { readonly isKnown: boolean; readonly isDialled: boolean },
): Refusal | undefined {
  const evidence = histories?.findSplit(hello);
  if (evidence === undefined) return undefined;
  // It may have founded a cluster of its own, and must not stop this one.
  if (!isKnown) return { code: CLOSE_CODES.unrelatedLog, message: UNRELATED };
  if (!isDialled) return undefined;
  histories?.onSplit(hello.memberId, evidence);
  return { code: CLOSE_CODES.otherHistory, message: evidence };
}

/** Rejects any sender of another cluster or founding, or of a distant release. */
function checkCluster(hello: Hello, own: OwnSide): Refusal | undefined {
  if (hello.versionMin > PROTOCOL_VERSIONS.max || hello.versionMax < PROTOCOL_VERSIONS.min) {
    const range = `${String(hello.versionMin)}..${String(hello.versionMax)}`;
    return refuse(CLOSE_CODES.version, 'no common protocol version', range);
  }
  if (own.formerClusters?.ids().includes(hello.clusterId) === true) {
    return refuse(CLOSE_CODES.removedMember, 'its cluster was replaced', hello.clusterId);
  }
  if (hello.clusterId !== own.identity.clusterId) {
    return refuse(CLOSE_CODES.cluster, 'cluster ID mismatch', hello.clusterId);
  }
  // After the cluster: a member of a replaced one must stop, and a stranger needs no upgrade.
  const tooFar = releaseObjection(hello.release);
  if (tooFar !== undefined) {
    return { code: CLOSE_CODES.version, message: `Peer handshake rejected: ${tooFar}` };
  }
  const objection = own.foundings?.objection(hello);
  if (objection === undefined) return undefined;
  const code = objection.isProven ? CLOSE_CODES.otherFounding : CLOSE_CODES.otherLog;
  return { code, message: `Peer handshake rejected: ${objection.text}` };
}

function refuse(code: number, condition: string, received: string): Refusal {
  const name = REFUSAL_MARKS.get(code);
  if (name !== undefined) mark(name);
  return { code, message: `Peer handshake rejected: ${condition} (got ${received})` };
}
