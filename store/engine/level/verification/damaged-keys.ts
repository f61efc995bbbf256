/**
 * The keys that damage found while the database runs may affect. LevelDB would still read there,
 * and could report a key as absent, or return its older value (S7).
 */
import { bytesId, keyAfter } from '../../../../base/encoding/bytes';
import type { EngineRange } from '../../engine';
import type { LevelTable } from '../formats/manifest';
import { hasIndex, readTable } from '../recovery/table-remains';

/** As `bytesId` strings, with an exclusive end. */
interface DamagedRange {
  readonly start: string;
  readonly end: string;
  readonly error: Error;
}

/** Rejects the reads that may use a damaged block. */
export class DamagedKeys {
  readonly #ranges: DamagedRange[] = [];
  readonly #tables = new Set<number>();

  has({ number }: LevelTable): boolean {
    return this.#tables.has(number);
  }

  /** Adds the bad blocks of a table. Without its `bytes`, or if they show none, adds all of it. */
  add(table: LevelTable, error: Error, bytes: Uint8Array | undefined): void {
    const start = Buffer.from(table.smallest, 'latin1');
    const end = keyAfter(Buffer.from(table.largest, 'latin1'));
    const blocks = bytes && hasIndex(bytes) ? badBlocks(bytes, { start, end }) : [];
    this.#tables.add(table.number);
    for (const range of blocks.length > 0 ? blocks : [{ start, end }]) {
      this.#ranges.push({ start: bytesId(range.start), end: bytesId(range.end ?? end), error });
    }
  }

  /** Throws `STORE_CORRUPT` for a read of the keys from `first` to `last` that meets damage. */
  reject(first: Uint8Array, last: Uint8Array | undefined): void {
    for (const { start, end, error } of this.#ranges) {
      if (bytesId(first) < end && (last === undefined || bytesId(last) >= start)) throw error;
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
