/** Repairs the WAL of a stopped member of a store, or of `startRaftNode`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../base/failure';
import { RealClock, RealDisk, systemRandom } from '../base/node';
import type { Logger } from '../base/ports/logger';
import type { RepairResult } from '../raft';
import { decodeSnapshotFile, SNAPSHOT_FILE } from '../raft/embedded/snapshot-file';
import { repairWal, storeApplied, type RepairChoices } from '../backup/state/repair-wal';
import { lockMemberDirectory } from '../setup/data-dir/member-file';
import { withStoppedMember } from '../backup/offline/open-member';

/** `from` has the directories of other members. They are only read. */
export async function repairMemberWal(
  root: string,
  options: Omit<RepairChoices, 'from'> & { readonly from: readonly string[] },
  logger: Logger,
): Promise<RepairResult> {
  const from = options.from.map((location) => ({ location, disk: new RealDisk(location) }));
  const choices = { ...options, from };
  const isEmbedded =
    existsSync(join(root, SNAPSHOT_FILE)) && !existsSync(join(root, 'member.json'));
  if (isEmbedded) return repairEmbedded(root, choices);
  return withStoppedMember(
    root,
    'repair',
    async (member, held) => {
      const result = await repairWal(member, () => storeApplied(member), choices);
      held.confirm();
      return result;
    },
    logger,
  );
}

async function repairEmbedded(root: string, choices: RepairChoices): Promise<RepairResult> {
  const disk = new RealDisk(root);
  const lock = await lockMemberDirectory(disk, root, 'repair');
  try {
    const snapshot = decodeSnapshotFile((await disk.readFile(SNAPSHOT_FILE)) ?? new Uint8Array());
    if (snapshot === undefined) {
      throw new CommandError(`Cannot repair ${root}: its snapshot is corrupt too.`);
    }
    const { clusterId, meta } = snapshot;
    const { random } = systemRandom();
    // The ID is used only if the old log has none that is readable, and only for a single member.
    const [memberId = ''] = meta.confState.voters;
    const member = {
      disk,
      location: root,
      clusterId,
      memberId,
      clock: new RealClock(),
      random,
    };
    const result = await repairWal(member, () => Promise.resolve(meta), choices);
    disk.directory.confirm();
    return result;
  } finally {
    await disk.close();
    await lock.release();
  }
}
