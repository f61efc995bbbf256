/** The uid of a new object (K42). */
import type { Random } from '../../base/ports/random';

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** A random uid: RFC 9562 version 4. */
export function newUid(random: Random): string {
  const first = hex(random.below(2 ** 32), '');
  const versioned = hex((random.below(2 ** 32) & ~0xf000) | 0x4000, '-');
  const variant = hex((random.below(2 ** 32) >>> 2) | 0x8000_0000, '-');
  return `${first}-${versioned}-${variant}${hex(random.below(2 ** 32), '')}`;
}

/** The eight digits of a word, with `middle` between their halves. */
function hex(word: number, middle: string): string {
  const high = `${HEX[word >>> 24] ?? ''}${HEX[(word >>> 16) & 0xff] ?? ''}`;
  return `${high}${middle}${HEX[(word >>> 8) & 0xff] ?? ''}${HEX[word & 0xff] ?? ''}`;
}
