/**
 * The room in LevelDB's buffer beside one manual merge (S79). A write that finds none waits for the
 * merge's end. Short pauses make the room last until then, so that no write waits for long.
 */

/** LevelDB's allocator may leave a quarter of each block unused, and begins with a whole one. */
const SURELY_FITTING_SHARE = 0.7;
/** This share of the room is taken without a pause. */
const UNPACED_SHARE = 1 / 4;

/** Pure: times are passed in. */
export class MergeRoom {
  readonly #startMs: number;
  readonly #expectedMs: number;
  readonly #pacedBytes: number;
  #leftBytes: number;

  /** `expectedMs` is how long the merge will probably take. */
  constructor(bufferBytes: number, startMs: number, expectedMs: number) {
    this.#startMs = startMs;
    this.#expectedMs = expectedMs;
    this.#leftBytes = SURELY_FITTING_SHARE * bufferBytes;
    this.#pacedBytes = (1 - UNPACED_SHARE) * this.#leftBytes;
  }

  /** LevelDB looks at its buffer before a write, so the one that fills it still passes. */
  take(bytes: number): boolean {
    if (this.#leftBytes < 0) return false;
    this.#leftBytes -= bytes;
    return true;
  }

  /** The pause after a write that has taken its room: its share of the time that is left. */
  pauseMsAfter(bytes: number, nowMs: number): number {
    if (this.#leftBytes >= this.#pacedBytes) return 0;
    const elapsedMs = nowMs - this.#startMs;
    // The longer a merge is overdue, the longer it may still take.
    const leftMs = Math.max(this.#expectedMs - elapsedMs, 0) + elapsedMs / 2;
    return (leftMs * bytes) / (Math.max(this.#leftBytes, 0) + bytes);
  }
}
