/**
 * The size of LevelDB's table files. Small ones make merges cheap, which keep rewriting the files
 * where one namespace ends and the next begins. But after each merge LevelDB lists and compares all
 * files, under the lock that reads take, so a large store needs larger ones.
 */

/** How many tables a full store has. */
const TABLES_AT_QUOTA = 2048;

const MIB = 1024 * 1024;
/** LevelDB's first level holds 10 MiB. */
const TABLE_BYTES_MAX = 8 * MIB;

/** The size of new tables. Tables of any size can be read. */
export function tableBytesFor(quotaBytes: number): number {
  return Math.min(TABLE_BYTES_MAX, Math.max(MIB, Math.floor(quotaBytes / TABLES_AT_QUOTA)));
}
