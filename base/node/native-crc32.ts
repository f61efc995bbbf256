/** Installs zlib's CRC-32 in `crc32.ts`, if this Node has it (20.15, 22.2 and later). */
import * as zlib from 'node:zlib';
import { pureCrc32, useNativeCrc32, type Crc32 } from '../encoding/crc32';
import { requireNative } from './package-info';

/** Below this, as for most keys, the native call costs more than the computation. */
const NATIVE_BYTES_MIN = 64;
/** From this size on, an addon that uses the processor's instructions is 2 to 4 times faster. */
const ADDON_BYTES_MIN = 2048;

let addon: Crc32 | undefined;

/** Uses zlib's CRC-32 from now on; false if there is none and the slower form stays. */
export function installNativeCrc32(): boolean {
  const native = (zlib as { readonly crc32?: Crc32 }).crc32;
  if (native === undefined) return false;
  // Loaded here, so that a checksum never reads a file.
  const large = (addon ??= loadAddon() ?? native);
  useNativeCrc32((bytes, start = 0) => {
    if (bytes.length < NATIVE_BYTES_MIN) return pureCrc32(bytes, start);
    return (bytes.length < ADDON_BYTES_MIN ? native : large)(bytes, start);
  });
  return true;
}

/** `startRaftNode` needs no addon, so it must work where none can be loaded. */
function loadAddon(): Crc32 | undefined {
  try {
    return (requireNative('@node-rs/crc32') as typeof import('@node-rs/crc32')).crc32;
  } catch {
    return undefined;
  }
}
