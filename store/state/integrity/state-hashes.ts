/**
 * State hashes of the recent past, for the comparison between members (spec: store 6, point 4):
 * each member keeps the one behind every 256th entry, so that all have the same ones to compare,
 * however they cut the log into batches.
 */
import { hash128ToHex, type Hash128 } from '../../../base/encoding/hash128';
import type { AppliedRecord } from '../../mvcc';

/** The state behind the entry `index` has this hash, 32 hex digits, on every sound member. */
export interface HashPoint {
  readonly index: number;
  readonly hash: string;
}

const INTERVAL = 256;
/** 16,384 entries: more than a member that still gets entries is ever behind. */
const KEPT = 64;

/** Whether the hash behind this entry is kept. */
export function isHashKept(index: number): boolean {
  return index % INTERVAL === 0;
}

/** The hash of now, and the last ones that all members keep. */
export class StateHashes {
  readonly #applied: () => Pick<AppliedRecord, 'index' | 'stateHash'>;
  /** Oldest first. */
  #kept: readonly HashPoint[] = [];

  constructor(applied: () => Pick<AppliedRecord, 'index' | 'stateHash'>) {
    this.#applied = applied;
  }

  add(index: number, hash: Hash128): void {
    this.#kept = [...this.#kept.slice(1 - KEPT), { index, hash: hash128ToHex(hash) }];
  }

  /** The hash behind an entry, if it is kept or the last one applied. */
  at(index: number): HashPoint | undefined {
    const now = this.#now();
    return now.index === index ? now : this.#kept.find((point) => point.index === index);
  }

  /** What other members can compare: the newest one that all keep, and the one of now. */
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
