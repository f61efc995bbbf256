/**
 * Shares out the free space of a member's disk (S78). Who comes first:
 *
 *   1. clients' writes    the WAL's segments, the next flush, and `writesBytes`
 *   2. running jobs       a piece of a rewrite, or the files of a transfer: each reserves its need
 *   3. jobs that can wait the copies that a sweep makes, and the tables that readers pin
 *   4. retained history   a share of what is spare
 *
 * The WAL takes its segments in advance, and `space/headroom.ts` holds writes back when even the
 * first share is gone.
 */
import { assert } from '../../base/assert';

/** A disk, and what clients' writes need of it. */
export interface FreeSpaceOptions {
  readonly freeBytes: () => Promise<number>;
  readonly writesBytes: () => number;
}

/** Space that one job counts on. */
export interface Reservation {
  /** The job has written this much, which the disk now reports as used. */
  use(bytes: number): void;
  /** Idempotent. */
  release(): void;
}

/** What background work may know of the space. */
export type SpareSpace = Pick<FreeSpace, 'spareBytes' | 'jobsBytes'>;

/** The free space of one disk. */
export class FreeSpace {
  readonly #options: FreeSpaceOptions;
  #jobsBytes = 0;

  constructor(options: FreeSpaceOptions) {
    this.#options = options;
  }

  /** The part of the free space that writes and running jobs count on. */
  get reservedBytes(): number {
    return this.#options.writesBytes() + this.#jobsBytes;
  }

  /** The part that running jobs count on. It is their worst case, and returns within seconds. */
  get jobsBytes(): number {
    return this.#jobsBytes;
  }

  freeBytes(): Promise<number> {
    return this.#options.freeBytes();
  }

  /** What is not reserved. It is negative if the reservations exceed the free space. */
  async spareBytes(): Promise<number> {
    return (await this.freeBytes()) - this.reservedBytes;
  }

  /** Call it in the turn in which {@link reservedBytes} has shown that there is room. */
  reserve(bytes: number): Reservation {
    assert(bytes >= 0 && Number.isFinite(bytes), 'a reservation has a size', { bytes });
    let left = bytes;
    this.#jobsBytes += bytes;
    const use = (used: number): void => {
      this.#jobsBytes -= Math.min(used, left);
      left = Math.max(0, left - used);
    };
    return { use, release: () => use(left) };
  }
}
