/** Batches that collect their changes, and hand them on only when they are written. */
import { assert } from '../../base/assert';
import type { EngineBatch, EngineWriteOptions, KvEngine } from './engine';

/** A put or a deletion. */
export interface Change {
  readonly key: Uint8Array;
  /** Undefined deletes. */
  readonly value: Uint8Array | undefined;
}

/** The content of a batch. */
export interface Changes {
  readonly changes: readonly Change[];
  /** As the engines count them in `unflushedBytes`. */
  readonly bytes: number;
}

/** Writes what a {@link ChangeBatch} has collected. */
export interface ChangeWriter {
  write(batch: Changes, options: EngineWriteOptions): Promise<void>;
  tryWrite?(batch: Changes): boolean;
}

/** LevelDB's skip list and record headers take about this much beside key and value. */
export const CHANGE_OVERHEAD_BYTES = 48;

/** A batch that copies no bytes. */
export class ChangeBatch implements EngineBatch, Changes {
  readonly changes: Change[] = [];
  bytes = 0;
  readonly #writer: ChangeWriter;
  #isWritten = false;

  constructor(writer: ChangeWriter) {
    this.#writer = writer;
  }

  get length(): number {
    return this.changes.length;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.changes.push({ key, value });
    this.bytes += key.length + value.length + CHANGE_OVERHEAD_BYTES;
  }

  delete(key: Uint8Array): void {
    this.changes.push({ key, value: undefined });
    this.bytes += key.length + CHANGE_OVERHEAD_BYTES;
  }

  write(options: EngineWriteOptions = {}): Promise<void> {
    assert(!this.#isWritten, 'a batch is written once');
    this.#isWritten = true;
    return this.#writer.write(this, options);
  }

  tryWrite(): boolean {
    assert(!this.#isWritten, 'a batch is written once');
    return (this.#isWritten = this.#writer.tryWrite?.(this) ?? false);
  }
}

/** A new batch of `engine` with these changes. */
export function batchOf(engine: KvEngine, changes: Iterable<Change>): EngineBatch {
  const batch = engine.batch();
  for (const { key, value } of changes) {
    if (value === undefined) batch.delete(key);
    else batch.put(key, value);
  }
  return batch;
}
