/** LevelDB's checksum of a block or a record, and the only importer of `@node-rs/crc32`. */
import { crc32, crc32c } from '@node-rs/crc32';
import { useLargeCrc32 } from '../../base/encoding/crc32';

export { crc32c };

/** LevelDB's masked CRC-32C. The mask keeps it reliable for data that contains checksums. */
export function levelChecksum(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}

/** Lets the addon compute keelson's own large checksums too. A store in memory loads no addon. */
export function shareChecksumAddon(): void {
  useLargeCrc32(crc32);
}
