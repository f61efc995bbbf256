/** Finds out whether the disk, the memory and the quota suffice for a converted state. */
import { hasAlarm, type Alarms } from '../alarm';
import type { EngineEntry, KvEngine } from '../engine';
import { storeError, type StoreError } from '../errors';
import { memoryBudget } from '../memory-budget';
import type { KeyIndex, StoredChange } from '../mvcc';
import { Fill, indexBytesOf, ROOM, type Capacity, type Sizes } from '../state';
import { OLD_NAMESPACE } from './records';

const MIB = 1024 * 1024;
/** What a record has beside its key and value, with its part of the stored index. */
const RECORD_BYTES = 32;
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
  #changes = 0;

  add({ key, value }: EngineEntry, change: StoredChange | undefined): void {
    const bytes = key.length + value.length;
    this.readBytes += bytes;
    if (change !== undefined) this.#changes += 1;
    const isCopied = (key[0] as number) > OLD_NAMESPACE.leaseKey;
    if (change !== undefined || isCopied) this.#writtenBytes += bytes + RECORD_BYTES;
  }

  /** Throws unless the new state fits into `spareBytes`. */
  async checkDisk(old: KvEngine, spareBytes = Infinity): Promise<void> {
    const compression = Math.min(1, (await old.sizeBytes()) / Math.max(1, this.readBytes));
    const neededBytes = SIZE_FACTOR * compression * this.#writtenBytes;
    const missingBytes = neededBytes - spareBytes;
    if (missingBytes <= 0) return;
    const problem =
      `a second copy needs ${mebibytes(neededBytes)} of disk space while it is written, beside ` +
      `the member's reserve. Free ${mebibytes(missingBytes)} more`;
    throw refusal(old, problem);
  }

  /**
   * Throws once the index of the first `changes` has outgrown the memory. That holds the budget
   * twice, for a snapshot's sake, so history that the member will release may exceed the budget.
   */
  checkMemory(old: KvEngine, index: KeyIndex, changes: number, budgetBytes = Infinity): void {
    const bytes = indexBytesOf({ index, tables: { memoryBytes: 0 } });
    if (bytes <= 2 * budgetBytes) return;
    throw refusal(old, lackOfMemory(bytes * Math.max(1, this.#changes / changes), budgetBytes));
  }
}

/**
 * Throws if the converted state would raise an alarm that no compaction clears. That would make the
 * whole cluster reject writes, with no way back. A store that is full already may stay so.
 */
export function checkCapacity(
  old: KvEngine,
  { alarms, ...sizes }: Sizes & { readonly alarms: Alarms },
  capacity: { readonly [Name in keyof Capacity]?: number | undefined },
): void {
  const { quotaBytes = Infinity, indexBytes = Infinity } = capacity;
  if (hasAlarm(alarms, 'noSpace')) return;
  const fill = new Fill(sizes, { quotaBytes, indexBytes });
  if (!fill.exceeds(1) || fill.revisionClearing() !== undefined) return;
  const neededBytes = Math.ceil(fill.dataBytes / ROOM);
  const problems = [
    fill.indexBytes > indexBytes && lackOfMemory(fill.indexBytes, indexBytes),
    fill.dataBytes > quotaBytes &&
      `its data would take ${fill.dataBytes} bytes of a quota of ${quotaBytes}. Raise the quota ` +
        `to ${neededBytes} bytes`,
  ];
  throw refusal(old, problems.filter((each) => each !== false).join(', and '));
}

function lackOfMemory(indexBytes: number, indexBytesMax: number): string {
  const limit = mebibytes(memoryFor(indexBytes / ROOM));
  return (
    `its keys and leases need ${mebibytes(indexBytes)} of memory, and may use ` +
    `${mebibytes(indexBytesMax)}. Run it with ${limit} of memory, or first delete keys and ` +
    'compact their history'
  );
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
