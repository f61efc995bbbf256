/**
 * The file with a healing member's new ID, from before it changes the cluster until its WAL exists.
 * After a crash it tells the member's role, and that this ID has no votes to forget (R66).
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';

const FILE = 'healing-id';

export function writeHealingId(disk: Disk, memberId: string): Promise<void> {
  return disk.replaceFile(FILE, utf8(memberId));
}

export async function readHealingId(disk: Disk): Promise<string | undefined> {
  const bytes = await disk.readFile(FILE);
  return bytes && fromUtf8(bytes);
}

/** Must finish before the member sends its first message. */
export async function removeHealingId(disk: Disk): Promise<void> {
  await disk.remove(FILE);
  await disk.syncDirectory('');
}
