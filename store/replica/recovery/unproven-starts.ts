/**
 * `unproven.json` in a member's directory: how many starts in a row have ended before the state was
 * read as a whole once. For some damage LevelDB ends the process itself, so that nobody can note
 * it; without this count such a member would start and end for ever (S7).
 *
 *   starts 1 to 4   as ever; the first pass of the scrubber, or a stop in order, ends the count
 *   start 5         the whole state is read before it is used
 *   the next one    did not survive that: a state is taken from another member
 *
 * Whoever reads may also have been killed. So a state that is only in doubt is never given up for
 * good: if nobody has another one soon, the next start reads it again.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'unproven.json';
const CHECKED_START = 5;

/** What a start does with the state it finds. */
export type Trust = 'open' | 'checkFirst' | 'replace';

/** Counts this start, and tells what the ones before it mean. */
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

/** The state is whole, or its process has ended in order. */
export function forgetStarts(disk: Disk): Promise<void> {
  return disk.remove(FILE);
}

async function startsBefore(disk: Disk): Promise<number> {
  const bytes = await disk.readFile(FILE);
  const found = /^\{"starts":(\d)\}\n$/.exec(bytes === undefined ? '' : fromUtf8(bytes));
  return Number(found?.[1] ?? 0);
}
