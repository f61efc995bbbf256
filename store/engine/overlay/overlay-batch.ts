/** A batch of the overlay: collected in memory while it is small, in a base batch after that. */
import { assert } from '../../../base/assert';
import type { EngineBatch } from '../engine';
import { addChange, type Change } from './layer';

/** Where a batch goes. */
export interface BatchTarget {
  /** Larger batches are written through. */
  readonly deferredBytesMax: number;
  baseBatch(): EngineBatch;
  /** Defers them, unless the writer would have to wait. */
  tryDefer(changes: readonly Change[], bytes: number): boolean;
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
    if (this.#fits(key.length + value.length)) this.#changes.push({ key, value });
    else this.#baseBatch().put(key, value);
  }

  delete(key: Uint8Array): void {
    if (this.#fits(key.length)) this.#changes.push({ key, value: undefined });
    else this.#baseBatch().delete(key);
  }

  write({ sync = false } = {}): Promise<void> {
    assert(!this.#isWritten, 'a batch is written once');
    this.#isWritten = true;
    if (sync || this.#base !== undefined) return this.#target.writeThrough(this.#baseBatch(), sync);
    return this.#target.defer(this.#changes, this.#bytes);
  }

  tryWrite(): boolean {
    assert(!this.#isWritten, 'a batch is written once');
    this.#isWritten = this.#base === undefined && this.#target.tryDefer(this.#changes, this.#bytes);
    return this.#isWritten;
  }

  #fits(bytes: number): boolean {
    this.#bytes += bytes + CHANGE_OVERHEAD_BYTES;
    return this.#bytes <= this.#target.deferredBytesMax;
  }

  #baseBatch(): EngineBatch {
    if (this.#base === undefined) {
      this.#base = this.#target.baseBatch();
      for (const change of this.#changes) addChange(this.#base, change);
    }
    return this.#base;
  }
}
