/**
 * `unproven.json` in a member's directory: counts consecutive starts that ended before one full
 * read of the state. On some corruption LevelDB aborts the process, so nothing can record it, and
 * without this count the member would crash-loop forever (S7).
 *
 * Kills and power cuts raise the count too, so it proves nothing. From the fifth start on, another
 * process reads the state first, and only LevelDB's failure there makes it corrupt. The state is
 * then scrubbed before it is used. A full scrub or a clean shutdown resets the count.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { isNoSpace } from '../../../base/no-space';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'unproven.json';
const CHECKED_START = 5;

/** Counts this start, and returns whether the state must be checked before it is used. */
export async function countStart(disk: Disk): Promise<boolean> {
  const start = (await startsBefore(disk)) + 1;
  if (start >= CHECKED_START) return true;
  try {
    await disk.replaceFile(FILE, utf8(`{"starts":${start}}\n`));
  } catch (error) {
    // A full disk keeps no member from starting (R67).
    if (!isNoSpace(error)) throw error;
  }
  return false;
}

/** Resets the count, after a full read of the state or a clean shutdown. */
export async function forgetStarts(disk: Disk): Promise<void> {
  await disk.remove(FILE);
  await disk.syncDirectory('');
}

async function startsBefore(disk: Disk): Promise<number> {
  const bytes = await disk.readFile(FILE);
  const found = /^\{"starts":(\d)\}\n$/.exec(bytes === undefined ? '' : fromUtf8(bytes));
  return Number(found?.[1] ?? 0);
}
