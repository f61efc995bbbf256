/** A batch of the overlay: collected in memory while it is small, in a base batch after that. */
import { assert } from '../../../base/assert';
import { bytesId } from '../../../base/encoding/bytes';
import type { EngineBatch } from '../engine';
import { addChange, type Change } from './layer';

/** Where a batch goes. */
export interface BatchTarget {
  /** Larger batches are written through. */
  readonly deferredBytesMax: number;
  baseBatch(): EngineBatch;
  defer(changes: readonly Change[], bytes: number): Promise<void>;
  writeThrough(batch: EngineBatch, sync: boolean): Promise<void>;
}

/** As the engines count it in `unflushedBytes`. */
const CHANGE_OVERHEAD_BYTES = 48;

/** Deferred if it is small and not synced. */
export class OverlayBatch implements EngineBatch {
  readonly #target: BatchTarget;
  readonly #changes: Change[] = [];
  #bytes = 0;
  #base: EngineBatch | undefined;
  #isWritten = false;

  constructor(target: BatchTarget) {
    this.#target = target;
  }

  get length(): number {
    return this.#base?.length ?? this.#changes.length;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    if (this.#fits(key.length + value.length)) this.#collect(key, pooledCopy(value));
    else this.#baseBatch().put(key, value);
  }

  delete(key: Uint8Array): void {
    if (this.#fits(key.length)) this.#collect(key, undefined);
    else this.#baseBatch().delete(key);
  }

  write({ sync = false } = {}): Promise<void> {
    assert(!this.#isWritten, 'a batch is written once');
    this.#isWritten = true;
    if (sync || this.#base !== undefined) return this.#target.writeThrough(this.#baseBatch(), sync);
    return this.#target.defer(this.#changes, this.#bytes);
  }

  #fits(bytes: number): boolean {
    this.#bytes += bytes + CHANGE_OVERHEAD_BYTES;
    return this.#bytes <= this.#target.deferredBytesMax;
  }

  #collect(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#changes.push({ id: bytesId(key), key: pooledCopy(key), value });
  }

  #baseBatch(): EngineBatch {
    if (this.#base === undefined) {
      this.#base = this.#target.baseBatch();
      for (const change of this.#changes) addChange(this.#base, change);
    }
    return this.#base;
  }
}

/** Saves an allocation. Readers get copies of their own, so none retains the pool (R94). */
function pooledCopy(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}
