/**
 * Recent state hashes, for comparison between members. Each member keeps the hash after every 256th
 * entry, so all have common points, however they batch the log.
 */
import { hash128ToHex, type Hash128 } from '../../../base/encoding/hash128';
import type { AppliedRecord } from '../../mvcc';

/** The state hash after entry `index`: 32 hex digits, equal on every intact member. */
export interface HashPoint {
  readonly index: number;
  readonly hash: string;
}

/** The hashes kept. They cover up to 262,144 entries, by which a member may lag. */
const KEPT = 1024;

/** The current state hash, and the recent ones that all members keep. */
export class StateHashes {
  readonly #applied: () => AppliedRecord;
  readonly #interval: number;
  /** Oldest first. */
  readonly #kept: HashPoint[] = [];

  constructor(applied: () => AppliedRecord, interval: number) {
    this.#applied = applied;
    this.#interval = interval;
  }

  /** Whether the hash after this entry is kept. */
  isKept(index: number): boolean {
    return index % this.#interval === 0;
  }

  /** Adds the point after an entry. */
  add(index: number, stateHash: Hash128): void {
    if (this.#kept.push({ index, hash: hash128ToHex(stateHash) }) > KEPT) this.#kept.shift();
  }

  /** The hash after an entry, if it is kept or the entry is the last one applied. */
  at(index: number): HashPoint | undefined {
    const now = this.#now();
    return now.index === index ? now : this.#kept.findLast((point) => point.index === index);
  }

  /** Whether the hash after an entry may still become known. */
  isAhead(index: number): boolean {
    return index > this.#applied().index;
  }

  /** The points to offer for comparison: the newest kept hash, and the current one. */
  newest(): readonly HashPoint[] {
    const now = this.#now();
    const kept = this.#kept.at(-1);
    return kept === undefined || kept.index === now.index ? [now] : [kept, now];
  }

  #now(): HashPoint {
    const { index, stateHash } = this.#applied();
    return { index, hash: hash128ToHex(stateHash) };
  }
}
