/**
 * Slows writes while LevelDB's merges fall behind. With 12 tables in level 0, LevelDB stops all
 * writes until it has merged the deeper levels, which takes many seconds. Its own slowdown is 1 ms
 * for each write, whatever the size, and so does nothing for large batches.
 */
import { mark } from '../../../../base/mark';
import { delay, type Clock } from '../../../../base/ports/clock';
import type { StoreTuning } from '../../../tuning';

/** The rate at which slowing begins. It halves with each further table. */
const BYTES_PER_MS = 12_000;
/** No write waits longer, since linearizable reads wait behind it. */
const PAUSE_MS_MAX = 1_000;

/** The pace of one database. */
export class WritePace {
  readonly #clock: Clock;
  readonly #countLevel0: () => number;
  readonly #limits: StoreTuning['pace'];
  #unpacedBytes = 0;

  constructor(clock: Clock, countLevel0: () => number, limits: StoreTuning['pace']) {
    this.#limits = limits;
    this.#clock = clock;
    this.#countLevel0 = countLevel0;
  }

  /** The pause that a write owes. Undefined if it owes none. */
  after(bytes: number): Promise<void> | undefined {
    this.#unpacedBytes += bytes;
    if (this.#unpacedBytes < this.#limits.stepBytes) return undefined;
    const paced = this.#unpacedBytes;
    this.#unpacedBytes = 0;
    const excess = this.#countLevel0() - this.#limits.slowedTables;
    if (excess < 0) return undefined;
    mark('writes slowed for merges');
    return delay(this.#clock, Math.min(PAUSE_MS_MAX, (paced * 2 ** excess) / BYTES_PER_MS));
  }
}
