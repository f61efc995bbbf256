/**
 * Reads the set of live table files. `CURRENT` names a `MANIFEST-*`, which logs every change to
 * that set. Other tables are leftovers of a crash, and may be torn.
 * Each record (`level-records.ts`) is one change: fields, each after its tag.
 */
import { bytesId } from '../../base/encoding/bytes';
import { VarintReader } from '../../base/encoding/varint';
import type { EngineRange } from './engine';
import { LevelRecordReader } from './level-records';

const TAG = {
  comparator: 1,
  logNumber: 2,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
} as const;
/** LevelDB appends a sequence number and a type to each key. */
const KEY_SUFFIX_BYTES = 8;

/** A table file. Its first and last key are {@link bytesId} strings. */
export interface LevelTable {
  readonly number: number;
  readonly level: number;
  readonly size: number;
  readonly smallest: string;
  readonly largest: string;
}

/** Cuts a range at the first keys of tables, so that about `bytes` of them start in each piece. */
export function splitAtTables(
  range: EngineRange,
  tables: Iterable<LevelTable>,
  bytes: number,
): EngineRange[] {
  const pieces: EngineRange[] = [];
  const end = range.end && bytesId(range.end);
  let start = range.start;
  let size = 0;
  for (const table of [...tables].sort((a, b) => (a.smallest < b.smallest ? -1 : 1))) {
    if (table.smallest <= bytesId(start)) continue;
    if (end !== undefined && table.smallest >= end) break;
    size += table.size;
    if (size < bytes) continue;
    const cut = Buffer.from(table.smallest, 'latin1');
    pieces.push({ start, end: cut });
    [start, size] = [cut, 0];
  }
  return [...pieces, { start, end: range.end }];
}

/** The tables after all changes that were read. */
export class LevelManifest {
  /** By file number. */
  readonly tables = new Map<number, LevelTable>();
  /** How far the file was read. */
  readonly reader = new LevelRecordReader();
  /** The oldest log whose batches are not in the tables. No log has the number 0. */
  logNumber = 0;
  /** LevelDB numbers each put and delete. This is the last at the time of the last change. */
  lastSequence = 0;

  /** Applies the next change. */
  apply(record: Uint8Array): void {
    const change = new VarintReader(record);
    const skipBytes = (): void => {
      const length = change.next();
      change.offset += length;
    };
    const readKey = (): string => {
      const length = change.next();
      const start = change.offset;
      change.offset += length;
      return bytesId(change.bytes.subarray(start, change.offset - KEY_SUFFIX_BYTES));
    };
    while (change.offset < change.bytes.length) {
      const tag = change.next();
      if (tag === TAG.comparator) {
        skipBytes();
        continue;
      }
      // The level, for a file or a compact pointer; the value, for any other tag.
      const value = change.next();
      if (tag === TAG.logNumber) this.logNumber = value;
      if (tag === TAG.lastSequence) this.lastSequence = value;
      if (tag === TAG.compactPointer) skipBytes();
      if (tag === TAG.deletedFile) this.tables.delete(change.next());
      if (tag !== TAG.newFile) continue;
      const number = change.next();
      const size = change.next();
      this.tables.set(number, {
        number,
        level: value,
        size,
        smallest: readKey(),
        largest: readKey(),
      });
    }
  }
}
