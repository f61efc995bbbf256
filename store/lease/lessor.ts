/**
 * Decides when leases expire. Only the leader does so, by its own monotonic clock (S46). It
 * proposes an expiry with its term, and apply ignores the expiry unless its entry has the same term
 * (S40). A new leader does not know about earlier renewals, so it gives every lease its full TTL,
 * or the remaining TTL of its last checkpoint (S41). A lease may outlive its TTL, but never expires
 * early.
 *
 * The log must therefore never record less time than a client was promised. Renewals wait while a
 * checkpoint is in flight, and a checkpointed lease has its full TTL recorded before it is renewed.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { LeaseCheckpoint } from '../command';
import type { Lease } from './lease';
import { LeaseQueue } from './lease-queue';

/** The result of an attempt to renew a lease. */
export type Renewal =
  /** Renewed for its full TTL. */
  | { readonly kind: 'renewed'; readonly ttlSeconds: number }
  /** No such lease: respond with TTL 0 (S44). */
  | { readonly kind: 'unknown' }
  /** An expiry or revoke is proposed: wait for its outcome and retry (S43). */
  | { readonly kind: 'ending' }
  /** A checkpoint is in flight: wait for it and retry. */
  | { readonly kind: 'recording' }
  /** The last checkpoint has less than the TTL: record `full` first, then retry (S41). */
  | { readonly kind: 'shortened'; readonly full: LeaseCheckpoint };

/** A lease's remaining time by the leader's clock. */
export interface TimeLeft {
  readonly ttlSeconds: number;
  /** Whole seconds, rounded down; 0 while an expiry or revoke is proposed. */
  readonly remainingSeconds: number;
}

interface RunningLease {
  readonly ttlSeconds: number;
  /** The number of client revokes in flight. */
  revokes: number;
  /** The missed deadline, while an expiry is proposed. */
  dueMs: number | undefined;
  /** The log records, or may record, less than the full TTL. */
  isShortened: boolean;
  /** A checkpoint is in flight. */
  isRecording: boolean;
}

/** The timing settings of a {@link Lessor}. */
export interface LessorOptions {
  readonly electionTimeoutMs: number;
  /** Interval between checkpoints. Leases with less time left are not checkpointed. */
  readonly checkpointMs: number;
}

/** The leader's timers for all leases. Pure: time is passed in as monotonic milliseconds. */
export class Lessor {
  readonly #electionTimeoutMs: number;
  readonly #checkpointMs: number;
  readonly #queue = new LeaseQueue();
  readonly #checkpoints = new LeaseQueue();
  readonly #leases = new Map<string, RunningLease>();
  #isPromoted = false;

  constructor(options: LessorOptions) {
    this.#electionTimeoutMs = options.electionTimeoutMs;
    this.#checkpointMs = options.checkpointMs;
  }

  /** Whether this member runs the lease timers. */
  get isPromoted(): boolean {
    return this.#isPromoted;
  }

  /**
   * Starts all timers. Call it after the leader has applied the first entry of its term, so that
   * all earlier revokes and expiries are known. Each lease gets its checkpointed time (its full TTL
   * without a checkpoint), plus an election timeout for the period without a leader (S41). A lease
   * in `leftMs` is known to have been promised no more than that.
   */
  promote(nowMs: number, leases: Iterable<Lease>, leftMs?: ReadonlyMap<string, number>): void {
    this.demote();
    this.#isPromoted = true;
    for (const lease of leases) {
      const isShortened = lease.remainingSeconds < lease.ttlSeconds;
      mark(isShortened ? 'remaining TTL used' : 'lease extended by new leader');
      const atMs = nowMs + lease.remainingSeconds * 1000 + this.#electionTimeoutMs;
      const promisedMs = nowMs + (leftMs?.get(lease.leaseId) ?? Infinity);
      this.#run(nowMs, lease, Math.min(atMs, promisedMs), isShortened);
    }
  }

  /** Stops all timers when leadership is lost. */
  demote(): void {
    this.#isPromoted = false;
    this.#leases.clear();
    this.#queue.clear();
    this.#checkpoints.clear();
  }

