/**
 * Repairs keys that have versions in two tables of one level, as releases up to 0.4.0 left them
 * (S64). A version above both hides the older one, in whichever order LevelDB merges them.
 */
import { keyAfter } from '../../../../base/encoding/bytes';
import { readAll, type KvEngine } from '../../engine';
import type { LevelTable } from '../formats/manifest';

/** Finds the keys whose versions are split across two tables of one level. */
export function splitKeys(tables: Iterable<LevelTable>): Uint8Array[] {
  const ends = new Set<string>();
  const split = new Set<string>();
  for (const { level, smallest, largest } of tables) {
    for (const key of new Set([smallest, largest])) {
      if (level > 0 && ends.has(`${level} ${key}`)) split.add(key);
      ends.add(`${level} ${key}`);
    }
  }
  return [...split].map((key) => Buffer.from(key, 'latin1'));
}

/** Reads with an iterator, which finds the newest version even after LevelDB has reordered them. */
export async function repairSplitKeys(
  engine: KvEngine,
  keys: readonly Uint8Array[],
): Promise<void> {
  const batch = engine.batch();
  for (const key of keys) {
    const [newest] = await readAll(engine, { start: key, end: keyAfter(key) });
    if (newest === undefined) batch.delete(key);
    else batch.put(key, newest.value);
  }
  await batch.write();
  await engine.flush();
}
