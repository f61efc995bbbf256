/** Finds the parts of stored JSON without parsing it. */

const [QUOTE, BACKSLASH, OPENING, CLOSING] = [0x22, 0x5c, 0x7b, 0x7d];

/** The offset after the closing brace of the object whose members begin at `from`. */
export function endOfObject(json: Uint8Array, from: number): number {
  let at = from;
  for (let depth = 1; depth > 0 && at < json.length;) {
    const byte = json[at++];
    if (byte === OPENING) depth++;
    else if (byte === CLOSING) depth--;
    else if (byte === QUOTE) {
      for (let inner = json[at++]; inner !== QUOTE && inner !== undefined; inner = json[at++])
        if (inner === BACKSLASH) at++;
    }
  }
  return at;
}
