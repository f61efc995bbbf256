/**
 * Counts consecutive starts that ended before one full read of the state. On some corruption
 * LevelDB aborts the process, so nothing can record it, and without this count the member would
 * crash-loop forever (S7).
 *
 * Kills and power cuts raise the count too, so it proves nothing. From the fifth start on, another
 * process reads the state first, and only LevelDB's failure there makes it corrupt. The state is
 * then scrubbed before it is used. A full scrub or a clean shutdown resets the count.
 */
import type { MemberRecords } from '../records/member-records';

const CHECKED_START = 5;

/** Counts this start, and returns whether the state must be checked before it is used. */
export async function countStart({ hints }: MemberRecords): Promise<boolean> {
  const start = (hints.value.unprovenStarts ?? 0) + 1;
  if (start >= CHECKED_START) return true;
  await hints.updateIfRoom({ unprovenStarts: start });
  return false;
}

/** Resets the count, after a full read of the state or a clean shutdown. */
export async function forgetStarts({ hints }: MemberRecords): Promise<void> {
  hints.note({ unprovenStarts: undefined });
  await hints.settled();
}
