/** Delta debugging (Zeller and Hildebrandt 2002): the smallest part of a list that still fails. */

/**
 * Returns a subsequence of `items` that still fails and from which no single item can be removed.
 * `stillFails` must hold for `items` itself. It is called often, so it should be cheap.
 */
export async function minimise<T>(
  items: readonly T[],
  stillFails: (part: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  if (items.length > 0 && (await stillFails([]))) return [];
  let left = items;
  let pieces = 2;
  while (left.length > 1) {
    const size = Math.ceil(left.length / pieces);
    const smaller = await withoutOnePiece(left, size, stillFails);
    if (smaller !== undefined) {
      left = smaller;
      pieces = Math.max(pieces - 1, 2);
    } else if (size === 1) break;
    else pieces = Math.min(pieces * 2, left.length);
  }
  return left;
}

async function withoutOnePiece<T>(
  items: readonly T[],
  size: number,
  stillFails: (part: readonly T[]) => Promise<boolean>,
): Promise<readonly T[] | undefined> {
  // Start from the end, because late items are more often irrelevant.
  for (let to = items.length; to > 0; to -= size) {
    const rest = [...items.slice(0, Math.max(0, to - size)), ...items.slice(to)];
    if (await stillFails(rest)) return rest;
  }
  return undefined;
}
