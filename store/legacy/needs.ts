/** Finds out before a conversion whether the disk and the memory suffice. */
import type { EngineEntry, KvEngine } from '../engine';
import { storeError, type StoreError } from '../errors';
import { memoryBudget } from '../memory-budget';
import type { StoredChange } from '../mvcc';
import { OLD_NAMESPACE } from './records';

const MIB = 1024 * 1024;
/** What a record has beside its key and value. */
const RECORD_BYTES = 32;
/** What the index needs for a version, beside its key. */
const VERSION_BYTES = 64;
/** A scan keeps the tables that are merged meanwhile, and another order may compress worse. */
const SIZE_FACTOR = 2.5;
/** The memory that a refusal asks for is a multiple of this. */
const MEMORY_STEP_BYTES = 64 * MIB;
const MEMORY_BYTES_MAX = 1024 * 1024 * MIB;

/** Adds up the size of a converted state. */
export class Needs {
  /** The old records, uncompressed. */
  readBytes = 0;
  #writtenBytes = 0;
  #indexBytes = 0;

  add({ key, value }: EngineEntry, change: StoredChange | undefined): void {
    const bytes = key.length + value.length;
    this.readBytes += bytes;
    if (change?.kind === 'put') this.#indexBytes += change.keyValue.key.length + VERSION_BYTES;
    const isCopied = (key[0] as number) > OLD_NAMESPACE.leaseKey;
    if (change !== undefined || isCopied) this.#writtenBytes += bytes + RECORD_BYTES;
  }

  /** Throws unless the new state fits into `spareBytes`, and its index into `indexBytesMax`. */
  async check(old: KvEngine, spareBytes = Infinity, indexBytesMax = Infinity): Promise<void> {
    if (this.#indexBytes > indexBytesMax) {
      const limit = mebibytes(memoryFor(this.#indexBytes));
      const problem =
        `the index of its keys needs ${mebibytes(this.#indexBytes)} of memory, and may use ` +
        `${mebibytes(indexBytesMax)}. Run it with ${limit} of memory`;
      throw refusal(old, problem);
    }
    const compression = Math.min(1, (await old.sizeBytes()) / Math.max(1, this.readBytes));
    const neededBytes = SIZE_FACTOR * compression * this.#writtenBytes;
    const missingBytes = neededBytes - spareBytes;
    if (missingBytes <= 0) return;
    const problem =
      `a second copy needs ${mebibytes(neededBytes)} of disk space while it is written, beside ` +
      `the member's reserve. Free ${mebibytes(missingBytes)} more`;
    throw refusal(old, problem);
  }
}

function memoryFor(indexBytes: number): number {
  let bytes = MEMORY_STEP_BYTES;
  while (bytes < MEMORY_BYTES_MAX && memoryBudget(bytes, bytes).indexBytes < indexBytes) {
    bytes += MEMORY_STEP_BYTES;
  }
  return bytes;
}

function refusal({ location }: KvEngine, problem: string): StoreError {
  return storeError(
    'STORE_NO_SPACE',
    `Cannot convert the store in ${location} to this release's format: ${problem}, or go on with ` +
      'the release that wrote it. Nothing was changed',
    { details: { location } },
  );
}

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MiB`;
}
