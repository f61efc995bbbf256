/** JSON that a person can read, with a checksum of its bytes as its last field. */
import { bytesId, fromUtf8, utf8 } from './bytes';
import { crc32 } from './crc32';

/** Either of the two fields marks a sealed text, so no flipped bit makes it pass for plain JSON. */
const MARKS = /^\{\n {2}"sealed": 1,|\n {2}"checksum": "/;
const OPENING = '\n  "checksum": "';
const ENDING_LENGTH = `${OPENING}12345678"\n}\n`.length;

export function seal(fields: object): Uint8Array {
  const json = JSON.stringify({ sealed: 1, ...fields }, undefined, 2);
  const body = `${json.slice(0, -'\n}'.length)},`;
  return utf8(body + endingOf(utf8(body)));
}

/** The fields. `plain` if the text has no mark of a seal, and may be damaged in any way. */
export function unseal(bytes: Uint8Array): object | 'plain' | 'damaged' {
  const raw = bytesId(bytes);
  if (!MARKS.test(raw)) return 'plain';
  if (!raw.endsWith(endingOf(bytes.subarray(0, -ENDING_LENGTH)))) return 'damaged';
  const fields = JSON.parse(fromUtf8(bytes)) as Record<string, unknown>;
  delete fields['sealed'];
  delete fields['checksum'];
  return fields;
}

/** Undefined unless the bytes are a JSON object or array. */
export function parsePlain(bytes: Uint8Array | undefined): object | undefined {
  try {
    const value: unknown = bytes && JSON.parse(fromUtf8(bytes));
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    // Each caller decides what an unreadable file means.
    return undefined;
  }
}

function endingOf(body: Uint8Array): string {
  return `${OPENING}${crc32(body).toString(16).padStart(8, '0')}"\n}\n`;
}
