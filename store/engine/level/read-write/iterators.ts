/** LevelDB's iterators as {@link EngineIterator}s. */
import { bytesId, EMPTY_BYTES, keyAfter } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { EngineIterator, EngineRange } from '../../engine';
import { WholeChunks, type LevelIterator, type ScanOptions } from './whole-chunks';

/** The part of a database that is needed here. */
export interface LevelIterable {
  iterator<Key, Value>(options: object): LevelIterator<[Key, Value]>;
  keys<Key>(options: object): LevelIterator<Key>;
}

/** What decoding puts in place of invalid UTF-8. */
const REPLACEMENT_CHARACTER = '\ufffd';

/** Iterates over keys and values. */
export function iterateEntries(
  database: LevelIterable,
  range: EngineRange,
  options: ScanOptions,
): EngineIterator {
  const iterator = database.iterator<Uint8Array, Uint8Array>({ ...options, ...boundsOf(range) });
  const chunks = new WholeChunks(iterator, range, options, ([key]) => key);
  return {
    next: async (count) => (await chunks.next(count)).map(([key, value]) => ({ key, value })),
    close: () => chunks.close(),
  };
}

/** Iterates over keys, with empty values. */
export function iterateKeys(
  database: LevelIterable,
  range: EngineRange,
  options: ScanOptions,
): EngineIterator {
  const iterator = database.keys<Uint8Array>({ ...options, ...boundsOf(range) });
  const chunks = new WholeChunks(iterator, range, options, (key) => key);
  return {
    next: async (count) => (await chunks.next(count)).map((key) => ({ key, value: EMPTY_BYTES })),
    close: () => chunks.close(),
  };
}

/**
 * Like {@link iterateEntries}, forward on a snapshot. Keys arrive as strings, which saves a native
 * allocation each: a fifth of the scan's CPU time with values of 100 bytes. The binding offers only
 * UTF-8, so from the first chunk with a key that is not UTF-8, it uses `asBytes` instead.
 */
export function iterateTextKeyed(
  database: LevelIterable,
  range: EngineRange,
  options: ScanOptions,
  asBytes: (rest: EngineRange) => EngineIterator,
): EngineIterator {
  const { start, end } = range;
  if (end === undefined || !isAscii(start) || !isAscii(end)) {
    return iterateEntries(database, range, options);
  }
  const iterator = database.iterator<string, Uint8Array>({
    ...options,
    keyEncoding: 'utf8',
    gte: bytesId(start),
    lt: bytesId(end),
  });
  const chunks = new WholeChunks(iterator, range, options, ([key]) => Buffer.from(key));
  let fallback: EngineIterator | undefined;
  let isClosed = false;
  let lastKey: Uint8Array | undefined;
  return {
    async next(count) {
      if (fallback !== undefined) return fallback.next(count);
      const pairs = await chunks.next(count);
      if (isClosed) return [];
      if (pairs.some(([key]) => key.includes(REPLACEMENT_CHARACTER))) {
        const rest = { start: lastKey === undefined ? start : keyAfter(lastKey), end };
        mark('scan fell back from text keys');
        fallback = asBytes(rest);
        return fallback.next(count);
      }
      const entries = pairs.map(([key, value]) => ({ key: Buffer.from(key), value }));
      lastKey = entries.at(-1)?.key;
      return entries;
    },
    async close() {
      isClosed = true;
      await chunks.close();
      await fallback?.close();
    },
  };
}

function boundsOf({ start, end }: EngineRange): object {
  return end === undefined ? { gte: start } : { gte: start, lt: end };
}

function isAscii(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte < 0x80);
}
