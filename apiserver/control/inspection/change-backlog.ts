/** The changes that one stream has not sent yet. When it is full, the oldest are dropped. */
import type { KeyValue } from '../../../store/index';
import { sizeOf, type StoredChange } from './change';

/** A change that waits for the reader. */
export interface PendingChange extends StoredChange {
  /** Undefined for a change from before the stream opened. */
  readonly seenMs: number | undefined;
  /** Set if `previous` and `current` were left out because of their size. */
  readonly isTooLarge?: boolean;
}

/** The bounds of a backlog. */
export const BACKLOG_LIMITS = {
  changes: 1000,
  bytes: 4 * 1024 * 1024,
  bytesPerChange: 256 * 1024,
} as const;

/** A queue of undecoded changes, so that a dropped one costs no parsing. */
export class ChangeBacklog {
  readonly #changes: PendingChange[] = [];
  #bytes = 0;
  #dropped = 0;

  /** Undefined if it is empty. */
  get oldestRevision(): number | undefined {
    return this.#changes[0]?.revision;
  }

  push(change: PendingChange): void {
    const kept =
      sizeOf(change) > BACKLOG_LIMITS.bytesPerChange
        ? { ...change, previous: undefined, current: undefined, isTooLarge: true }
        : { ...change, previous: copyOf(change.previous), current: copyOf(change.current) };
    this.#changes.push(kept);
    this.#bytes += sizeOf(kept);
    while (this.#changes.length > BACKLOG_LIMITS.changes || this.#bytes > BACKLOG_LIMITS.bytes) {
      this.#dropped += this.#remove(1).length;
    }
  }

  /** Removes the oldest changes. `dropped` counts those lost just before them. */
  take(count: number): { readonly dropped: number; readonly changes: readonly PendingChange[] } {
    const dropped = this.#dropped;
    this.#dropped = 0;
    return { dropped, changes: this.#remove(count) };
  }

  /** Discards all but the newest changes, without reporting a gap. */
  keepNewest(count: number): void {
    this.take(Math.max(0, this.#changes.length - count));
  }

  #remove(count: number): readonly PendingChange[] {
    const removed = this.#changes.splice(0, count);
    for (const change of removed) this.#bytes -= sizeOf(change);
    return removed;
  }
}

/** The bytes may be views that would keep a whole network frame alive. */
function copyOf(pair: KeyValue | undefined): KeyValue | undefined {
  return pair && { ...pair, key: new Uint8Array(pair.key), value: new Uint8Array(pair.value) };
}
