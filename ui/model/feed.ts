/** A bounded list of the newest items. It is immutable, so a paused view can keep an old one. */

/** An item and its approximate memory use, in characters of JSON. */
export interface Sized<T> {
  readonly item: T;
  readonly size: number;
}

/** The retained items. */
export interface Feed<T> {
  /** Newest first. Keys are unique within the feed. */
  readonly entries: readonly (Sized<T> & { readonly key: number })[];
  /** How many items were ever appended. */
  readonly total: number;
}

/** The oldest entries are evicted beyond either limit. */
export const FEED_LIMITS = { entries: 1000, size: 8_000_000 };

/** A feed before its first item. */
export const EMPTY_FEED: Feed<never> = { entries: [], total: 0 };

/** Appends a batch, given oldest first. The newest item is kept whatever its size. */
export function appendToFeed<T>(feed: Feed<T>, batch: readonly Sized<T>[]): Feed<T> {
  if (batch.length === 0) return feed;
  const added = batch.map((sized, index) => ({ ...sized, key: feed.total + index })).reverse();
  const entries = [];
  let size = 0;
  for (const entry of [...added, ...feed.entries].slice(0, FEED_LIMITS.entries)) {
    size += entry.size;
    if (size > FEED_LIMITS.size && entries.length > 0) break;
    entries.push(entry);
  }
  return { entries, total: feed.total + batch.length };
}
