/** LevelDB's checksum of a block or a record. */
import { crc32c } from '@node-rs/crc32';

export { crc32c };

/** LevelDB's masked CRC-32C. The mask keeps it reliable for data that contains checksums. */
export function levelChecksum(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}
