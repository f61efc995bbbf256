/**
 * The deadlines of leases. Only the leader has them, on its own monotonic clock (S46). A new leader
 * does not know about earlier renewals, so it gives every lease its full TTL, or the remaining TTL
 * of its last checkpoint (S41). A lease may outlive its TTL, but never expires early.
 */
import { mark } from '../../base/mark';
import type { LeaseCheckpoint } from '../command';
import type { Lease } from './lease';
import { LeaseQueue } from './lease-queue';

/** A lease's remaining time by the leader's clock. */
export interface TimeLeft {
  readonly ttlSeconds: number;
  /** Whole seconds, rounded down; 0 once the deadline has passed. */
  readonly remainingSeconds: number;
}

interface RunningLease {
  readonly ttlSeconds: number;
  readonly deadlineMs: number;
}

/** The timing settings of a {@link Lessor}. */
export interface LessorOptions {
  readonly electionTimeoutMs: number;
  /** Interval between checkpoints. Leases with less time left are not checkpointed. */
  readonly checkpointMs: number;
}

/** One term's timers for all leases. Pure: time is passed in as monotonic milliseconds. */
export class Lessor {
  readonly #checkpointMs: number;
  /** When each lease is due: at its deadline, or later if its expiry was postponed. */
  readonly #expiries = new LeaseQueue();
  readonly #checkpoints = new LeaseQueue();
  readonly #leases = new Map<string, RunningLease>();

  /**
   * Starts all timers, for a leader that has applied the first entry of its term. Each lease gets
   * its checkpointed time (its full TTL without a checkpoint), plus an election timeout for the
   * period without a leader (S41). A lease in `leftMs` was promised no more than that.
   */
  constructor(
    { electionTimeoutMs, checkpointMs }: LessorOptions,
    nowMs: number,
    leases: Iterable<Lease>,
    leftMs?: ReadonlyMap<string, number>,
  ) {
    this.#checkpointMs = checkpointMs;
    for (const { leaseId, ttlSeconds, remainingSeconds } of leases) {
      mark(remainingSeconds < ttlSeconds ? 'remaining TTL used' : 'lease extended by new leader');
      const atMs = nowMs + remainingSeconds * 1000 + electionTimeoutMs;
      const promisedMs = nowMs + (leftMs?.get(leaseId) ?? Infinity);
      this.#run(nowMs, leaseId, { ttlSeconds, deadlineMs: Math.min(atMs, promisedMs) });
    }
  }

  /** Gives a lease its full TTL from now, at its grant or a renewal. */
  restart(nowMs: number, leaseId: string, ttlSeconds: number): void {
    this.#run(nowMs, leaseId, { ttlSeconds, deadlineMs: nowMs + ttlSeconds * 1000 });
  }

  /** Forgets a lease whose revoke or expiry was applied. */
  ended(leaseId: string): void {
    this.#leases.delete(leaseId);
    this.#expiries.delete(leaseId);
    this.#checkpoints.delete(leaseId);
  }

  /** The deadline of a lease; `Infinity` if there is no such lease. */
  deadlineMs(leaseId: string): number {
    return this.#leases.get(leaseId)?.deadlineMs ?? Infinity;
  }

  /** Takes the first `limit` leases that are due by `atMs`. The caller ends or postpones each. */
  takeDue(atMs: number, limit: number): string[] {
    return this.#expiries.takeDue(atMs, limit);
  }

  /** Makes an overdue lease due again at `atMs`. Its deadline stays. */
  postpone(leaseId: string, atMs: number): void {
    if (this.deadlineMs(leaseId) <= atMs) this.#expiries.set(leaseId, atMs);
  }

  /** When the next lease is due; undefined if there is none. */
  nextExpiryMs(): number | undefined {
    return this.#expiries.firstMs();
  }

  /** When the next checkpoint is due; undefined if no lease is long enough to need one. */
  nextCheckpointMs(): number | undefined {
    return this.#checkpoints.firstMs();
  }

  /** Returns the remaining TTLs of at most `limit` leases that are due for a checkpoint. */
  takeCheckpoints(nowMs: number, limit: number): readonly LeaseCheckpoint[] {
    return this.#checkpoints.takeDue(nowMs, limit).flatMap((leaseId) => {
      const { ttlSeconds, deadlineMs } = this.#leases.get(leaseId) as RunningLease;
      this.#planCheckpoint(nowMs, leaseId, deadlineMs);
      // Rounded up: a lease may live longer, never shorter.
      const remainingSeconds = Math.max(0, Math.ceil((deadlineMs - nowMs) / 1000));
      return remainingSeconds < ttlSeconds ? { leaseId, remainingSeconds } : [];
    });
  }

  /** The remaining time of a lease; undefined if there is no such lease. */
  timeLeft(nowMs: number, leaseId: string): TimeLeft | undefined {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return undefined;
    const remainingSeconds = Math.max(0, Math.floor((lease.deadlineMs - nowMs) / 1000));
    return { ttlSeconds: lease.ttlSeconds, remainingSeconds };
  }

  /** The milliseconds until the deadline of each lease. */
  leftMs(nowMs: number): ReadonlyMap<string, number> {
    return new Map([...this.#leases].map(([id, { deadlineMs }]) => [id, deadlineMs - nowMs]));
  }

  /** All lease IDs, earliest deadline first. */
  byExpiry(): readonly string[] {
    return [...this.#leases.keys()].sort((a, b) => this.deadlineMs(a) - this.deadlineMs(b));
  }

  #run(nowMs: number, leaseId: string, lease: RunningLease): void {
    this.#leases.set(leaseId, lease);
    this.#expiries.set(leaseId, lease.deadlineMs);
    this.#planCheckpoint(nowMs, leaseId, lease.deadlineMs);
  }

  #planCheckpoint(nowMs: number, leaseId: string, deadlineMs: number): void {
    const atMs = nowMs + this.#checkpointMs;
    if (deadlineMs > atMs) this.#checkpoints.set(leaseId, atMs);
    else this.#checkpoints.delete(leaseId);
  }
}
