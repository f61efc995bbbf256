/**
 * Measures a member's state. LevelDB tells only the total size of its files, in which compression
 * and removed records offset each other, so this follows both over time.
 */
import { dataBytesOf, Fill, heldBytesOf, type Capacity, type StateStore } from '../../state';
import type { ServedState } from '../replica-state';

/** The size that clients are told. It is never 0, since etcdctl divides by it. */
export async function databaseBytesOf(state: StateStore): Promise<number> {
  const fileBytes = await state.sizeBytes();
  return Math.max(1, dataBytesOf({ fileBytes, usedBytes: state.usedBytes() }));
}

/** Follows the current state, which a snapshot may replace. */
export class FillMeter {
  readonly #state: ServedState;
  readonly #capacity: Capacity;
  #measured: StateStore | undefined;
  /** The state's `removedBytes` when the last complete pass began. */
  #reclaimedBytes = -Infinity;
  #density = 1;
  /**
   * The least that the data was, less the state's `grownBytes` then. So the data counts as growing
   * only by puts and tables, and the records of deletes cannot fill a store.
   */
  #baseBytes = Infinity;

  constructor(state: ServedState, capacity: Capacity) {
    this.#state = state;
    this.#capacity = capacity;
  }

  /** The removed records that may still be in the files; Infinity before a state's first pass. */
  get deadBytesMax(): number {
    return this.#state.current.removedBytes() - this.#reclaimedBytes;
  }

  /** Undefined if the state was replaced meanwhile. */
  async measure(): Promise<Fill | undefined> {
    const state = this.#state.current;
    const { index, grownBytes: earlierGrownBytes } = state;
    const earlierBytes = heldBytesOf({ index, tables: state.tableSizes() });
    const fileBytes = await state.sizeBytes();
    if (state !== this.#state.current) return undefined;
    if (state !== this.#measured) {
      this.#measured = state;
      this.#reclaimedBytes = -Infinity;
      this.#density = 1;
      this.#baseBytes = Infinity;
    }
    // Dead records only add to the files, so the least ratio since the last pass is the best.
    const earlier = this.deadBytesMax > 0 ? this.#density : 1;
    const tables = state.tableSizes();
    const heldBytes = Math.min(earlierBytes, heldBytesOf({ index, tables }));
    this.#density = Math.min(earlier, (fileBytes + 1) / (heldBytes + 1));
    const sizes = {
      index,
      tables,
      usedBytes: state.usedBytes(),
      fileBytes,
      density: this.#density,
    };
    this.#baseBytes = Math.min(this.#baseBytes, dataBytesOf(sizes) - earlierGrownBytes);
    return new Fill(sizes, this.#capacity, this.#baseBytes + state.grownBytes);
  }

  /** A pass has ended that began at this `removedBytes` of the state. */
  reclaimed(removedBytes: number): void {
    this.#reclaimedBytes = removedBytes;
    this.#density = 1;
  }
}
