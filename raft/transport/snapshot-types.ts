/**
 * The transport's view of a snapshot (Raft §5; N11): a source to read from and a sink to write to.
 * The state machine provides both; the bytes are opaque in between.
 */
import type { MemberId, SnapshotMeta, Term } from '../core';
import type { History } from '../core/history';

/** A frozen view of a state machine, read once from start to end. */
export interface StateSnapshot {
  /** 16 hex digits, new with each snapshot: a stream is resumed by it (N11). */
  readonly id: string;
  /** The log position and configuration that it covers. */
  readonly meta: SnapshotMeta;
  /** What the receiving state machine must know before the first piece; its own format. */
  readonly header: Uint8Array;
  /** The state machine has a slower form of it, for a member to which this one cannot be sent. */
  readonly hasFallback?: boolean;
  /** About how long all pieces are together, for the receiver's log; 0 while that is unknown. */
  estimateBytes?(): number;
  /**
   * The next piece of at most `bytesMax`; undefined at the end. Called again only after the promise
   * has settled; the bytes belong to the caller.
   */
  next(bytesMax: number): Promise<Uint8Array | undefined>;
  /** Releases the view. Idempotent, and safe while `next` is pending. */
  close(): void;
}

/**
 * Stages a received snapshot beside the current state, without affecting it (R46). Calls come one
 * at a time, except `abort`.
 */
export interface SnapshotSink {
  /** Takes the next piece; resolves when more may come. The bytes belong to the sink. */
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Verifies and syncs the complete snapshot, still without switching to it. Rejects if it is
   * invalid, and then deletes it as `abort` does.
   */
  finish(): Promise<void>;
  /** Deletes the snapshot. Idempotent, and allowed at any time, even after `finish`. */
  abort(): Promise<void>;
}

/** Chunk size, flow control and timeouts of snapshot streams. */
export interface SnapshotStreamSettings {
  /** The size of one chunk. The source keeps `chunksInFlight` of them for a resume. */
  readonly chunkBytesMax: number;
  readonly chunksInFlight: number;
  /** Rate limit across all of this member's streams; undefined for none. */
  readonly bytesPerSecond: number | undefined;
  /**
   * A stream fails after this long without a response, and a partial snapshot is kept as long. A
   * receiver that responds may take five times as long for one chunk, or for its final checks.
   */
  readonly resumeMs: number;
  /** A link that is silent for this long is reconnected. */
  readonly stallMs: number;
}

/** 4 chunks of 1 MiB, 60 s. */
export const DEFAULT_SNAPSHOT_STREAM: SnapshotStreamSettings = {
  chunkBytesMax: 1024 * 1024,
  chunksInFlight: 4,
  bytesPerSecond: undefined,
  resumeMs: 60_000,
  stallMs: 10_000,
};

/** How a snapshot transfer ended. Returned rather than thrown, since failure is expected. */
export type SnapshotSendResult =
  /** The member has it or does not need it. Its Raft response arrives as a separate message. */
  | { readonly kind: 'delivered' }
  | {
      readonly kind: 'failed';
      readonly reason: string;
      /** The snapshot was rejected or unreadable, or the receiver was lost after its last piece. */
      readonly blamesSnapshot?: true;
    };

/** A snapshot that a member would like to send to this one. */
export interface SnapshotOffer {
  readonly from: MemberId;
  /** The term in which the sender was leader when it began. */
  readonly term: Term;
  readonly id: string;
  readonly meta: SnapshotMeta;
  /** The state machine's own header. */
  readonly header: Uint8Array;
  /** @internal From the sender's hello. */
  readonly history?: History | undefined;
}

/** What to do with an offer. */
export type SnapshotVerdict =
  { readonly kind: 'wanted' | 'unneeded' } | { readonly kind: 'refused'; readonly reason: string };

/** The driver's handler for incoming snapshots. Calls come one at a time. */
export interface SnapshotReceiver {
  judge(offer: SnapshotOffer): Promise<SnapshotVerdict>;
  /** Opens a sink for a wanted snapshot; no earlier sink is still open. */
  open(offer: SnapshotOffer): Promise<SnapshotSink>;
  /** Called after each write to the sink. `estimatedBytes` is the sender's, or 0 without one. */
  progress?(bytes: number, estimatedBytes: number): void;
  /** Called when the sink has rejected the snapshot. The source gets the same reason. */
  failed?(offer: SnapshotOffer, reason: string): void;
  /** Called when the snapshot is fully received and its sink has finished. */
  complete(offer: SnapshotOffer, sink: SnapshotSink): void;
}
