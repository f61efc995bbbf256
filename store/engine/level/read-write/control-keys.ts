/** Keys that steer LevelDB's flushes and merges. They sort above all data, and hold none. */

/** The end of a range that has none. */
export const END_KEY: Uint8Array = new Uint8Array(32).fill(0xff);

/**
 * Sorts above `END_KEY`, so no table file covers it. LevelDB merges all files that overlap the
 * range to compact, and a flush would otherwise wait for a merge of all new data, up to 1.3 s.
 */
export const EMPTY_RANGE_KEY: Uint8Array = new Uint8Array(33).fill(0xff);

/**
 * What a flush deletes to have a write to sync, and so the last key of its table. Each sorts below
 * the one before. LevelDB repeats a manual merge of level 0 while a new table reaches as far as the
 * merged ones did, which under load would never end.
 */
export function flushKey(earlierFlushes: number): Uint8Array {
  const key = END_KEY.slice();
  new DataView(key.buffer).setUint32(key.length - 4, ~earlierFlushes);
  return key;
}
