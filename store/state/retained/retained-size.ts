/** The size of a state's retained history, which the quota leaves out. */
import type { KeyIndex } from '../../mvcc';

/** The parts of a state that it measures. */
export interface RetainedSizeOptions {
  readonly index: KeyIndex;
  readonly removableBelow: () => number;
  readonly compactRevision: () => number;
}

/** The size of one state's retained history. */
export class RetainedSize {
  readonly #options: RetainedSizeOptions;
  #peakBytes = 0;

  constructor(options: RetainedSizeOptions) {
    this.#options = options;
  }

  /** The uncompressed size of what is retained. */
  get bytes(): number {
    const { index, removableBelow, compactRevision } = this.#options;
    return index.history.bytesFrom(removableBelow()) - index.history.bytesFrom(compactRevision());
  }

  /** The most that was retained since the last pass, and so may still be in the files. */
  get peakBytes(): number {
    return this.#peakBytes;
  }

  notePeak(): void {
    this.#peakBytes = Math.max(this.#peakBytes, this.bytes);
  }

  /** Called when a pass has dropped from the files what was removed. */
  reclaimed(): void {
    this.#peakBytes = this.bytes;
  }
}
