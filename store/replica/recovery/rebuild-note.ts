/** `rebuilt.json` in a member's directory: when its state was last built anew, and why (S7). */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'rebuilt.json';

/** What is noted. */
export interface RebuildNote {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** What was wrong with the state before. */
  readonly damage: string;
}

/** Writes the note. */
export async function noteRebuilt(disk: Disk, note: RebuildNote): Promise<void> {
  await disk.replaceFile(FILE, utf8(`${JSON.stringify(note, undefined, 2)}\n`));
}

/** When the state was last built anew; 0 for never. */
export async function lastRebuiltMs(disk: Disk): Promise<number> {
  const bytes = await disk.readFile(FILE);
  if (bytes === undefined) return 0;
  try {
    const { atMs } = JSON.parse(fromUtf8(bytes)) as Partial<RebuildNote>;
    return Number.isSafeInteger(atMs) ? Number(atMs) : 0;
  } catch {
    // For people alone: a note that cannot be read is none, and no reason not to start.
    return 0;
  }
}
