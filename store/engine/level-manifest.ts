/**
 * Reads the set of live table files. `CURRENT` names a `MANIFEST-*`, which logs every change to
 * that set. Other tables are leftovers of a crash, and may be torn.
 *
 *   file     blocks of 32 KiB; a record continues in the next block where it does not fit
 *   record   u32 checksum of what follows the length, u16 length, u8 kind (1 whole, 2 first,
 *            3 middle, 4 last part), part of a change; none begins in a block's last 6 bytes
 *   change   fields, each after its tag
 */
import { bytesId, concatBytes, EMPTY_BYTES, viewOf } from '../../base/encoding/bytes';
import { VarintReader } from '../../base/encoding/varint';
import type { EngineRange } from './engine';
import { levelChecksum } from './level-checksum';

/** How much of a manifest is read at a time. */
export const MANIFEST_BLOCK_BYTES = 32 * 1024;

const HEADER_BYTES = 7;
const LENGTH_AT = 4;
const KIND_AT = 6;
const KIND = { whole: 1, first: 2, last: 4 } as const;
const TAG = { comparator: 1, compactPointer: 5, deletedFile: 6, newFile: 7 } as const;
/** LevelDB appends a sequence number and a type to each key. */
const KEY_SUFFIX_BYTES = 8;

/** A table file. Its first and last key are {@link bytesId} strings. */
export interface LevelTable {
  readonly number: number;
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
  let [start, size] = [range.start, 0];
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
  #offset = 0;
  #change = EMPTY_BYTES;
  #isAtEnd = false;

  /** Where the next block starts. A partial block is added again once it has grown. */
  get offset(): number {
    return this.#offset;
  }

  /** Adds the next block; the last one may be shorter. Throws a `RangeError` on corruption. */
  add(block: Uint8Array): void {
    const changeBefore = this.#change;
    const zerosAt = this.#isAtEnd ? 0 : this.#read(block);
    // A power cut may leave trailing zeros. LevelDB skips zeros anywhere, along with the rest of
    // their block, so records after them would be lost silently.
    const isEmpty = block.subarray(zerosAt).every((byte) => byte === 0);
    if (!isEmpty) throw new RangeError('records follow zero padding');
    if (block.length === MANIFEST_BLOCK_BYTES) this.#offset += block.length;
    else this.#change = changeBefore;
  }

  /** Reads a block's records, and returns the offset at which zero padding starts. */
  #read(block: Uint8Array): number {
    const view = viewOf(block);
    for (let at = 0; at + HEADER_BYTES <= block.length;) {
      const end = at + HEADER_BYTES + view.getUint16(at + LENGTH_AT, true);
      if (end === at + HEADER_BYTES && block[at + KIND_AT] === 0) {
        this.#isAtEnd = true;
        // The zeros may start inside the checksum, whose first bytes were still written.
        return at + LENGTH_AT;
      }
      // Either a torn write or a corrupt length. In the second case the state lacks its last flush,
      // which the check at open detects (S5).
      if (end > block.length && block.length < MANIFEST_BLOCK_BYTES) break;
      const checked = block.subarray(at + KIND_AT, end);
      if (end > block.length || levelChecksum(checked) !== view.getUint32(at, true)) {
        throw new RangeError('record checksum mismatch');
      }
      this.#addPart(block[at + KIND_AT], checked.subarray(1));
      at = end;
    }
    return block.length;
  }

  #addPart(kind: number | undefined, part: Uint8Array): void {
    const isFirst = kind === KIND.whole || kind === KIND.first;
    this.#change = isFirst ? part : concatBytes(this.#change, part);
    if (kind === KIND.whole || kind === KIND.last) this.#apply(new VarintReader(this.#change));
  }

  #apply(change: VarintReader): void {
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
      change.next();
      if (tag === TAG.compactPointer) skipBytes();
      if (tag === TAG.deletedFile) this.tables.delete(change.next());
      if (tag !== TAG.newFile) continue;
      const number = change.next();
      const size = change.next();
      this.tables.set(number, { number, size, smallest: readKey(), largest: readKey() });
    }
  }
}
