/**
 * The order of a merged list (K53). Items in the patch follow the client's order, and server-only
 * items keep theirs. Items of both groups that were in the server's list keep their relative
 * positions. k8s: strategicpatch, normalizeElementOrder and mergeSortedSlice.
 */
import type { Json } from '../machinery/object';

/** An item's identity as a string: its value, or that of its merge key. */
export type ItemIdentity = (item: Json) => string;

/** `merged` in the order that `clientOrder` and `serverOrder` give. */
export function mergeInOrder(
  merged: readonly Json[],
  clientOrder: readonly Json[],
  serverOrder: readonly Json[],
  identityOf: ItemIdentity,
): readonly Json[] {
  const clientRanks = ranksOf(clientOrder, identityOf);
  const serverRanks = ranksOf(serverOrder, identityOf);
  const ranked = merged.map((item) => {
    const identity = identityOf(item);
    return { item, client: clientRanks.get(identity), server: serverRanks.get(identity) };
  });
  const known = ranked
    .filter(({ client }) => client !== undefined)
    .sort((a, b) => (a.client ?? 0) - (b.client ?? 0));
  const serverOnly = ranked
    .filter(({ client }) => client === undefined)
    .sort((a, b) => (a.server ?? -1) - (b.server ?? -1));
  const result: Json[] = [];
  let next = 0;
  for (const { item, server = Infinity } of serverOnly) {
    // A client's item goes first, unless it followed this one in the server's list.
    for (; next < known.length && !(server < (known[next]?.server ?? -1)); next++) {
      result.push(known[next]?.item ?? null);
    }
    result.push(item);
  }
  return [...result, ...known.slice(next).map(({ item }) => item)];
}

function ranksOf(order: readonly Json[], identityOf: ItemIdentity): ReadonlyMap<string, number> {
  const ranks = new Map<string, number>();
  for (const [rank, item] of order.entries()) {
    const identity = identityOf(item);
    if (!ranks.has(identity)) ranks.set(identity, rank);
  }
  return ranks;
}
