/**
 * Decompresses Snappy, which LevelDB uses for blocks that it makes smaller:
 *
 *   varint length of the result, then literals and copies of earlier output
 *   xxxxxx00  literal of x + 1 bytes; for x from 60 on the next x - 59 bytes hold the length - 1
 *   yyyxxx01  copy of x + 4 bytes from `y ‖ next byte` back
 *   xxxxxx10  copy of x + 1 bytes from u16 back; xxxxxx11 the same from u32 back
 */
import { VarintReader } from '../../base/encoding/varint';

const LONG_LITERAL = 60;

/** Decompresses a block. The input is trusted, so verify its checksum first. */
export function uncompressSnappy(compressed: Uint8Array): Uint8Array {
  const reader = new VarintReader(compressed);
  const result = new Uint8Array(reader.next());
  let from = reader.offset;
  let at = 0;
  const little = (bytes: number): number => {
    let value = 0;
    for (let i = 0; i < bytes; i++) value |= (compressed[from++] as number) << (8 * i);
    return value >>> 0;
  };
  while (from < compressed.length) {
    const tag = little(1);
    const kind = tag & 3;
    if (kind === 0) {
      const size = tag >>> 2;
      const length = 1 + (size < LONG_LITERAL ? size : little(size - LONG_LITERAL + 1));
      // The literals of an index are a few bytes each, and cheaper to copy than to make a view of.
      for (const end = at + length; at < end; at++) result[at] = compressed[from++] as number;
      continue;
    }
    const length = kind === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1;
    const back = kind === 1 ? (tag >>> 5) * 256 + little(1) : little(kind === 2 ? 2 : 4);
    // Byte by byte, because a copy may overlap its own output.
    for (const end = at + length; at < end; at++) result[at] = result[at - back] as number;
  }
  return result;
}
