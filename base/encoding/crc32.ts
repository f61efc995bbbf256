/** CRC-32 (IEEE, as in zlib) for all stored and sent data, by the fastest function for a size. */
import { crc32 as zlibCrc32 } from 'node:zlib';

/** The checksum of `bytes`, continued from `start` (that of what came before, 0 at first). */
export type Crc32 = (bytes: Uint8Array, start?: number) => number;

const TABLE = Uint32Array.from({ length: 256 }, (_, index) => {
  let value = index;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0xedb8_8320 : value >>> 1;
  return value;
});

/** The pure form, one table look-up a byte. */
export const pureCrc32: Crc32 = (bytes, start = 0) => {
  let crc = ~start;
  for (let i = 0; i < bytes.length; i++) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number);
  }
  return ~crc >>> 0;
};

/** Below this, as for most keys, the call of zlib costs more than the computation. */
const NATIVE_BYTES_MIN = 64;
/** From this size on, an addon that uses the processor's instructions is up to 4 times faster. */
const LARGE_BYTES = 128;

let large: Crc32 = zlibCrc32;

/** The checksum, which is the same whichever function computes it. */
export const crc32: Crc32 = (bytes, start = 0) => {
  if (bytes.length < NATIVE_BYTES_MIN) return pureCrc32(bytes, start);
  return bytes.length < LARGE_BYTES ? zlibCrc32(bytes, start) : large(bytes, start);
};

/** Sets the function for large inputs, in a process that has loaded an addon anyway. */
export function useLargeCrc32(addon: Crc32): void {
  large = addon;
}
