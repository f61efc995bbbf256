/** A member's scheduled backups, without their files. The product decides which are deleted. */
import { delay } from '../../../base/ports/clock';
import { displacedBy } from '../../../runtime/cluster/backups/own-backups';
import { isStoreError } from '../../../store/errors';
import type { Replica } from '../../../store/replica';
import { logMark } from '../../../store/replica/membership/log-mark';
import type { Backup, MachineView, ProcessView } from './site';
import type { Volume } from './volume';

const EVERY_MS = 2_000;
const KEEP = 2;

/** The machine's newest backup that has keys. */
export function newestBackup({ backups }: MachineView): Backup | undefined {
  return backups.findLast(({ revision }) => revision > 1);
}

/** Takes and prunes backups for as long as the process lives. */
export async function backUpOnSchedule(running: ProcessView, replica: Replica): Promise<never> {
  const { machine, volume, process } = running;
  const { site } = machine;
  for (;;) {
    const newest = await takeBackup(replica, volume);
    if (newest !== undefined && process.isAlive) {
      const isAtRisk = ({ source, revision }: Backup): boolean =>
        revision > 1 && source.founding !== volume.founding;
      const displaced = displacedBy(newest, machine.backups, KEEP);
      for (const { name } of displaced.filter(isAtRisk)) {
        site.complaints.add('no backup of another founding is deleted', { name, by: newest.name });
      }
      if (displaced.length > 0) site.count('backupPruned', machine.name);
      machine.backups = [...machine.backups.filter((each) => !displaced.includes(each)), newest];
      if (machine.backups.some((each) => isAtRisk(each) && each.revision <= newest.revision)) {
        site.count('olderFoundingsBackupKept', machine.name);
      }
    }
    await delay(process.clock, EVERY_MS);
  }
}

/** Undefined without a quorum. */
async function takeBackup(replica: Replica, source: Volume): Promise<Backup | undefined> {
  try {
    const revision = await replica.kv.currentRevision();
    const { members } = await replica.membership.memberList();
    const logs = members.flatMap(({ memberId, logId }) =>
      logId === undefined ? [] : logMark({ memberId, logId }),
    );
    return { name: `${source.name}@${revision}`, revision, logs: logs.sort(), source };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return undefined;
  }
}
