/**
 * Recent state hashes, for comparison between members. Each member keeps the hash after every 256th
 * entry, so all have common points to compare, however they batch the log.
 */
import { hash128ToHex, type Hash128 } from '../../../base/encoding/hash128';
import type { AppliedRecord } from '../../mvcc';

/** The state hash after entry `index`: 32 hex digits, equal on every intact member. */
export interface HashPoint {
  readonly index: number;
  readonly hash: string;
}

type Hashed = Pick<AppliedRecord, 'index' | 'stateHash'>;

const INTERVAL = 256;
/** Covers 16,384 entries, more than a member that still receives entries can lag. */
const KEPT = 64;

/** Whether the hash after this entry is kept. */
export function isHashKept(index: number): boolean {
  return index % INTERVAL === 0;
}

/** The current state hash, and the recent ones that all members keep. */
export class StateHashes {
  readonly #applied: () => Hashed | undefined;
  /** Oldest first. */
  #kept: readonly HashPoint[] = [];

  /** `applied` is undefined during a sweep, when the hash still covers deleted keys. */
  constructor(applied: () => Hashed | undefined) {
    this.#applied = applied;
  }

  add(index: number, hash: Hash128): void {
    this.#kept = [...this.#kept.slice(1 - KEPT), { index, hash: hash128ToHex(hash) }];
  }

  /** The hash after an entry, if it is kept or the entry is the last one applied. */
  at(index: number): HashPoint | undefined {
    const now = this.#now();
    return now?.index === index ? now : this.#kept.find((point) => point.index === index);
  }

  /** The points to offer for comparison: the newest kept hash, and the current one. */
  newest(): readonly HashPoint[] {
    const now = this.#now();
    const kept = this.#kept.at(-1);
    return (kept?.index === now?.index ? [now] : [kept, now]).flatMap((point) => point ?? []);
  }

  #now(): HashPoint | undefined {
    const applied = this.#applied();
    return applied && { index: applied.index, hash: hash128ToHex(applied.stateHash) };
  }
}
