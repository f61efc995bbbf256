/** Reads LevelDB's `leveldb.stats`: a table with each level's number, files and MiB. */

/**
 * Three times its limit. LevelDB merges the level that is furthest over its limit, so level 1 stays
 * above this while any level is as far behind.
 */
const LEVEL_1_MIB_MAX = 30;

/** Whether LevelDB's merges are far behind. */
export function showsMergeBacklog(stats: string): boolean {
  const [, mib = '0'] = /^ +1 +\d+ +(\d+)/m.exec(stats) ?? [];
  return Number(mib) > LEVEL_1_MIB_MAX;
}
