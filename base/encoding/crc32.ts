/** CRC-32 (IEEE, as in zlib) for all stored and sent data, by the fastest function for a size. */
import { crc32 as zlibCrc32 } from 'node:zlib';

/** The checksum of `bytes`, continued from `start` (that of what came before, 0 at first). */
export type Crc32 = (bytes: Uint8Array, start?: number) => number;

/** Eight tables of 256 words. The one at `256 * n` is for a byte that `n` others follow. */
const TABLES = new Int32Array(8 * 256);
for (let index = 0; index < TABLES.length; index++) {
  let value = index < 256 ? index : (TABLES[index - 256] as number);
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0xedb8_8320 : value >>> 1;
  TABLES[index] = value;
}

/** Below this, as for keys and small records, a call of native code costs more than it saves. */
const NATIVE_BYTES_MIN = 192;

let large: Crc32 = zlibCrc32;

/** The checksum, which is the same whichever function computes it. */
export const crc32: Crc32 = (bytes, start = 0) =>
  bytes.length < NATIVE_BYTES_MIN ? pure(bytes, 0, bytes.length, start) : large(bytes, start);

/** The checksum of a part of `bytes`. A short one needs no view. */
export function crc32Between(bytes: Uint8Array, from: number, to: number, start: number): number {
  if (to - from < NATIVE_BYTES_MIN) return pure(bytes, from, to, start);
  return large(to - from === bytes.length ? bytes : bytes.subarray(from, to), start);
}

/** The form without native code. */
export const pureCrc32: Crc32 = (bytes, start = 0) => pure(bytes, 0, bytes.length, start);

function pure(bytes: Uint8Array, from: number, to: number, start: number): number {
  const tables = TABLES;
  let crc = ~start;
  let at = from;
  for (; at + 8 <= to; at += 8) {
    crc =
      (tables[1792 + ((crc ^ (bytes[at] as number)) & 0xff)] as number) ^
      (tables[1536 + (((crc >>> 8) ^ (bytes[at + 1] as number)) & 0xff)] as number) ^
      (tables[1280 + (((crc >>> 16) ^ (bytes[at + 2] as number)) & 0xff)] as number) ^
      (tables[1024 + ((crc >>> 24) ^ (bytes[at + 3] as number))] as number) ^
      (tables[768 + (bytes[at + 4] as number)] as number) ^
      (tables[512 + (bytes[at + 5] as number)] as number) ^
      (tables[256 + (bytes[at + 6] as number)] as number) ^
      (tables[bytes[at + 7] as number] as number);
  }
  for (; at < to; at++)
    crc = (crc >>> 8) ^ (tables[(crc ^ (bytes[at] as number)) & 0xff] as number);
  return ~crc >>> 0;
}

/** Sets the function for large inputs, in a process that has loaded an addon anyway. */
export function useLargeCrc32(addon: Crc32): void {
  large = addon;
}
