/**
 * `unproven.json` in a member's directory: counts consecutive starts that ended before one full
 * read of the state. On some corruption LevelDB aborts the process, so nothing can record it, and
 * without this count the member would crash-loop forever (S7).
 *
 *   starts 1 to 4   normal; a full scrub or a clean shutdown resets the count
 *   start 5         the whole state is read before it is used
 *   the next one    start 5 crashed too, so the state is rebuilt from a peer
 *
 * The process may simply have been killed, so a suspect state is never abandoned for good. If no
 * peer provides another one soon, the next start reads it again.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'unproven.json';
const CHECKED_START = 5;

/** What a start does with the state it finds. */
export type Trust = 'open' | 'checkFirst' | 'replace';

/** Counts this start, and returns how far the state can be trusted. */
export async function countStart(disk: Disk): Promise<Trust> {
  const start = (await startsBefore(disk)) + 1;
  const isTooMany = start > CHECKED_START;
  try {
    await disk.replaceFile(FILE, utf8(`{"starts":${isTooMany ? CHECKED_START - 1 : start}}\n`));
  } catch (error) {
    // A full disk keeps no member from starting (R67).
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
  }
  if (isTooMany) return 'replace';
  return start === CHECKED_START ? 'checkFirst' : 'open';
}

/** Resets the count, after a full read of the state or a clean shutdown. */
export function forgetStarts(disk: Disk): Promise<void> {
  return disk.remove(FILE);
}

async function startsBefore(disk: Disk): Promise<number> {
  const bytes = await disk.readFile(FILE);
  const found = /^\{"starts":(\d)\}\n$/.exec(bytes === undefined ? '' : fromUtf8(bytes));
  return Number(found?.[1] ?? 0);
}
