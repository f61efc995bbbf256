/**
 * The format of LevelDB's table files (`*.ldb`). From the first byte to the last a table is
 *
 *   data blocks · filter block · metaindex block · index block · footer
 *
 *   block    content, u8 compression (0 none, 1 Snappy), u32 checksum of both
 *   index    by key, in order, the handle of each data block; metaindex: that of the filter
 *   handle   varint offset, varint length of the content
 *   footer   handle of the metaindex, handle of the index, zeros up to byte 40, magic number
 *
 * So each byte is covered: by the checksum of its block, or by having only one valid value.
 */
import { viewOf } from '../../../../base/encoding/bytes';
import { VarintReader } from '../../../../base/encoding/varint';
import { levelChecksum } from './checksum';

// eslint-disable-next-line @typescript-eslint/no-require-imports -- the package has no types
const snappy = require('snappyjs') as { uncompress(bytes: Uint8Array, max: number): Uint8Array };

/** A block's compression and checksum. */
export const TRAILER_BYTES = 5;
/** A table's last bytes. */
export const FOOTER_BYTES = 48;
/** Snappy's longest copy, of 64 bytes, takes 3. A damaged length must not be allocated. */
const EXPANSION_MAX = 22;
const MAGIC_AT = 40;
const MAGIC = 0xdb47_7524_8b80_fb57n;

/** Where a block lies, its trailer included. */
export interface Block {
  readonly offset: number;
  readonly end: number;
}

/** Reads the footer, which begins at byte `at`. Throws a `RangeError`. */
export function readFooter(bytes: Uint8Array, at: number): { metaindex: Block; index: Block } {
  const handles = new VarintReader(bytes);
  const metaindex = readHandle(handles);
  const index = readHandle(handles);
  const isWhole =
    bytes.length === FOOTER_BYTES &&
    viewOf(bytes).getBigUint64(MAGIC_AT, true) === MAGIC &&
    bytes.subarray(handles.offset, MAGIC_AT).every((byte) => byte === 0) &&
    metaindex.end === index.offset &&
    index.end === at;
  if (!isWhole) throw new RangeError('invalid footer');
  return { metaindex, index };
}

/** Reads an entry's value in an index block. */
export function readHandle(reader: VarintReader): Block {
  const offset = reader.next();
  return { offset, end: offset + reader.next() + TRAILER_BYTES };
}

/** Compares a block with its checksum. `bytes` and `view` show the file from `start` on. */
export function checkBlock(bytes: Uint8Array, view: DataView, start: number, block: Block): void {
  const checksumAt = block.end - start - 4;
  const isWhole =
    block.end - start <= bytes.length &&
    levelChecksum(bytes.subarray(block.offset - start, checksumAt)) ===
      view.getUint32(checksumAt, true);
  if (!isWhole) throw new RangeError(`checksum mismatch in the block at byte ${block.offset}`);
}

/** The verified content of a block. `bytes` show the file from `start` on. */
export function contentOf(bytes: Uint8Array, start: number, block: Block): Uint8Array {
  checkBlock(bytes, viewOf(bytes), start, block);
  return unpackBlock(bytes.subarray(block.offset - start, block.end - start));
}

/** The content of a block with its trailer, whatever the checksum says. */
export function unpackBlock(stored: Uint8Array): Uint8Array {
  const content = stored.subarray(0, -TRAILER_BYTES);
  if (stored[content.length] === 0) return content;
  return snappy.uncompress(content, EXPANSION_MAX * content.length);
}

/** The verified content of the index block of a whole file. Throws a `RangeError`. */
export function indexOfTable(bytes: Uint8Array): Uint8Array {
  const footerAt = Math.max(0, bytes.length - FOOTER_BYTES);
  return contentOf(bytes, 0, readFooter(bytes.subarray(footerAt), footerAt).index);
}

/**
 * The handles in an index block. Each entry has three varint lengths (shared key prefix, key
 * suffix, value), the suffix and the value. The block ends with u32 restart offsets and their
 * count.
 */
export function blocksIn(index: Uint8Array): Block[] {
  const positions = viewOf(index).getUint32(index.length - 4, true);
  const end = index.length - 4 * (positions + 1);
  const blocks: Block[] = [];
  const reader = new VarintReader(index);
  while (reader.offset < end) {
    reader.next();
    const keyBytes = reader.next();
    reader.next();
    reader.offset += keyBytes;
    blocks.push(readHandle(reader));
  }
  return blocks;
}
