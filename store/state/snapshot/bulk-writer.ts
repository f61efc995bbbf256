/**
 * Fills an engine that is not yet in use. It writes large batches, and flushes before the engine
 * would switch its log (S4).
 */
import type { EngineBatch, KvEngine } from '../../engine';

const FLUSH_BYTES = 16 * 1024 * 1024;
/** A batch is written once it has so many bytes. */
const BATCH_BYTES = 1024 * 1024;

/** Writes many records. */
export class BulkWriter {
  readonly #engine: KvEngine;
  readonly #flushBytes: number;
  readonly #batchBytesMax: number;
  #batch: EngineBatch;
  #batchBytes = 0;

  /** `flushBytes` is at most half of the engine's write buffer. */
  constructor(engine: KvEngine, flushBytes = FLUSH_BYTES) {
    this.#engine = engine;
    this.#flushBytes = flushBytes;
    this.#batchBytesMax = Math.min(BATCH_BYTES, flushBytes);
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
    if (this.#batch.length > 0) await this.#batch.write();
    this.#batch = this.#engine.batch();
    this.#batchBytes = 0;
    if (this.#engine.unflushedBytes >= this.#flushBytes) await this.#engine.flush();
  }

  /** Writes the final records, which make the state valid, and makes everything durable. */
  async finish(complete: (batch: EngineBatch) => void): Promise<void> {
    await this.write();
    complete(this.#batch);
    await this.#batch.write({ sync: true });
    await this.#engine.flush();
  }
}
