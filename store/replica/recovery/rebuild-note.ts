/** `rebuilt.json` in a member's directory: when and why its state was last rebuilt (S7). */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'rebuilt.json';

/** The contents of `rebuilt.json`. */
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

/** When the state was last rebuilt; 0 for never. */
export async function lastRebuiltMs(disk: Disk): Promise<number> {
  const bytes = await disk.readFile(FILE);
  if (bytes === undefined) return 0;
  try {
    const { atMs } = JSON.parse(fromUtf8(bytes)) as Partial<RebuildNote>;
    return Number.isSafeInteger(atMs) ? Number(atMs) : 0;
  } catch {
    // The note is only informational, so an unreadable one must not prevent a start.
    return 0;
  }
}
