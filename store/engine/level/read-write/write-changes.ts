/**
 * Hands a batch to LevelDB. classic-level has two kinds: a chained batch costs less for each
 * change, but keeps its copy of the bytes until a full garbage collection. An array's copy is freed
 * as soon as it is written.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Level } from 'level';
import { mark } from '../../../../base/mark';
import type { StoreTuning } from '../../../tuning';
import type { Changes } from '../../change-batch';
import type { NativeGarbage } from './native-garbage';

interface WriteOptions {
  readonly sync: boolean;
  readonly garbage: NativeGarbage;
  readonly limits: StoreTuning['write'];
}

/** Writes the changes atomically. Without changes it does not sync either. */
export function writeChanges(
  database: Level<Uint8Array, Uint8Array>,
  { changes, bytes }: Changes,
  options: WriteOptions,
): Promise<void> {
  const { sync, garbage, limits } = options;
  if (bytes > limits.atOnceBytesMax) {
    mark('batch copied in turns');
    return writeInTurns(database, changes, options).finally(() => garbage.add(bytes));
  }
  if (bytes >= changes.length * limits.largeChangeBytes) {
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
  { sync, limits }: WriteOptions,
): Promise<void> {
  const batch = database.batch();
  let copied = 0;
  for (const { key, value } of changes) {
    if (value === undefined) batch.del(key);
    else batch.put(key, value);
    copied += key.length + (value?.length ?? 0);
    if (copied < limits.turnBytes) continue;
    copied = 0;
    await nextTurn();
  }
  await batch.write({ sync } as object);
}
