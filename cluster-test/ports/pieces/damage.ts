/** Breaks valid pieces. */
import type { Random } from '../../../base/ports/random';

/** Whether an event of this probability happens. */
export function chance(random: Random, probability: number): boolean {
  return random.unit() < probability;
}

/** The results of between one and `countMax` calls. */
export function several<T>(random: Random, countMax: number, draw: () => T): T[] {
  return Array.from({ length: 1 + random.below(countMax) }, draw);
}

/** Up to `bytesMax` random bytes. */
export function noise(random: Random, bytesMax: number): Buffer {
  return Buffer.from(random.bytes(random.below(bytesMax + 1)));
}

/** A copy with one flaw. Half of the flaws are at the start, where types and lengths are. */
export function damaged(random: Random, piece: Buffer): Buffer {
  if (piece.length === 0) return noise(random, 16);
  const at = random.below(chance(random, 0.5) ? Math.min(piece.length, 12) : piece.length);
  const before = piece.subarray(0, at);
  const withByte = (byte: number): Buffer =>
    Buffer.concat([before, Buffer.of(byte), piece.subarray(at + 1)]);
  return random.pick([
    () => before,
    () => withByte(piece.readUInt8(at) ^ (1 << random.below(8))),
    () => withByte(random.pick([0, 0x0a, 0x0d, 0x20, 0x7f, 0x80, 0xff])),
    () => Buffer.concat([before, noise(random, 16), piece.subarray(at)]),
    () => Buffer.concat([before, piece.subarray(at + 1 + random.below(8))]),
    () => Buffer.concat([piece, piece]),
  ])();
}
