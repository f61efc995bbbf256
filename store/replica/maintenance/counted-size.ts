/**
 * The size that counts against a member's quota (S27). A delete copies its value to the history,
 * and LevelDB keeps the old copy until it merges files, so the size on disk can double for a while.
 * The counted size is the size on disk, except that it rises only as fast as puts add data.
 */

/** One measurement of a state. */
export interface SizeSample {
  /** See `StateStore.grownBytes`. Read it before measuring the rest. */
  readonly grownBytes: number;
  readonly diskBytes: number;
  /** The part of `diskBytes` that is known to be deleted and compacted, or is retained. */
  readonly deadBytes: number;
}

/** LevelDB's own bytes per byte stored, generously. Too little would let the quota drift. */
const ENGINE_OVERHEAD = 17 / 16;

/** Follows the samples of one state. */
export class CountedSize {
  #bytes: number;
  #grownBytes: number;
  /** Whether the first sample was capped, since it may have been mostly superseded copies. */
  #isGuess: boolean;

  /** Without an earlier sample, no more than `trustedBytesMax` are counted. */
  constructor({ grownBytes, diskBytes }: SizeSample, trustedBytesMax: number) {
    this.#bytes = Math.min(diskBytes, trustedBytesMax);
    this.#isGuess = diskBytes > trustedBytesMax;
    this.#grownBytes = grownBytes;
  }

  /** Returns the counted size. `isReclaimed` says that a pass has just dropped old copies. */
  update({ grownBytes, diskBytes, deadBytes }: SizeSample, isReclaimed: boolean): number {
    const ceiling = this.#bytes + (grownBytes - this.#grownBytes) * ENGINE_OVERHEAD;
    const isCorrected = this.#isGuess && isReclaimed;
    if (isCorrected || diskBytes <= ceiling) this.#isGuess = false;
    this.#bytes = Math.max(0, Math.min(isCorrected ? Infinity : ceiling, diskBytes - deadBytes));
    this.#grownBytes = grownBytes;
    return this.#bytes;
  }
}
