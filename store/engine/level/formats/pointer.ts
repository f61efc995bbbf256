/** The file that names the directory in use of an engine set: `<generation> <crc32 in hex>\n`. */
import { bytesId, utf8 } from '../../../../base/encoding/bytes';
import { crc32 } from '../../../../base/encoding/crc32';
import { corrupt } from '../../../errors';

/** The name of the pointer file. */
export const POINTER_FILE = 'CURRENT-STATE';

/** The generation of a new state. */
export const FIRST_GENERATION = 1;

/** The content of a pointer to `generation`. */
export function encodePointer(generation: number): Uint8Array {
  const crc = crc32(utf8(String(generation)))
    .toString(16)
    .padStart(8, '0');
  return utf8(`${generation} ${crc}\n`);
}

/** The generation that a pointer names. Throws `STORE_CORRUPT`. */
export function decodePointer(location: string, bytes: Uint8Array): number {
  // Corrupt bytes may not be valid UTF-8.
  const text = bytesId(bytes);
  const generation = Number(text.split(' ')[0]);
  const isWhole = Number.isSafeInteger(generation) && generation >= FIRST_GENERATION;
  if (!isWhole || text !== bytesId(encodePointer(generation))) {
    throw corrupt(location, `checksum mismatch in pointer file ${POINTER_FILE}`);
  }
  return generation;
}
