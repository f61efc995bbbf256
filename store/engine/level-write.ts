/**
 * Hands a batch to LevelDB. classic-level has two kinds: a chained batch costs less for each
 * change, but keeps its copy of the bytes until a full garbage collection. An array's copy is freed
 * as soon as it is written.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Level } from 'level';
import type { Changes } from './change-batch';
import type { NativeGarbage } from './native-garbage';

/** From this average size of a change, the collections cost more than an array does. */
const LARGE_CHANGE_BYTES = 2 * 1024;
/** Copying more than this in one turn of the event loop would delay heartbeats. */
const AT_ONCE_BYTES_MAX = 8 * 1024 * 1024;
/** How much of a larger batch is copied in a turn. */
const TURN_BYTES = 1024 * 1024;

/** Writes the changes atomically. Without changes it does not sync either. */
export function writeChanges(
  database: Level<Uint8Array, Uint8Array>,
  { changes, bytes }: Changes,
  { sync, garbage }: { readonly sync: boolean; readonly garbage: NativeGarbage },
): Promise<void> {
  if (bytes > AT_ONCE_BYTES_MAX) {
    return writeInTurns(database, changes, sync).finally(() => garbage.add(bytes));
  }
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

async function writeInTurns(
  database: Level<Uint8Array, Uint8Array>,
  changes: Changes['changes'],
  sync: boolean,
): Promise<void> {
  const batch = database.batch();
  let copied = 0;
  for (const { key, value } of changes) {
    if (value === undefined) batch.del(key);
    else batch.put(key, value);
    copied += key.length + (value?.length ?? 0);
    if (copied < TURN_BYTES) continue;
    copied = 0;
    await nextTurn();
  }
  await batch.write({ sync } as object);
}
