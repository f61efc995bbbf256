/** Finds the parts of JSON without parsing it. It must be valid. */

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
const COMMA = 0x2c;
/** Masking out bit 5 turns `{` and `}` into `[` and `]`, so one comparison finds both. */
const CASE_MASK = ~0x20;
const OPENING = 0x5b;
const CLOSING = 0x5d;

/** The offset after the value that begins at `start`. */
export function endOfValue(json: Uint8Array, start: number): number {
  let at = start;
  let depth = 0;
  for (let byte = json[at]; byte !== undefined; byte = json[++at]) {
    if (byte === QUOTE) {
      for (byte = json[++at]; byte !== QUOTE && byte !== undefined; byte = json[++at])
        if (byte === BACKSLASH) at++;
      if (depth === 0) return at + 1;
    } else if ((byte & CASE_MASK) === OPENING) depth++;
    else if ((byte & CASE_MASK) === CLOSING) {
      if (depth <= 1) return at + depth;
      depth--;
    } else if (byte === COMMA && depth === 0) return at;
  }
  return at;
}
