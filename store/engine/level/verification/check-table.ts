/**
 * Verifies one table by the checksums in it, which LevelDB's own reads and merges skip.
 *
 *   at a start                     `recovery/prepare.ts` and `unverified-tables.ts`
 *   in a scrub, before a rewrite   `table-checks.ts`
 *   on arrival                     `transfer/incoming-files.ts`
 */
import { copyBytes, viewOf } from '../../../../base/encoding/bytes';
import {
  blocksIn,
  checkBlock,
  contentOf,
  FOOTER_BYTES,
  readFooter,
  type Block,
} from '../formats/table';

/** The size of one read, unless a block is larger. It holds a table of the default size. */
export const PIECE_BYTES = 1280 * 1024;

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
 * Verifies a table of `size` bytes, calling `pause` after each piece. Throws a
 * `RangeError` that describes the defect.
 */
export async function checkTable(readAt: ReadAt, size: number, pause: Pause): Promise<void> {
  const reads = readsOfCheck(size);
  let read = reads.next();
  while (read.done !== true) {
    const { offset, length, isPiece } = read.value;
    read = reads.next(await readAt(offset, length));
    if (isPiece === true) await pause(length);
  }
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
function* readsOfCheck(size: number): Generator<Read, void, Uint8Array> {
  const footerAt = Math.max(0, size - FOOTER_BYTES);
  const footer = copyBytes(yield { offset: footerAt, length: size - footerAt });
  const { metaindex, index } = readFooter(footer, footerAt);
  const { offset: indexesAt } = metaindex;
  const indexes = copyBytes(yield { offset: indexesAt, length: footerAt - indexesAt });
  const blocks = [index, metaindex].flatMap((block) =>
    blocksIn(contentOf(indexes, indexesAt, block)),
  );
  for (const piece of inPieces(blocks, indexesAt)) {
    const start = piece[0]?.offset ?? 0;
    const bytes = yield { offset: start, length: (piece.at(-1)?.end ?? 0) - start, isPiece: true };
    const view = viewOf(bytes);
    for (const block of piece) checkBlock(bytes, view, start, block);
  }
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
