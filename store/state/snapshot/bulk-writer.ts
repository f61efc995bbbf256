/**
 * Fills an engine that is not yet in use. A crash discards it, so nothing is synced or flushed
 * before the end. A flush adds a key above all others, which makes LevelDB merge every new table.
 */
import type { EngineBatch, KvEngine } from '../../engine';
import { DEFAULT_TUNING } from '../../tuning';

/** Writes many records. One call at a time. */
export class BulkWriter {
  readonly #engine: KvEngine;
  readonly #batchBytesMax: number;
  #batch: EngineBatch;
  #batchBytes = 0;
  #writing = Promise.resolve();

  constructor(engine: KvEngine, { bulkBatchBytes } = DEFAULT_TUNING) {
    this.#batchBytesMax = bulkBatchBytes;
    this.#engine = engine;
    this.#batch = engine.batch();
  }

  /** Adds a record; true if {@link write} is due. */
  put(key: Uint8Array, value: Uint8Array): boolean {
    this.#batch.put(key, value);
    this.#batchBytes += key.length + value.length;
    return this.isDue;
  }

  delete(key: Uint8Array): void {
    this.#batch.delete(key);
    this.#batchBytes += key.length;
  }

  /** Whether the batch is full. */
  get isDue(): boolean {
    return this.#batchBytes >= this.#batchBytesMax;
  }

  /** Writes what was added. */
  async write(): Promise<void> {
    await this.startWrite();
    await this.#writing;
  }

  /** Like {@link write}, but waits only for the batch before. The next call reports a failure. */
  async startWrite(): Promise<void> {
    await this.#writing;
    if (this.#batch.length === 0) return;
    this.#writing = this.#batch.write({ isBulk: true });
    void this.idle();
    this.#batch = this.#engine.batch();
    this.#batchBytes = 0;
  }

  /** Resolves when no write is in flight. Never rejects. */
  idle(): Promise<void> {
    return this.#writing.catch(() => undefined);
  }

  /** Writes the final records, which make the state valid, and makes everything durable. */
  async finish(complete: (batch: EngineBatch) => void): Promise<void> {
    await this.write();
    // The final records sort first, so their table overlaps all others, and must be small.
    await this.#engine.flush();
    complete(this.#batch);
    await this.#batch.write({ sync: true });
    await this.#engine.flush();
  }
}
