/**
 * The driver's interface to the network between members. Delivery is best effort: messages may be
 * lost, delayed or repeated; within one connection they keep their order.
 */
import type { MemberId, Message, Term } from '../core';
import type { History } from '../core/history';
import type { SnapshotReceiver, SnapshotSendResult, StateSnapshot } from './snapshot-types';

/** @internal Compares this member's log with those of its peers (R72). */
export interface HistoryJudge {
  own(): History;
  /** Changes whenever the term starts of `own` do. */
  version(): number;
  /** A peer has sent its summary, ahead of the messages that it describes. */
  onHistory(id: MemberId, history: History): void;
  /** The logs are known to have diverged. The member stops. */
  onSplit(id: MemberId, evidence: string): void;
}

/** The transport's callbacks. Calls come one at a time and never from within `send`. */
export interface TransportReceiver {
  /**
   * Messages of one frame, in order. Their entries own their memory (R94). The log keeps them, and
   * a view would keep the whole frame in memory.
   */
  receive(messages: readonly Message[]): void;
  /** Messages for this member were lost (R34). */
  reportUnreachable(id: MemberId): void;
  /**
   * This member's process has probably ended: it said so, or restarted, or its connection broke and
   * could not be opened again (R14).
   */
  reportDisconnected?(id: MemberId): void;
  /**
   * A member connected with a log id not seen before, or after a restart. The member table should
   * record it (R66).
   */
  onFirstContact?(id: MemberId, logId: string, incarnation: number): void;
  /** Handles incoming snapshots; without it none are accepted. */
  readonly snapshots?: SnapshotReceiver;
  /** @internal */
  readonly histories?: HistoryJudge;
}

/** The connection state of one peer, for `status`. */
export interface PeerStatus {
  readonly id: MemberId;
  readonly address: string;
  /** Whether messages can be sent to it. */
  readonly isConnected: boolean;
  /** Why the last attempt failed or the last link ended; undefined while connected. */
  readonly reason: string | undefined;
  readonly queuedBytes: number;
  readonly droppedMessages: number;
}

/** @internal A frame of which a part has just been received, by the peer or by this member. */
export interface FrameInTransit {
  readonly id: MemberId;
  readonly isIncoming: boolean;
}

/** A peer's address and expected identity. */
export interface PeerOptions {
  readonly id: MemberId;
  /** `host:port` */
  readonly address: string;
  /** Where this member's settings have it. It is dialled there too if `address` fails (N12). */
  readonly configuredAddress?: string | undefined;
  /** A DNS name that its certificate must carry; ignored without TLS. */
  readonly name: string;
  /** The log id at first contact, if the members table has it. Any other is rejected (R66). */
  readonly logId?: string;
  /** The highest incarnation seen so far. A lower one is rejected (R66). */
  readonly incarnation?: number;
}

/** Carries messages to peers. */
export interface Transport {
  /** Whether it calls `reportDisconnected`, which makes frequent idle heartbeats unnecessary. */
  readonly reportsDisconnects?: boolean;
  /** Starts listening and dialling, and delivering to `receiver`. */
  start(receiver: TransportReceiver): Promise<void>;
  /** Sends all messages of one turn; those to the same peer share a frame (N4). */
  send(messages: readonly Message[]): void;
  /** @internal Closes the links to a peer with another history, and tells it why (R72). */
  exclude?(id: MemberId, reason: string): void;
  /** @internal The incomplete frames that have advanced since the last call (N8). */
  pollTransit?(): readonly FrameInTransit[];
  peers(): readonly PeerStatus[];
  /**
   * Replaces the set of peers, ignoring this member if listed. Closes the links of removed peers,
   * dials new ones, and reconnects to changed addresses. May be called at any time, even before
   * `start`.
   */
  setPeers(peers: readonly PeerOptions[]): void;
  /**
   * Streams a snapshot to a peer on dedicated links (N7, N11), as leader of `term`. Resolves when
   * the peer has all of it, the transfer has failed for good or `signal` aborts; never rejects.
   */
  sendSnapshot(
    to: MemberId,
    term: Term,
    snapshot: StateSnapshot,
    signal: AbortSignal,
  ): Promise<SnapshotSendResult>;
  /** Closes all links. Idempotent. */
  close(): Promise<void>;
}
