/**
 * The size of LevelDB's table files. Small ones make merges cheap, which keep rewriting the files
 * where one namespace ends and the next begins. But after each merge LevelDB lists and compares all
 * files, under the lock that reads take, so a large store needs larger ones.
 */
import type { StoreTuning } from '../../tuning';

/** The size of new tables. Tables of any size can be read. */
export function tableBytesFor(
  quotaBytes: number,
  { atQuota, bytesMin, bytesMax }: StoreTuning['tables'],
): number {
  return Math.min(bytesMax, Math.max(bytesMin, Math.floor(quotaBytes / atQuota)));
}
