/** Fills LevelDB's table cache, whose tables are mapped and need no descriptor. */
import { descriptorShares } from '../../../../base/descriptor-shares';
import type { KvEngine } from '../../engine';
import type { LevelFiles } from '../level-files';

const LEVELS = 7;
/** The cache has 16 shards that fill unevenly, and readers pin merged tables. */
const SURELY_CACHED_SHARE = 1 / 4;

/** Opens as many tables as the cache holds, since later there may be no descriptor. */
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

/** Knows whether a read may have to open a table. */
export class CacheCoverage {
  /** Whether {@link cacheTables} has ended. */
  isFilled = false;
  readonly #property: (name: string) => string;
  /** Undefined once a table may be missing from the cache, even if the store shrinks again. */
  #tablesMax: number | undefined;

  /** Without a limit, {@link cacheTables} is not called. */
  constructor(property: (name: string) => string, openFilesLimit: number | undefined) {
    this.#property = property;
    if (openFilesLimit === undefined) return;
    this.#tablesMax = descriptorShares(openFilesLimit).cachedTables * SURELY_CACHED_SHARE;
    this.update();
  }

  /** Returns whether a table may be missing from the cache. Call it at each flush too. */
  update(): boolean {
    if (this.#tablesMax === undefined) return true;
    let tables = 0;
    for (let level = 0; level < LEVELS; level++) {
      tables += Number(this.#property(`leveldb.num-files-at-level${level}`));
    }
    if (tables > this.#tablesMax) this.#tablesMax = undefined;
    return this.#tablesMax === undefined || !this.isFilled;
  }
}
