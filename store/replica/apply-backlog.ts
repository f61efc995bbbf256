/**
 * Sheds load when entries are committed faster than this member applies them. A limit on their
 * number is not enough: behind a slow disk, a backlog below it can outlast the request timeout, and
 * then every write is applied, but none is acknowledged.
 */
import type { Clock } from '../../base/ports/clock';
import { storeError, type StoreError } from '../errors';
import { STORE_LIMITS } from '../limits';

/** The minimum interval between samples, because each copies Raft's status. */
const SAMPLE_INTERVAL_MS = 20;

/** The dependencies of an {@link ApplyBacklog}. */
export interface ApplyBacklogOptions {
  readonly status: () => { readonly commitIndex: number; readonly appliedIndex: number };
  readonly clock: Clock;
  /** The timeout of a write. */
  readonly deadlineMs: number;
}

/** The committed but unapplied entries of one member. */
export class ApplyBacklog {
  readonly #options: ApplyBacklogOptions;
  #sampledMs = -Infinity;
  #entries = 0;
  /** A committed entry that it waits for. If the one before was late, writes are rejected. */
  #awaited = { index: 0, sinceMs: 0, blocksWrites: false };

  constructor(options: ApplyBacklogOptions) {
    this.#options = options;
  }

  /** The error for a new request; undefined if it may run. */
  overload(rejectsIfLate = false): StoreError | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#sampledMs >= SAMPLE_INTERVAL_MS) this.#sample(nowMs);
    const isLate = rejectsIfLate && this.#awaited.blocksWrites;
    if (!isLate && this.#entries <= STORE_LIMITS.commitApplyGapMax) return undefined;
    return storeError(
      'STORE_OVERLOADED',
      `Too many requests: ${this.#entries} entries are waiting to be applied`,
    );
  }

  #sample(nowMs: number): void {
    const { commitIndex, appliedIndex } = this.#options.status();
    this.#sampledMs = nowMs;
    this.#entries = commitIndex - appliedIndex;
    const isWaiting = appliedIndex < this.#awaited.index;
    if (isWaiting && nowMs - this.#awaited.sinceMs < this.#options.deadlineMs) return;
    this.#awaited = { index: commitIndex, sinceMs: nowMs, blocksWrites: isWaiting };
  }
}
