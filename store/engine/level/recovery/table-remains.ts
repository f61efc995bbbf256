/**
 * Reads what is left of a table file (`formats/table.ts` has the format), block by block:
 *
 *   a block with one flipped bit      is repaired: its checksum tells which bit it is
 *   a block with more damage          is lost, and the index tells which keys it may have had
 *   no index, as in a truncated file  blocks are found by their checksums, up to the first bad one
 */
import { concatBytes, copyBytes, keyAfter, viewOf } from '../../../../base/encoding/bytes';
import { VarintReader } from '../../../../base/encoding/varint';
import type { EngineEntry, EngineRange } from '../../engine';
import { crc32c, masked, unmasked } from '../formats/checksum';
import { FOOTER_BYTES, indexOfTable, readHandle, TRAILER_BYTES } from '../formats/table';
import { unpackBlock, type Block } from '../formats/table';

/** A put, or without `value` a deletion. Of two changes to a key, the higher `sequence` counts. */
export interface LevelChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly sequence: number;
}

/** A block, or the unreadable rest of a table. */
export interface TablePart {
  /** Undefined if they are lost. In key order, and for each key the newest first. */
  readonly changes: readonly LevelChange[] | undefined;
  /** Covers all keys of the part. */
  readonly range: EngineRange;
  /** Set for a block that fails its checksum: what LevelDB, which skips that check, reads there. */
  readonly misread?: () => readonly LevelChange[];
}

/** A key ends with its type, 1 for a put, and seven bytes of sequence number. */
const KEY_SUFFIX_BYTES = 8;
const CHECKSUM_BYTES = 4;
const CRC32C_POLYNOMIAL = 0x82f6_3b78;

const stepCrc = (crc: number): number => (crc >>> 1) ^ (CRC32C_POLYNOMIAL & -(crc & 1));

/** Yields the parts of a table whose keys lie within `bounds`, in key order. */
export function* readTable(bytes: Uint8Array, bounds: EngineRange): Generator<TablePart> {
  const index = attempt(() => entriesOf(indexOfTable(bytes)));
  const blocks = index?.map(({ key, value }) => ({
    ...readHandle(new VarintReader(value)),
    limit: keyAfter(key.subarray(0, -KEY_SUFFIX_BYTES)),
  }));
  let { start } = bounds;
  for (const { offset, end, limit } of blocks ?? findBlocks(bytes)) {
    const stored = bytes.subarray(offset, end);
    const intact = repaired(stored);
    const changes = intact && attempt(() => changesOf(intact));
    // Without an index, this is the filter block, which follows the data.
    if (changes === undefined && blocks === undefined) break;
    const range = { start, end: isBelow(limit, bounds.end) ? limit : bounds.end };
    const misread = (): LevelChange[] => attempt(() => changesOf(stored)) ?? [];
    yield { changes, range, ...(intact !== stored && { misread }) };
    const last = changes?.at(-1);
    if (last !== undefined) start = keyAfter(last.key);
  }
  if (blocks === undefined && isBelow(start, bounds.end)) {
    yield { changes: undefined, range: { start, end: bounds.end } };
  }
}

/** Whether a table's footer and index are intact. */
export function hasIndex(bytes: Uint8Array): boolean {
  return attempt(() => indexOfTable(bytes)) !== undefined;
}

/** Whether all blocks of a table are intact, whatever its footer says. */
export function hasAllBlocks(bytes: Uint8Array): boolean {
  return [...findBlocks(bytes)].at(-1)?.end === bytes.length - FOOTER_BYTES;
}

/** The leading blocks of a file. Each ends where the checksum of the bytes so far follows them. */
function* findBlocks(bytes: Uint8Array): Generator<Block & { readonly limit?: undefined }> {
  const view = viewOf(bytes);
  let offset = 0;
  let crc = -1;
  for (let at = 0; at + TRAILER_BYTES <= bytes.length; at++) {
    crc ^= bytes[at] as number;
    for (let bit = 0; bit < 8; bit++) crc = stepCrc(crc);
    if ((bytes[at] as number) > 1 || masked(~crc) !== view.getUint32(at + 1, true)) continue;
    at += CHECKSUM_BYTES;
    yield { offset, end: at + 1 };
    [offset, crc] = [at + 1, -1];
  }
}

/**
 * The block itself if it is intact, or a copy without its one flipped bit. Other damage passes for
 * that with a chance of its bits in 2^32, and the checksums of the records then reveal it.
 */
function repaired(stored: Uint8Array): Uint8Array | undefined {
  const length = stored.length - CHECKSUM_BYTES;
  const checksum = viewOf(stored).getUint32(length, true);
  const crc = crc32c(stored.subarray(0, length));
  const difference = masked(crc) ^ checksum;
  if (difference === 0) return stored;
  const copy = copyBytes(stored);
  if (difference === (difference & -difference)) return copy;
  // A CRC is linear, so a flipped bit changes it by a value that depends only on its position.
  const syndrome = crc ^ unmasked(checksum);
  for (let bit = 8 * length - 1, change = stepCrc(1); bit >= 0; bit--, change = stepCrc(change)) {
    if (change !== syndrome) continue;
    copy[bit >> 3] = (copy[bit >> 3] as number) ^ (1 << (bit & 7));
    return copy;
  }
  return undefined;
}

function changesOf(stored: Uint8Array): LevelChange[] {
  return entriesOf(unpackBlock(stored)).map(({ key, value }) => {
    const suffixAt = key.length - KEY_SUFFIX_BYTES;
    const sequence = Number(viewOf(key).getBigUint64(suffixAt, true) >> 8n);
    return { key: key.subarray(0, suffixAt), value: key[suffixAt] ? value : undefined, sequence };
  });
}

/** Each key is stored as the length that it shares with the one before, and its other bytes. */
function entriesOf(content: Uint8Array): EngineEntry[] {
  const restarts = viewOf(content).getUint32(content.length - 4, true);
  const end = content.length - 4 * (restarts + 1);
  const reader = new VarintReader(content);
  const entries: EngineEntry[] = [];
  for (let key = content.subarray(0, 0); reader.offset < end;) {
    const shared = reader.next();
    const keyBytes = reader.next();
    const valueBytes = reader.next();
    const valueAt = reader.offset + keyBytes;
    key = concatBytes(key.subarray(0, shared), content.subarray(reader.offset, valueAt));
    reader.offset = valueAt + valueBytes;
    entries.push({ key, value: content.subarray(valueAt, reader.offset) });
  }
  if (reader.offset !== end) throw new RangeError('invalid block');
  return entries;
}

/** Damaged bytes fail in any way. Snappy throws plain errors. */
function attempt<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

/** An undefined key is above all others. */
function isBelow(key: Uint8Array | undefined, end: Uint8Array | undefined): boolean {
  return key !== undefined && (end === undefined || Buffer.compare(key, end) < 0);
}
