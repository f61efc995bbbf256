/** Fills LevelDB's table cache, whose tables are mapped and need no descriptor. */
import { descriptorShares } from '../../base/descriptor-shares';
import type { KvEngine } from './engine';
import type { LevelFiles } from './level-files';

/**
 * Opens as many tables as the cache holds. Later there may be no descriptor, and an iterator skips
 * a table that it cannot open, and reports that only at its end.
 */
export async function cacheTables(
  engine: KvEngine,
  files: LevelFiles,
  openFilesLimit: number,
): Promise<void> {
  const tables = [...(await files.tables()).values()];
  const { cachedTables } = descriptorShares(openFilesLimit);
  for (const { smallest, largest } of tables.slice(-cachedTables)) {
    const key = Buffer.from(largest, 'latin1');
    // An estimate opens only the tables that begin before its key.
    if (smallest === largest) await engine.getMany([key]);
    else await engine.sizeBytes({ start: key, end: key });
  }
}
