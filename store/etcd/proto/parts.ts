/** Splits lists of pairs and events that would make a message too large. */

/** Splits items into at least one part, each within `bytesMax` unless a single item is larger. */
export function inParts<T>(
  items: readonly T[],
  bytesOf: (item: T) => number,
  bytesMax: number,
): readonly (readonly T[])[] {
  const parts: T[][] = [[]];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (bytes > 0 && bytes + size > bytesMax) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(item);
    bytes += size;
  }
  return parts;
}
