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
 *
 * Tables never change. One that has passed needs only a checksum of the whole file from then on,
 * which takes no work per block.
 */
import { copyBytes, viewOf } from '../../../../base/encoding/bytes';
import { VarintReader } from '../../../../base/encoding/varint';
import { crc32c, levelChecksum } from './checksum';

// eslint-disable-next-line @typescript-eslint/no-require-imports -- the package has no types
const snappy = require('snappyjs') as { uncompress(bytes: Uint8Array, max: number): Uint8Array };

/** A block's compression and checksum. */
export const TRAILER_BYTES = 5;
const FOOTER_BYTES = 48;
/** Snappy's longest copy, of 64 bytes, takes 3. A damaged length must not be allocated. */
const EXPANSION_MAX = 22;
const MAGIC_AT = 40;
const MAGIC = 0xdb47_7524_8b80_fb57n;
/** The size of one read, unless a block is larger. It holds a table of the default size. */
export const PIECE_BYTES = 1280 * 1024;

/** Where a block lies, its trailer included. */
export interface Block {
  readonly offset: number;
  readonly end: number;
}

/** Reads a part of a file; less only at its end. The next call may overwrite the result. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

interface Read {
  readonly offset: number;
  readonly length: number;
  /** Set for data blocks, as opposed to the footer or the indexes. */
  readonly isPiece?: boolean;
}

type Pause = (bytes: number) => Promise<void>;

/**
 * Verifies a table of `size` bytes, calling `pause` after each piece. Returns the checksum of the
 * file, or throws a `RangeError` that describes the defect.
 */
export async function checkTable(readAt: ReadAt, size: number, pause: Pause): Promise<number> {
  const reads = readsOfCheck(size);
  let read = reads.next();
  while (read.done !== true) {
    const { offset, length, isPiece } = read.value;
    read = reads.next(await readAt(offset, length));
    if (isPiece === true) await pause(length);
  }
  return read.value;
}

/** Like {@link checkTable}, without a pause. */
export function checkTableSync(
  readAt: (offset: number, length: number) => Uint8Array,
  size: number,
): void {
  const reads = readsOfCheck(size);
  let read = reads.next();
  while (read.done !== true) read = reads.next(readAt(read.value.offset, read.value.length));
}

/** The check itself. It yields each read that it needs, and is resumed with the bytes. */
function* readsOfCheck(size: number): Generator<Read, number, Uint8Array> {
  const footerAt = Math.max(0, size - FOOTER_BYTES);
  const footer = copyBytes(yield { offset: footerAt, length: size - footerAt });
  const { metaindex, index } = readFooter(footer, footerAt);
  const { offset: indexesAt } = metaindex;
  const indexes = copyBytes(yield { offset: indexesAt, length: footerAt - indexesAt });
  const blocks = [index, metaindex].flatMap((block) =>
    blocksIn(contentOf(indexes, indexesAt, block)),
  );
  let checksum = 0;
  for (const piece of inPieces(blocks, indexesAt)) {
    const start = piece[0]?.offset ?? 0;
    const bytes = yield { offset: start, length: (piece.at(-1)?.end ?? 0) - start, isPiece: true };
    const view = viewOf(bytes);
    for (const block of piece) checkBlock(bytes, view, start, block);
    checksum = crc32c(bytes, checksum);
  }
  return crc32c(footer, crc32c(indexes, checksum));
}

/** What {@link checkTable} returns, without looking at the blocks. */
export async function checksumOfFile(readAt: ReadAt, size: number, pause: Pause): Promise<number> {
  let checksum = 0;
  for (let start = 0; start < size; start += PIECE_BYTES) {
    const bytes = await readAt(start, Math.min(PIECE_BYTES, size - start));
    checksum = crc32c(bytes, checksum);
    await pause(bytes.length);
  }
  return checksum;
}

function readFooter(bytes: Uint8Array, at: number): { metaindex: Block; index: Block } {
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

/** `bytes` and `view` show the file from `start` on. */
function checkBlock(bytes: Uint8Array, view: DataView, start: number, block: Block): void {
  const checksumAt = block.end - start - 4;
  const isWhole =
    block.end - start <= bytes.length &&
    levelChecksum(bytes.subarray(block.offset - start, checksumAt)) ===
      view.getUint32(checksumAt, true);
  if (!isWhole) throw new RangeError(`checksum mismatch in the block at byte ${block.offset}`);
}

function contentOf(bytes: Uint8Array, start: number, block: Block): Uint8Array {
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
