/**
 * Recent state hashes, for comparison between members. Each member keeps the hash after every 256th
 * entry and after each large delete, so all have common points, however they batch the log.
 *
 * The stored hash covers deleted records until their sweep reads them. The hash is a sum, so a
 * point is completed with what the sweeps before it subtract later. Newer sweeps do not delay it.
 */
import { addHash128, emptyHash128, hash128ToHex } from '../../../base/encoding/hash128';
import { subtractHash128, type Hash128 } from '../../../base/encoding/hash128';
import type { SweepQueue } from '../../mvcc';
import type { SweepPosition } from '../sweep/sweep-slice';

/** The state hash after entry `index`: 32 hex digits, equal on every intact member. */
export interface HashPoint {
  readonly index: number;
  readonly hash: string;
}

/** The hashes kept. They cover up to 262,144 entries, by which a member's sweeps may lag. */
const KEPT = 1024;

/** The current state hash, and the recent ones that all members keep. */
export class StateHashes {
  readonly #position: () => SweepPosition;
  readonly #interval: number;
  /** Oldest first. */
  readonly #kept: HashPoint[] = [];
  /** By index, oldest first: the last sweep before it, and the stored hash plus `#swept`. */
  readonly #pending = new Map<number, { readonly main: number; readonly sum: Hash128 }>();
  /** The sum of all records that sweeps have removed since the start. */
  readonly #swept = emptyHash128();

  constructor(position: () => SweepPosition, interval: number) {
    this.#position = position;
    this.#interval = interval;
  }

  /** Whether the hash after this entry is kept. */
  isKept(index: number): boolean {
    return index % this.#interval === 0;
  }

  /** Adds the point after an entry, given the stored hash and the sweeps at that moment. */
  add(index: number, stored: Hash128, sweeps: SweepQueue): void {
    const sum = stored.slice();
    addHash128(sum, this.#swept);
    this.#pending.set(index, { main: sweeps.sweeps.at(-1)?.main ?? 0, sum });
    this.#complete(sweeps);
  }

  /** Accounts for one slice of a sweep. */
  sweep(before: SweepPosition, after: SweepPosition): void {
    addHash128(this.#swept, before.applied.stateHash);
    subtractHash128(this.#swept, after.applied.stateHash);
    this.#complete(after.sweeps);
  }

  /** The hash after an entry, if it is kept or the entry is the last one applied. */
  at(index: number): HashPoint | undefined {
    const now = this.#now();
    return now?.index === index ? now : this.#kept.findLast((point) => point.index === index);
  }

  /** Whether the hash after an entry may still become known. */
  isAhead(index: number): boolean {
    return index > this.#position().applied.index || this.#pending.has(index);
  }

  /** The points to offer for comparison: the newest kept hash, and the current one. */
  newest(): readonly HashPoint[] {
    const now = this.#now();
    const kept = this.#kept.at(-1);
    return (kept?.index === now?.index ? [now] : [kept, now]).flatMap((point) => point ?? []);
  }

  #complete({ sweeps: [next] }: SweepQueue): void {
    for (const [index, { main, sum }] of this.#pending) {
      if (next !== undefined && next.main <= main) return;
      this.#pending.delete(index);
      subtractHash128(sum, this.#swept);
      if (this.#kept.push({ index, hash: hash128ToHex(sum) }) > KEPT) this.#kept.shift();
    }
  }

  #now(): HashPoint | undefined {
    const { applied, sweeps } = this.#position();
    if (sweeps.sweeps.length > 0) return undefined;
    return { index: applied.index, hash: hash128ToHex(applied.stateHash) };
  }
}
