/**
 * Checks LevelDB's table files (`*.ldb`) by the checksums in them, which its own reads skip: with a
 * single flipped bit there the newest record of a key can vanish, and an older one show in its
 * place. From the first byte to the last a table is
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
import { viewOf } from '../../base/encoding/bytes';
import { VarintReader } from '../../base/encoding/varint';
import { levelChecksum } from './level-checksum';
import { uncompressSnappy } from './snappy';

const TRAILER_BYTES = 5;
const FOOTER_BYTES = 48;
const MAGIC_AT = 40;
const MAGIC = 0xdb47_7524_8b80_fb57n;
/** The size of one read, unless a block is larger. */
const PIECE_BYTES = 256 * 1024;

/** Where a block lies, its trailer included. */
interface Block {
  readonly offset: number;
  readonly end: number;
}

/** Reads a part of a file; less only at its end. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/**
 * Verifies a table of `size` bytes, calling `pause` after each piece. Throws a `RangeError` that
 * describes the defect.
 */
export async function checkTable(
  readAt: ReadAt,
  size: number,
  pause: (bytes: number) => Promise<void>,
): Promise<void> {
  const read = ({ offset, end }: Block): Promise<Uint8Array> => readAt(offset, end - offset);
  const footerAt = Math.max(0, size - FOOTER_BYTES);
  const { metaindex, index } = readFooter(await read({ offset: footerAt, end: size }), footerAt);
  const dataBlocks = blocksIn(contentOf(await read(index), index));
  const filters = blocksIn(contentOf(await read(metaindex), metaindex));
  for (const blocks of inPieces([...dataBlocks, ...filters], metaindex.offset)) {
    const start = blocks[0]?.offset ?? 0;
    const bytes = await read({ offset: start, end: blocks.at(-1)?.end ?? 0 });
    for (const block of blocks) {
      checkBlock(bytes.subarray(block.offset - start, block.end - start), block);
    }
    await pause(bytes.length);
  }
}

function readFooter(bytes: Uint8Array, at: number): { metaindex: Block; index: Block } {
  const handles = new VarintReader(bytes);
  const [metaindex, index] = [readHandle(handles), readHandle(handles)];
  const isWhole =
    bytes.length === FOOTER_BYTES &&
    viewOf(bytes).getBigUint64(MAGIC_AT, true) === MAGIC &&
    bytes.subarray(handles.offset, MAGIC_AT).every((byte) => byte === 0) &&
    metaindex.end === index.offset &&
    index.end === at;
  if (!isWhole) throw new RangeError('invalid footer');
  return { metaindex, index };
}

function readHandle(reader: VarintReader): Block {
  const offset = reader.next();
  return { offset, end: offset + reader.next() + TRAILER_BYTES };
}

/** `stored` is the whole block, with its trailer. */
function checkBlock(stored: Uint8Array, { offset, end }: Block): void {
  const checksumAt = end - offset - 4;
  const isWhole =
    stored.length === end - offset &&
    levelChecksum(stored.subarray(0, checksumAt)) === viewOf(stored).getUint32(checksumAt, true);
  if (!isWhole) throw new RangeError(`checksum mismatch in the block at byte ${offset}`);
}

function contentOf(stored: Uint8Array, block: Block): Uint8Array {
  checkBlock(stored, block);
  const content = stored.subarray(0, -TRAILER_BYTES);
  return stored.at(-TRAILER_BYTES) === 0 ? content : uncompressSnappy(content);
}

/**
 * The handles in an index block. Each entry has three varint lengths (shared key prefix, key
 * suffix, value), the suffix and the value. The block ends with u32 restart offsets and their
 * count.
 */
function blocksIn(index: Uint8Array): Block[] {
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

/** Groups of blocks to read at once. They must lie without a gap from the first byte to `end`. */
function inPieces(blocks: readonly Block[], end: number): Block[][] {
  const pieces: Block[][] = [];
  let at = 0;
  let pieceEnd = 0;
  for (const block of blocks) {
    if (block.offset !== at) break;
    if (block.end > pieceEnd) {
      pieces.push([]);
      pieceEnd = at + PIECE_BYTES;
    }
    pieces.at(-1)?.push(block);
    at = block.end;
  }
  if (at !== end) throw new RangeError(`no block begins at byte ${at}`);
  return pieces;
}
