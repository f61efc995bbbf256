/** Tells whether LevelDB could make a table of its write buffer now (S79). */
import type { TunedOptions } from '../settings';

/** A log, a table and a merge need four. The others are for what the process opens meanwhile. */
const DESCRIPTORS = 16;

/** False if space or descriptors are scarce, or if that cannot be found out. */
export async function hasRoomForTable(options: TunedOptions): Promise<boolean> {
  const { files, space, writeBufferBytes } = options;
  if (files === undefined) return false;
  try {
    const spareBytes = await (space?.spareBytes() ?? files.freeBytes());
    // The next log can grow as large while the table is written.
    return spareBytes >= 2 * writeBufferBytes && (await files.canOpen(DESCRIPTORS));
  } catch {
    return false;
  }
}
