/**
 * What the driver asks of the network between members. Delivery is best effort: messages may be
 * lost, delayed or repeated; within one connection they keep their order.
 */
import type { MemberId, Message, Term } from '../core';
import type { SnapshotReceiver, SnapshotSendResult, StateSnapshot } from './snapshot-types';

/** Told by the transport; calls come one at a time and never from within `send`. */
export interface TransportReceiver {
  /** Messages of one frame, in order. Their entries own their memory (R94). */
  receive(messages: readonly Message[]): void;
  /** Something that was to be sent to this member is lost (R34). */
  reportUnreachable(id: MemberId): void;
  /**
   * This member's process has probably ended: it said so, or restarted, or its connection broke and
   * could not be opened again (R14).
   */
  reportDisconnected?(id: MemberId): void;
  /**
   * A member whose log id was not known said hello, or one that has started anew since: to be
   * written to the members table (R66).
   */
  onFirstContact?(id: MemberId, logId: string, incarnation: number): void;
  /** Who takes snapshots; without it none are taken. */
  readonly snapshots?: SnapshotReceiver;
}

/** How one peer's links stand: for `status`. */
export interface PeerStatus {
  readonly id: MemberId;
  readonly address: string;
  /** Whether messages to it can leave. */
  readonly isConnected: boolean;
  /** Why the last attempt failed or the last link ended; undefined while connected. */
  readonly reason: string | undefined;
  readonly queuedBytes: number;
  readonly droppedMessages: number;
}

/** A member as its peers find it. */
export interface PeerOptions {
  readonly id: MemberId;
  /** `host:port` */
  readonly address: string;
  /** A DNS name that its certificate must carry; not looked at when the network is plain. */
  readonly name: string;
  /** The log id at first contact, if the members table knows it: any other is refused (R66). */
  readonly logId?: string;
  /** The highest number of starts it was seen with: a lower one is refused (R66). */
  readonly incarnation?: number;
}

/** Carries messages to peers. */
export interface Transport {
  /** Whether it calls `reportDisconnected`, which makes frequent idle heartbeats unnecessary. */
  readonly reportsDisconnects?: boolean;
  /** Starts to listen and to dial; from now on the receiver is told. */
  start(receiver: TransportReceiver): Promise<void>;
  /** Takes all messages of one turn; those to one peer leave in one frame (T4). */
  send(messages: readonly Message[]): void;
  peers(): readonly PeerStatus[];
  /**
   * The other members from now on (this one may be among them and is passed over): links of those
   * that are gone close, new ones are dialled, and a new address replaces the old one. May be
   * called at any time, also before `start`.
   */
  setPeers(peers: readonly PeerOptions[]): void;
  /**
   * Streams a snapshot to a peer on links of its own (T7, T11), as leader of `term`. Resolves when
   * the peer has it complete, or when it failed for good or `signal` aborts; never rejects.
   */
  sendSnapshot(
    to: MemberId,
    term: Term,
    snapshot: StateSnapshot,
    signal: AbortSignal,
  ): Promise<SnapshotSendResult>;
  /** Ends all links. May be called twice. */
  close(): Promise<void>;
}
