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
  /** Each lease has a row in the queues and in these columns, which take less than objects. */
  readonly #rows = new Map<string, number>();
  readonly #leaseIds: string[] = [];
  readonly #ttlsSeconds: number[] = [];
  readonly #deadlinesMs: number[] = [];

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
      this.#run(nowMs, leaseId, ttlSeconds, Math.min(atMs, promisedMs));
    }
  }

  /** Gives a lease its full TTL from now, at its grant or a renewal. */
  restart(nowMs: number, leaseId: string, ttlSeconds: number): void {
    this.#run(nowMs, leaseId, ttlSeconds, nowMs + ttlSeconds * 1000);
  }

  /** Forgets a lease whose revoke or expiry was applied. */
  ended(leaseId: string): void {
    const row = this.#rows.get(leaseId);
    if (row === undefined) return;
    this.#rows.set(this.#leaseIds.at(-1) as string, row);
    this.#rows.delete(leaseId);
    for (const column of [this.#leaseIds, this.#ttlsSeconds, this.#deadlinesMs]) {
      column.copyWithin(row, -1);
      column.length -= 1;
    }
    this.#expiries.removeRow(row);
    this.#checkpoints.removeRow(row);
  }

  /** The deadline of a lease; `Infinity` if there is no such lease. */
  deadlineMs(leaseId: string): number {
    const row = this.#rows.get(leaseId);
    return row === undefined ? Infinity : (this.#deadlinesMs[row] as number);
  }

  /** Takes the first `limit` leases that are due by `atMs`. The caller ends or postpones each. */
  takeDue(atMs: number, limit: number): string[] {
    return this.#expiries.takeDue(atMs, limit).map((row) => this.#leaseIds[row] as string);
  }

  /** Makes an overdue lease due again at `atMs`. Its deadline stays. */
  postpone(leaseId: string, atMs: number): void {
    const row = this.#rows.get(leaseId);
    if (row !== undefined && this.deadlineMs(leaseId) <= atMs) this.#expiries.set(row, atMs);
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
    return this.#checkpoints.takeDue(nowMs, limit).flatMap((row) => {
      const leaseId = this.#leaseIds[row] as string;
      const ttlSeconds = this.#ttlsSeconds[row] as number;
      const deadlineMs = this.#deadlinesMs[row] as number;
      this.#planCheckpoint(nowMs, row, deadlineMs);
      // Rounded up: a lease may live longer, never shorter.
      const remainingSeconds = Math.max(0, Math.ceil((deadlineMs - nowMs) / 1000));
      return remainingSeconds < ttlSeconds ? { leaseId, remainingSeconds } : [];
    });
  }

  /** The remaining time of a lease; undefined if there is no such lease. */
  timeLeft(nowMs: number, leaseId: string): TimeLeft | undefined {
    const row = this.#rows.get(leaseId);
    if (row === undefined) return undefined;
    const remainingSeconds = Math.max(0, Math.floor((this.deadlineMs(leaseId) - nowMs) / 1000));
    return { ttlSeconds: this.#ttlsSeconds[row] as number, remainingSeconds };
  }

  /** The milliseconds until the deadline of each lease. */
  leftMs(nowMs: number): ReadonlyMap<string, number> {
    return new Map(this.#rows.keys().map((id) => [id, this.deadlineMs(id) - nowMs]));
  }

  /** All lease IDs, earliest deadline first. */
  byExpiry(): readonly string[] {
    return [...this.#rows.keys()].sort((a, b) => this.deadlineMs(a) - this.deadlineMs(b));
  }

  #run(nowMs: number, leaseId: string, ttlSeconds: number, deadlineMs: number): void {
    const row = this.#rows.get(leaseId) ?? this.#addRow(leaseId);
    this.#ttlsSeconds[row] = ttlSeconds;
    this.#deadlinesMs[row] = deadlineMs;
    this.#expiries.set(row, deadlineMs);
    this.#planCheckpoint(nowMs, row, deadlineMs);
  }

  #addRow(leaseId: string): number {
    const row = this.#leaseIds.push(leaseId) - 1;
    this.#rows.set(leaseId, row);
    this.#expiries.addRow();
    this.#checkpoints.addRow();
    return row;
  }

  #planCheckpoint(nowMs: number, row: number, deadlineMs: number): void {
    const atMs = nowMs + this.#checkpointMs;
    if (deadlineMs > atMs) this.#checkpoints.set(row, atMs);
    else this.#checkpoints.delete(row);
  }
}
