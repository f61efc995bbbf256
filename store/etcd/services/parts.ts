/** Cuts lists of pairs and events where a message would become too large. */

/** Parts of at most `bytesMax`, as long as no item is larger; one at least. */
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
