/**
 * Messages between members, as a union discriminated by `kind`. Input from the driver (ticks,
 * storage acknowledgements, transport reports) arrives as calls on `raw-node.ts` instead.
 *
 * The core never sends `installSnapshot`. The receiver builds it from the trailer of a snapshot
 * stream (N11), and it then passes the same checks as an append.
 */
import type { Entry, EntryKind, Index, MemberId, SnapshotMeta, Term } from './types';

/**
 * What every message carries. `term` is the sender's term, with two exceptions: a `preVote` and its
 * grant carry the term asked for (R4), and `propose` carries 0.
 */
interface MessageHeader {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

/**
 * Identifies one member's linearizable read. Keys are never reused (R82). A response from before a
 * restart would otherwise confirm a newer read.
 */
export interface ReadKey {
  readonly memberId: MemberId;
  /** How often the requesting member has started. */
  readonly incarnation: number;
  /** Increases by 1 with each read of one incarnation. */
  readonly counter: number;
}

/** Data offered to the log, before it has an index. */
export interface Proposal {
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/**
 * The sender's commit position, carried by election messages. A receiver that has the entry commits
 * it too. Otherwise a member promoted by a change that it does not know to be committed would never
 * campaign, and it may be the only electable one (R52, etcd issue 12359).
 */
export interface KnownCommit {
  readonly commitIndex: Index;
  readonly commitTerm: Term;
}

/** Asks whether a vote would be granted, without changing anything (Raft §9.6). */
export interface PreVote extends MessageHeader, KnownCommit {
  readonly kind: 'preVote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
}

/**
 * A grant carries the requested term, a rejection the responder's own (R4). A member with the best
 * log but an old term would otherwise never learn the current term.
 */
export interface PreVoteResponse extends MessageHeader, KnownCommit {
  readonly kind: 'preVoteResponse';
  readonly isGranted: boolean;
}

/** Asks for a vote (Raft §3.4). */
export interface RequestVote extends MessageHeader, KnownCommit {
  readonly kind: 'requestVote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** The leader requested this election, so voters must not ignore it for a live leader (R6). */
  readonly isTransfer: boolean;
}

/**
 * Sent only after term and vote are durable (R1). A member that forgot its vote in a crash could
 * elect a second leader in the same term.
 */
export interface RequestVoteResponse extends MessageHeader, KnownCommit {
  readonly kind: 'requestVoteResponse';
  readonly isGranted: boolean;
}

/** Entries after (prevIndex, prevTerm), contiguous (R31); without entries it moves commitIndex. */
export interface AppendEntries extends MessageHeader {
  readonly kind: 'appendEntries';
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commitIndex: Index;
}

/** A follower's result for an append. */
export type AppendResult =
  /** The sender's log agrees with the leader's up to `matchIndex`, durably. */
  | { readonly kind: 'accepted'; readonly matchIndex: Index }
  /**
   * The log does not hold (prevIndex, prevTerm). The hint is the largest position at which it may
   * agree: an index of the sender's log with its term (R25).
   */
  | {
      readonly kind: 'rejected';
      readonly prevIndex: Index;
      readonly hintIndex: Index;
      readonly hintTerm: Term;
    }
  /** The message was of an earlier term; only the header's term counts (R7). */
  | { readonly kind: 'stale' };

/** Sent only after the accepted entries are durable. */
export interface AppendEntriesResponse extends MessageHeader {
  readonly kind: 'appendEntriesResponse';
  readonly result: AppendResult;
  /** The sender has no clients, and can wait to learn of a commit (R16). */
  readonly isPassive?: boolean;
  /** Committed entries that the sender has yet to apply, if they are many (R112). */
  readonly unapplied?: number;
}

/** Keeps followers from campaigning, and carries the newest read batch (R81). */
export interface Heartbeat extends MessageHeader {
  readonly kind: 'heartbeat';
  /** min(receiver's match, commitIndex): never beyond what the receiver is known to have (R23). */
  readonly commitIndex: Index;
  /** The latest read batch to confirm; 0 if there was none in this term. */
  readonly readBatch: number;
  /** The log is idle, and the leader wants to send fewer heartbeats (R15). */
  readonly isQuiet?: boolean;
}

/**
 * Echoes the heartbeat's `readBatch`, which confirms all batches up to it (R81). Without the
 * number, a duplicate of an old response would confirm a newer read.
 */
export interface HeartbeatResponse extends MessageHeader {
  readonly kind: 'heartbeatResponse';
  readonly readBatch: number;
  /** The follower has extended its election timeout (R15). */
  readonly isQuiet?: boolean;
}

/** A complete snapshot from the leader has arrived on a separate connection (Raft §5; N11). */
export interface InstallSnapshot extends MessageHeader {
  readonly kind: 'installSnapshot';
  readonly meta: SnapshotMeta;
}

/**
 * The sender durably has the committed log up to `index`, with or without this snapshot. If
 * `isInstalled` is false, it could not install the snapshot and may need another.
 */
export interface InstallSnapshotResponse extends MessageHeader {
  readonly kind: 'installSnapshotResponse';
  readonly index: Index;
  readonly isInstalled: boolean;
}

/** The leader asks the receiver to campaign at once (Raft §3.10, R12). */
export interface TimeoutNow extends MessageHeader {
  readonly kind: 'timeoutNow';
}

/** Whether the receiver of `timeoutNow` campaigns: it may not be allowed to (R10). */
export interface TimeoutNowResponse extends MessageHeader {
  readonly kind: 'timeoutNowResponse';
  readonly isCampaigning: boolean;
}

/** A member's request to the leader for a read index (Raft §6.4). */
export interface ReadIndex extends MessageHeader {
  readonly kind: 'readIndex';
  readonly key: ReadKey;
}

/** The read named by `key` sees everything acknowledged before it, once `index` is applied. */
export interface ReadIndexResponse extends MessageHeader {
  readonly kind: 'readIndexResponse';
  readonly key: ReadKey;
  readonly index: Index;
}

/** Proposals forwarded to the leader. There is no response; the sender sees them commit. */
export interface Propose extends MessageHeader {
  readonly kind: 'propose';
  readonly proposals: readonly Proposal[];
}

/** Any message to a peer, or from a member to itself after a write (R2). */
export type Message =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotResponse
  | TimeoutNow
  | TimeoutNowResponse
  | ReadIndex
  | ReadIndexResponse
  | Propose;

export type MessageKind = Message['kind'];

/** Which kinds are subject to the term check. Requests to the leader are valid in any term. */
const CARRIES_TERM = {
  preVote: true,
  preVoteResponse: true,
  requestVote: true,
  requestVoteResponse: true,
  appendEntries: true,
  appendEntriesResponse: true,
  heartbeat: true,
  heartbeatResponse: true,
  installSnapshot: true,
  installSnapshotResponse: true,
  timeoutNow: true,
  timeoutNowResponse: true,
  readIndex: false,
  readIndexResponse: true,
  propose: false,
} as const satisfies Record<MessageKind, boolean>;

/** Whether the term of a message of this kind can depose its receiver, or make it stale. */
export function carriesTerm(kind: MessageKind): boolean {
  return CARRIES_TERM[kind];
}

/** Every kind, in a fixed order. */
export const MESSAGE_KINDS = Object.keys(CARRIES_TERM) as readonly MessageKind[];
