/** LevelDB's checksum of a block or a record, and the only importer of `@node-rs/crc32`. */
import { crc32, crc32c } from '@node-rs/crc32';
import { useLargeCrc32 } from '../../../../base/encoding/crc32';

export { crc32c };

const MASK_DELTA = 0xa282_ead8;

/** LevelDB's masked CRC-32C. The mask keeps it reliable for data that contains checksums. */
export function levelChecksum(bytes: Uint8Array): number {
  return masked(crc32c(bytes));
}

/** The stored form of a CRC-32C. */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/** The inverse of {@link masked}. */
export function unmasked(checksum: number): number {
  const rotated = checksum - MASK_DELTA;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}

/** Lets the addon compute keelson's own large checksums too. A store in memory loads no addon. */
export function shareChecksumAddon(): void {
  useLargeCrc32(crc32);
}