  /** Starts the timer of a lease whose grant was applied. */
  granted(nowMs: number, lease: Lease): void {
    if (!this.#isPromoted) return;
    this.#run(nowMs, lease, nowMs + lease.ttlSeconds * 1000, false);
  }

  /** Forgets a lease whose revoke or expiry was applied. */
  ended(leaseId: string): void {
    this.#leases.delete(leaseId);
    this.#queue.delete(leaseId);
    this.#checkpoints.delete(leaseId);
  }

  /** Renews a lease. The caller must have confirmed leadership since the request arrived (S42). */
  renew(nowMs: number, leaseId: string): Renewal {
    assert(this.#isPromoted, 'only a leader renews leases (S46)');
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return { kind: 'unknown' };
    if (isEnding(lease)) return { kind: 'ending' };
    if (lease.isRecording) return { kind: 'recording' };
    const { ttlSeconds } = lease;
    if (lease.isShortened) {
      return { kind: 'shortened', full: { leaseId, remainingSeconds: ttlSeconds } };
    }
    this.#setDeadline(nowMs, leaseId, nowMs + ttlSeconds * 1000);
    return { kind: 'renewed', ttlSeconds };
  }

  /**
   * Marks a client's revoke as proposed, so that renewals wait for it (S43). Returns a function to
   * call once if the proposal definitely failed. Other revokes or an expiry may still be in flight.
   */
  revoking(leaseId: string): () => void {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return () => undefined;
    lease.revokes += 1;
    // Affects only this term's record: a later promotion creates new ones.
    return () => (lease.revokes -= 1);
  }

  /**
   * Returns at most `limit` expired leases, and marks them as ending until `ended` or `giveBack`.
   * The caller proposes them in one command with its term.
   */
  takeExpired(nowMs: number, limit: number): readonly string[] {
    const expired: string[] = [];
    while (expired.length < limit) {
      const dueMs = this.#queue.firstMs();
      const leaseId = this.#queue.takeDue(nowMs);
      if (leaseId === undefined) break;
      const lease = this.#leases.get(leaseId);
      assert(lease !== undefined, 'only leases that exist have a deadline', { leaseId });
      lease.dueMs = dueMs;
      expired.push(leaseId);
    }
    return expired;
  }

  /** Requeues leases whose expiry proposal definitely failed, for `takeExpired` to return again. */
  giveBack(leaseIds: readonly string[]): void {
    for (const leaseId of leaseIds) {
      const lease = this.#leases.get(leaseId);
      if (lease?.dueMs === undefined) continue;
      this.#queue.set(leaseId, lease.dueMs);
      lease.dueMs = undefined;
    }
  }

  /** The earliest deadline; undefined if no lease is waiting to expire. */
  nextExpiryMs(): number | undefined {
    return this.#queue.firstMs();
  }

  /** When the next checkpoint is due; undefined if no lease is long enough to need one. */
  nextCheckpointMs(): number | undefined {
    return this.#checkpoints.firstMs();
  }

  /**
   * Returns the remaining TTLs of at most `limit` leases that are due for a checkpoint. The caller
   * proposes them in one command with its term, and calls `recorded` when the proposal settles.
   */
  takeCheckpoints(nowMs: number, limit: number): readonly LeaseCheckpoint[] {
    const taken: LeaseCheckpoint[] = [];
    while (taken.length < limit) {
      const leaseId = this.#checkpoints.takeDue(nowMs);
      if (leaseId === undefined) break;
      const lease = this.#leases.get(leaseId);
      const deadlineMs = this.#queue.deadline(leaseId);
      if (lease === undefined || deadlineMs === undefined) continue;
      this.#setDeadline(nowMs, leaseId, deadlineMs);
      // Rounded up: a lease may live longer, never shorter.
      const remainingSeconds = Math.max(0, Math.ceil((deadlineMs - nowMs) / 1000));
      if (lease.isRecording || remainingSeconds >= lease.ttlSeconds) continue;
      // After a revoke, the checkpoint could shorten a new lease under the same id.
      if (isEnding(lease)) continue;
      lease.isShortened = true;
      lease.isRecording = true;
      taken.push({ leaseId, remainingSeconds });
    }
    return taken;
  }

  /** Marks a checkpoint as in flight, for a renewal that is recording the full TTL. */
  recording(leaseId: string): void {
    const lease = this.#leases.get(leaseId);
    if (lease !== undefined) lease.isRecording = true;
  }

  /** Called when the proposal of these checkpoints was applied, or its outcome is unknown. */
  recorded(checkpoints: readonly LeaseCheckpoint[], isApplied: boolean): void {
    for (const { leaseId, remainingSeconds } of checkpoints) {
      const lease = this.#leases.get(leaseId);
      if (lease === undefined) continue;
      lease.isRecording = false;
      if (isApplied) lease.isShortened = remainingSeconds < lease.ttlSeconds;
    }
  }

  /** The remaining time of a lease; undefined if there is no such lease. */
  timeLeft(nowMs: number, leaseId: string): TimeLeft | undefined {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return undefined;
    const leftMs = (this.#queue.deadline(leaseId) ?? nowMs) - nowMs;
    const remainingSeconds = isEnding(lease) ? 0 : Math.max(0, Math.floor(leftMs / 1000));
    return { ttlSeconds: lease.ttlSeconds, remainingSeconds };
  }

  /** The milliseconds until the deadline of each lease. */
  leftMs(nowMs: number): ReadonlyMap<string, number> {
    const leftOf = (leaseId: string): number => (this.#queue.deadline(leaseId) ?? nowMs) - nowMs;
    return new Map([...this.#leases.keys()].map((leaseId) => [leaseId, leftOf(leaseId)]));
  }

  /** All lease IDs, earliest expiry first. */
  byExpiry(): readonly string[] {
    const atMs = (leaseId: string): number => this.#queue.deadline(leaseId) ?? 0;
    return [...this.#leases.keys()].sort((a, b) => atMs(a) - atMs(b));
  }

  #run(nowMs: number, { leaseId, ttlSeconds }: Lease, atMs: number, isShortened: boolean): void {
    const lease = { ttlSeconds, revokes: 0, dueMs: undefined, isShortened };
    this.#leases.set(leaseId, { ...lease, isRecording: false });
    this.#setDeadline(nowMs, leaseId, atMs);
  }

  #setDeadline(nowMs: number, leaseId: string, atMs: number): void {
    this.#queue.set(leaseId, atMs);
    if (atMs - nowMs > this.#checkpointMs) {
      this.#checkpoints.set(leaseId, nowMs + this.#checkpointMs);
    } else this.#checkpoints.delete(leaseId);
  }
}

/** Whether an expiry or revoke is proposed, in which case no renewal may succeed (S43). */
function isEnding({ revokes, dueMs }: RunningLease): boolean {
  return revokes > 0 || dueMs !== undefined;
}
