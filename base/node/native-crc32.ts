/** Installs zlib's CRC-32 in `crc32.ts`, if this Node has it (20.15, 22.2 and later). */
import * as zlib from 'node:zlib';
import { pureCrc32, useNativeCrc32, type Crc32 } from '../encoding/crc32';

/** Below this, as for most keys, the native call costs more than the computation. */
const NATIVE_BYTES_MIN = 64;

/** Uses zlib's CRC-32 from now on; false if there is none and the slower form stays. */
export function installNativeCrc32(): boolean {
  const native = (zlib as { readonly crc32?: Crc32 }).crc32;
  if (native === undefined) return false;
  useNativeCrc32((bytes, start = 0) =>
    bytes.length < NATIVE_BYTES_MIN ? pureCrc32(bytes, start) : native(bytes, start),
  );
  return true;
}
