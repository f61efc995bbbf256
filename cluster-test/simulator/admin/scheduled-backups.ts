/** A member's scheduled backups, without their files. The product decides which are deleted. */
import { isDeepStrictEqual } from 'node:util';
import { delay } from '../../../base/ports/clock';
import { backupScheduleOf, chooseBackups } from '../../../setup/settings/backup-options';
import type { BackupOptions, BackupSchedule } from '../../../setup/settings/backup-options';
import { lineageAt } from '../../../backup/file/lineage';
import { displacedBy } from '../../../backup/read/own-backups';
import { isStoreError } from '../../../store/errors';
import type { Replica } from '../../../store/replica';
import type { Backup, MachineView, ProcessView } from './site';
import type { Volume } from './volume';

const SCHEDULE: BackupSchedule = { directory: '/backups', intervalMs: 2_000, keep: 2 };
const ALL_FLAGS: BackupOptions = {
  backupDir: SCHEDULE.directory,
  backupInterval: SCHEDULE.intervalMs,
  backupKeep: SCHEDULE.keep,
};
/** The flags of a volume's starts, in turn. */
const FLAGS: readonly BackupOptions[] = [ALL_FLAGS, {}, { backupDir: SCHEDULE.directory }];

/** The machine's newest backup that has keys. */
export function newestBackup({ backups }: MachineView): Backup | undefined {
  return backups.findLast(({ revision }) => revision > 1);
}

/** Takes and prunes backups for as long as the process lives. */
export async function backUpOnSchedule(running: ProcessView, replica: Replica): Promise<void> {
  const { machine, volume, process } = running;
  const { site } = machine;
  const schedule = scheduleOf(running);
  if (schedule === undefined) return;
  for (;;) {
    const newest = await takeBackup(replica, volume);
    if (newest !== undefined && process.isAlive) {
      const isAtRisk = ({ source, revision }: Backup): boolean =>
        revision > 1 && source.founding !== volume.founding;
      const displaced = displacedBy(newest, machine.backups, schedule.keep);
      for (const { name } of displaced.filter(isAtRisk)) {
        site.complaints.add('no backup of another founding is deleted', { name, by: newest.name });
      }
      if (displaced.length > 0) site.count('backupPruned', machine.name);
      machine.backups = [...machine.backups.filter((each) => !displaced.includes(each)), newest];
      if (machine.backups.some((each) => isAtRisk(each) && each.revision <= newest.revision)) {
        site.count('olderFoundingsBackupKept', machine.name);
      }
    }
    await delay(process.clock, schedule.intervalMs);
  }
}

/** The administrator omits flags at two starts of three. The product decides what is in force. */
function scheduleOf({ machine: { site, name }, volume }: ProcessView): BackupSchedule | undefined {
  const flags = FLAGS[volume.backupStarts++ % FLAGS.length] ?? ALL_FLAGS;
  if (flags !== ALL_FLAGS) site.count('restartWithFewerFlags', name);
  volume.backupChoice = chooseBackups(flags, volume.backupChoice);
  const schedule = backupScheduleOf(volume.backupChoice);
  if (!isDeepStrictEqual(schedule, SCHEDULE)) {
    site.complaints.add('an omitted flag does not change the backups', { name, schedule });
  }
  return schedule;
}

/** Undefined without a quorum. */
async function takeBackup(replica: Replica, source: Volume): Promise<Backup | undefined> {
  try {
    const revision = await replica.kv.currentRevision();
    const { commitIndex, starts } = replica.history;
    const lineage = lineageAt(commitIndex, starts);
    return { name: `${source.name}@${revision}`, revision, lineage, source };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return undefined;
  }
}
