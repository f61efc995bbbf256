/**
 * Reads the set of live table files. `CURRENT` names a `MANIFEST-*`, which logs every change to
 * that set. Other tables are leftovers of a crash, and may be torn.
 * Each record (`formats/records.ts`) is one change: fields, each after its tag.
 */
import { bytesId, copyBytes } from '../../../../base/encoding/bytes';
import { VarintReader } from '../../../../base/encoding/varint';
import type { EngineRange } from '../../engine';
import { fileOfRecord, LevelRecordReader } from './records';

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

type OnField = (tag: number, field: Uint8Array, number: number) => void;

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

  /** Applies the next change. `onField` gets each field as it is encoded, and its file's number. */
  apply(record: Uint8Array, onField?: OnField): void {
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
      const start = change.offset;
      const tag = change.next();
      // The level, for a file or a compact pointer; the value, for any other tag with a number.
      const value = tag === TAG.comparator ? 0 : change.next();
      const number = tag === TAG.deletedFile || tag === TAG.newFile ? change.next() : 0;
      if (tag === TAG.logNumber) this.logNumber = value;
      if (tag === TAG.lastSequence) this.lastSequence = value;
      if (tag === TAG.comparator || tag === TAG.compactPointer) skipBytes();
      if (tag === TAG.deletedFile) this.tables.delete(number);
      if (tag === TAG.newFile) {
        const size = change.next();
        const table = { number, level: value, size, smallest: readKey(), largest: readKey() };
        this.tables.set(number, table);
      }
      onField?.(tag, record.subarray(start, change.offset), number);
    }
  }
}

/**
 * A manifest that can be written again as one change. The original grows until LevelDB is closed,
 * and names the first and last keys of tables that are long gone.
 */
export class RestatedManifest extends LevelManifest {
  /** The last field of each other tag. */
  readonly #settings = new Map<number, Uint8Array>();
  readonly #newFiles = new Map<number, Uint8Array>();

  override apply(record: Uint8Array): void {
    super.apply(record, (tag, field, number) => {
      if (tag === TAG.newFile) this.#newFiles.set(number, copyBytes(field));
      else if (tag === TAG.deletedFile) this.#newFiles.delete(number);
      else if (tag !== TAG.compactPointer) this.#settings.set(tag, copyBytes(field));
    });
  }

  /** The content of the file. */
  restate(): Uint8Array {
    return fileOfRecord(Buffer.concat([...this.#settings.values(), ...this.#newFiles.values()]));
  }
}
