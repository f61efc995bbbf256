/** Repairs the WAL of a stopped member of a store, or of `startRaftNode`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../base/failure';
import { RealClock, RealDisk, systemRandom } from '../base/node';
import type { Logger } from '../base/ports/logger';
import type { RepairResult } from '../raft';
import { decodeSnapshotFile, SNAPSHOT_FILE } from '../raft/embedded/snapshot-file';
import { repairWal, storeApplied, type RepairChoices } from '../backup/state/repair-wal';
import { lockMemberDirectory, readMemberFile } from '../setup/data-dir/member-file';
import { withStoppedMember } from '../backup/offline/open-member';

/** What a user has chosen. `from` has the directories of other members, which are only read. */
export interface WalRepairOptions {
  readonly from: readonly string[];
  /** Only for `startRaftNode`. A store would give out the lost revisions again. */
  readonly acceptLoss: boolean | 'ifAlone';
  readonly forget: readonly string[];
}

const STORE_LOSS_REMEDY =
  'run keelson snapshot salvage DIR FILE with the same --from, and restore all members from FILE';

/** Whether a directory is that of `startRaftNode`, and not of a store. */
export function isOfRaftNode(root: string): boolean {
  return existsSync(join(root, SNAPSHOT_FILE)) && readMemberFile(root) === 'missing';
}

/** Fills the holes of a member's WAL, or gives up entries if that is accepted. */
export async function repairMemberWal(
  root: string,
  options: WalRepairOptions,
  logger: Logger,
): Promise<RepairResult> {
  const from = options.from.map((location) => ({ location, disk: new RealDisk(location) }));
  if (isOfRaftNode(root)) return repairEmbedded(root, { ...options, from });
  const choices = { from, isLossAccepted: false, lossRemedy: STORE_LOSS_REMEDY };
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

async function repairEmbedded(
  root: string,
  { acceptLoss, ...rest }: Omit<WalRepairOptions, 'from'> & Pick<RepairChoices, 'from'>,
): Promise<RepairResult> {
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
    const choices = { ...rest, isLossAccepted: acceptLoss };
    const result = await repairWal(member, () => Promise.resolve(meta), choices);
    disk.directory.confirm();
    return result;
  } finally {
    await disk.close();
    await lock.release();
  }
}
