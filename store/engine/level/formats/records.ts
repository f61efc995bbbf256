/**
 * Reads the record format that LevelDB's logs and manifests share.
 *
 *   file       blocks of 32 KiB; a record continues in the next block where it does not fit
 *   fragment   u32 checksum of what follows the length, u16 length, u8 kind (1 whole, 2 first,
 *              3 middle, 4 last), part of a record; none begins in a block's last 6 bytes
 *
 * LevelDB's own reader skips zeros and invalid fragments and continues. This one stops there.
 */
import { viewOf } from '../../../../base/encoding/bytes';
import { levelChecksum } from './checksum';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const LENGTH_AT = 4;
const KIND_AT = 6;
const KIND = { whole: 1, first: 2, middle: 3, last: 4 } as const;

/** How much of a file to read at a time. It always holds a whole fragment. */
export const RECORDS_READ_BYTES = 2 * BLOCK_BYTES;

/** A complete record with valid checksums. */
export interface LevelRecord {
  readonly bytes: Uint8Array;
  /** The file offset after it. */
  readonly end: number;
}

/** A position in one file, which may still grow. */
export class LevelRecordReader {
  #offset = 0;
  #parts: Uint8Array[] = [];
  #isInvalid = false;

  /** Where the bytes of the next {@link read} must start. */
  get offset(): number {
    return this.#offset;
  }

  /** Whether the fragment at {@link offset} is damaged, as opposed to cut short or absent. */
  get isInvalid(): boolean {
    return this.#isInvalid;
  }

  /** Returns the records that end in `bytes`, up to the first invalid or incomplete fragment. */
  read(bytes: Uint8Array): LevelRecord[] {
    const start = this.#offset;
    const view = viewOf(bytes);
    const records: LevelRecord[] = [];
    for (;;) {
      const room = BLOCK_BYTES - (this.#offset % BLOCK_BYTES);
      const at = this.#offset - start + (room < HEADER_BYTES ? room : 0);
      if (at + HEADER_BYTES > bytes.length) return records;
      const length = HEADER_BYTES + view.getUint16(at + LENGTH_AT, true);
      this.#isInvalid = ((start + at) % BLOCK_BYTES) + length > BLOCK_BYTES;
      if (this.#isInvalid || at + length > bytes.length) return records;
      const checked = bytes.subarray(at + KIND_AT, at + length);
      this.#isInvalid = levelChecksum(checked) !== view.getUint32(at, true);
      if (this.#isInvalid) return records;
      this.#offset = start + at + length;
      const kind = checked[0];
      const part = checked.subarray(1);
      if (kind === KIND.whole || kind === KIND.first) this.#parts = [];
      this.#parts.push(part);
      if (kind !== KIND.whole && kind !== KIND.last) continue;
      const record = kind === KIND.whole ? part : Buffer.concat(this.#parts);
      records.push({ bytes: record, end: this.#offset });
    }
  }
}

/** A whole file that holds one record. */
export function fileOfRecord(record: Uint8Array): Uint8Array {
  const partBytes = BLOCK_BYTES - HEADER_BYTES;
  const count = Math.max(1, Math.ceil(record.length / partBytes));
  const file = new Uint8Array(record.length + count * HEADER_BYTES);
  for (let index = 0; index < count; index++) {
    const fragment = file.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
    const part = record.subarray(index * partBytes, (index + 1) * partBytes);
    const isLast = index === count - 1;
    if (index === 0) fragment[KIND_AT] = isLast ? KIND.whole : KIND.first;
    else fragment[KIND_AT] = isLast ? KIND.last : KIND.middle;
    fragment.set(part, HEADER_BYTES);
    viewOf(fragment).setUint16(LENGTH_AT, part.length, true);
    viewOf(fragment).setUint32(0, levelChecksum(fragment.subarray(KIND_AT)), true);
  }
  return file;
}
