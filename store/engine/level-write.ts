/**
 * Hands a batch to LevelDB. classic-level has two kinds: a chained batch costs less for each
 * change, but keeps its copy of the bytes until a full garbage collection. An array's copy is freed
 * as soon as it is written.
 */
import type { Level } from 'level';
import type { Changes } from './change-batch';
import type { NativeGarbage } from './native-garbage';

/** From this average size of a change, the collections cost more than an array does. */
const LARGE_CHANGE_BYTES = 2 * 1024;

/** Writes the changes atomically. Without changes it does not sync either. */
export function writeChanges(
  database: Level<Uint8Array, Uint8Array>,
  { changes, bytes }: Changes,
  { sync, garbage }: { readonly sync: boolean; readonly garbage: NativeGarbage },
): Promise<void> {
  if (bytes >= changes.length * LARGE_CHANGE_BYTES) {
    const operations = changes.map(({ key, value }) =>
      value === undefined ? { type: 'del' as const, key } : { type: 'put' as const, key, value },
    );
    return database.batch(operations, { sync } as object);
  }
  const batch = database.batch();
  for (const { key, value } of changes) {
    if (value === undefined) batch.del(key);
    else batch.put(key, value);
  }
  garbage.add(bytes);
  return batch.write({ sync } as object);
}
