/** Opens a member's directory for the offline operations of `store/backup`. */
import { installNativeCrc32, RealClock, RealDisk, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import type { OfflineMember } from '../../store/backup/offline-member';
import { LevelHome } from '../../store/engine/level-home';
import { lockMemberDirectory, requireMemberFile, type MemberFile } from '../data-dir/member-file';

/** Locks an existing member's directory while `use` runs. `verb` names the operation in errors. */
export async function withStoppedMember<T>(
  root: string,
  verb: string,
  use: (member: OfflineMember) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  const identity = requireMemberFile(root);
  const lock = await lockMemberDirectory(new RealDisk(root), root, verb);
  try {
    return await withMemberStorage(root, identity, use, logger);
  } finally {
    await lock.release();
  }
}

/** Opens the storage in `root` while `use` runs, without locking it. */
export async function withMemberStorage<T>(
  root: string,
  { clusterId, memberId }: MemberFile,
  use: (member: OfflineMember) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  installNativeCrc32();
  const disk = new RealDisk(root);
  const engines = new LevelHome({ disk, root, logger });
  const clock = new RealClock();
  const { random } = systemRandom();
  try {
    return await use({ clusterId, memberId, location: root, disk, engines, clock, random });
  } finally {
    await engines.close();
    await disk.close();
  }
}
