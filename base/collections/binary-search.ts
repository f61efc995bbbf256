/** A binary search over positions, so that it also serves rings, columns and typed arrays. */

/** The first position from `start` on at which `holds` is true and stays so, or else `end`. */
export function firstWhere(start: number, end: number, holds: (at: number) => boolean): number {
  let low = start;
  let high = end;
  while (low < high) {
    // Positions may exceed 32 bits, but not their distance.
    const middle = low + ((high - low) >>> 1);
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
