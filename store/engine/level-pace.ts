/**
 * Slows writes while LevelDB's merges fall behind. With 12 tables in level 0, LevelDB stops all
 * writes until it has merged the deeper levels, which takes many seconds. Its own slowdown is 1 ms
 * for each write, whatever the size, and so does nothing for large batches.
 */
import { delay, type Clock } from '../../base/ports/clock';

/** From this many tables in level 0 on, writes are slowed. */
const SLOWED_TABLES = 8;
/** The rate with that many. It halves with each further table. */
const BYTES_PER_MS = 12_000;
/** Level 0 is counted once for this many bytes, so small writes seldom pay for it. */
const STEP_BYTES = 64 * 1024;
/** No write waits longer, since linearizable reads wait behind it. */
const PAUSE_MS_MAX = 1_000;

/** The pace of one database. */
export class WritePace {
  readonly #clock: Clock;
  readonly #countLevel0: () => number;
  #unpacedBytes = 0;

  constructor(clock: Clock, countLevel0: () => number) {
    this.#clock = clock;
    this.#countLevel0 = countLevel0;
  }

  /** The pause that a write owes. Undefined if it owes none. */
  after(bytes: number): Promise<void> | undefined {
    this.#unpacedBytes += bytes;
    if (this.#unpacedBytes < STEP_BYTES) return undefined;
    const paced = this.#unpacedBytes;
    this.#unpacedBytes = 0;
    const excess = this.#countLevel0() - SLOWED_TABLES;
    if (excess < 0) return undefined;
    return delay(this.#clock, Math.min(PAUSE_MS_MAX, (paced * 2 ** excess) / BYTES_PER_MS));
  }
}
