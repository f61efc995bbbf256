/**
 * The keys that damage found while the database runs may affect. No read may reach LevelDB there:
 * a bad block can abort the process, and a sector that the disk cannot read raises SIGBUS (S7).
 *
 * A scan that begins below the end of a bad block is rejected too, since LevelDB reads beyond a
 * scan's range. Records are then read by seeks, because LevelDB merges a table that some hundred
 * lookups have passed. A stop does not flush, since a new table can cause a merge too.
 */
import { bytesId, keyAfter } from '../../../../base/encoding/bytes';
import type { EngineRange } from '../../engine';
import type { LevelTable } from '../formats/manifest';
import { hasAllBlocks, hasIndex, readTable } from '../recovery/table-remains';

/** As `bytesId` strings, with an exclusive end. */
interface DamagedRange {
  readonly start: string;
  readonly end: string;
  readonly error: Error;
  /** The table's keys, if only its filter or footer is damaged. A scan reads neither. */
  readonly keys: ReadonlySet<string> | undefined;
}

/** Rejects the reads that may use a damaged block. */
export class DamagedKeys {
  readonly #ranges: DamagedRange[] = [];
  readonly #tables = new Set<number>();
  /** The highest first key of a table whose beginning is damaged. */
  #seekableFrom = '';

  get hasAny(): boolean {
    return this.#tables.size > 0;
  }

  has({ number }: LevelTable): boolean {
    return this.#tables.has(number);
  }

  /**
   * Adds the bad blocks of a table. If its data and its index are intact, and LevelDB surely has it
   * open, adds only its keys. Otherwise, and without its `bytes`, adds its whole range.
   */
  add(table: LevelTable, error: Error, bytes: Uint8Array | undefined, isOpen: boolean): void {
    const start = Buffer.from(table.smallest, 'latin1');
    const end = keyAfter(Buffer.from(table.largest, 'latin1'));
    const blocks = bytes && hasIndex(bytes) ? badBlocks(bytes, { start, end }) : [];
    // Opened again with a bad footer, a table can look empty, and a merge would then drop it.
    const isLocatable = isOpen && blocks.length === 0 && bytes?.length === table.size;
    const keys = isLocatable && isOuterDamage(bytes) ? keysOf(bytes, { start, end }) : undefined;
    this.#tables.add(table.number);
    for (const range of blocks.length > 0 ? blocks : [{ start, end }]) {
      const bounds = { start: bytesId(range.start), end: bytesId(range.end ?? end) };
      this.#ranges.push({ ...bounds, error, keys });
      if (bounds.start === table.smallest && bounds.start > this.#seekableFrom) {
        this.#seekableFrom = bounds.start;
      }
    }
  }

  /** Throws the first damage, if there is any. */
  rejectAny(): void {
    if (this.#ranges[0] !== undefined) throw this.#ranges[0].error;
  }

  /** Throws `STORE_CORRUPT` if a read of one key would meet damage. */
  rejectGet(key: Uint8Array): void {
    for (const { start, end, error, keys } of this.#ranges) {
      const id = bytesId(key);
      if (id >= start && id < end && (keys === undefined || keys.has(id))) throw error;
    }
  }

  /** False if a seek may read damage that a lookup skips: the first block of a later table. */
  maySeek(key: Uint8Array): boolean {
    return bytesId(key) >= this.#seekableFrom;
  }

  /**
   * Throws `STORE_CORRUPT` if a scan that goes on at `position` may meet damage. Its end does not
   * matter: LevelDB reads each level's next block, and passes any number of deleted keys.
   */
  rejectScan(position: Uint8Array): void {
    for (const { end, error, keys } of this.#ranges) {
      if (keys === undefined && bytesId(position) < end) throw error;
    }
  }
}

function badBlocks(bytes: Uint8Array, bounds: EngineRange): readonly EngineRange[] {
  const ranges: EngineRange[] = [];
  for (const { changes, misread, range } of readTable(bytes, bounds)) {
    if (changes === undefined || misread !== undefined) ranges.push(range);
  }
  return ranges;
}

/**
 * Whether a table without a bad data block is damaged only in its footer, or only in its filter and
 * metaindex. Those can hide the table's own keys, but no others. A bad index does not count: reads
 * make LevelDB merge the table, and a merge by that index would spread the damage.
 */
function isOuterDamage(bytes: Uint8Array): boolean {
  return hasIndex(bytes) !== hasAllBlocks(bytes);
}

function keysOf(bytes: Uint8Array, bounds: EngineRange): ReadonlySet<string> | undefined {
  const keys = new Set<string>();
  for (const { changes } of readTable(bytes, bounds)) {
    if (changes === undefined) return undefined;
    for (const { key } of changes) keys.add(bytesId(key));
  }
  return keys;
}
