/**
 * Reads that wait for the tables that they use (S72). The wait before a read keeps LevelDB out of
 * a damaged table, which can abort the process. The one after it covers what has happened since.
 */
import { bytesId } from '../../../../base/encoding/bytes';
import type { EngineEntry, EngineIterator, EngineRange } from '../../engine';
import type { ReadSpan } from './read-spans';
import type { UnverifiedTables } from './unverified-tables';

/** The span of a point read. */
export function spanAt(key: Uint8Array): ReadSpan {
  const id = bytesId(key);
  return { first: id, last: id };
}

/** Runs a point read on this thread. */
export function readAdmittedSync<T>(tables: UnverifiedTables, key: Uint8Array, read: () => T): T {
  tables.admitSync([spanAt(key)]);
  const result = read();
  tables.admitSync([]);
  return result;
}

/** Runs a read of single keys. */
export async function readAdmitted<T>(
  tables: UnverifiedTables,
  keys: readonly Uint8Array[],
  read: () => Promise<T>,
): Promise<T> {
  await tables.admit(keys.map(spanAt));
  const result = await read();
  await tables.admit([]);
  return result;
}

/** Wraps an iterator of `range`. */
export function iterateAdmitted(
  tables: UnverifiedTables,
  inner: EngineIterator,
  range: EngineRange,
): EngineIterator {
  /** The part of the range that has not been returned yet. */
  let first = bytesId(range.start);
  const last = range.end && bytesId(range.end);
  const spanOf = (entries: readonly EngineEntry[]): ReadSpan => {
    // Damaged keys may be out of order.
    const ids = entries.map(({ key }) => bytesId(key)).sort();
    return { first, last: ids.at(-1) ?? last };
  };
  return {
    next: async (count) => {
      if (!tables.isPending) return inner.next(count);
      // `read-write/whole-chunks.ts` also seeks to the far end.
      const ends = last === undefined ? [first] : [first, last];
      const spans = ends.map((id) => ({ first: id, last: id }));
      // With damage known, it must not find out afterwards where the chunk has led.
      await tables.admit(tables.damage === undefined ? spans : [{ first, last }]);
      const entries = await inner.next(count);
      const span = spanOf(entries);
      await tables.admit([span]);
      first = span.last ?? first;
      return entries;
    },
    close: () => inner.close(),
  };
}
