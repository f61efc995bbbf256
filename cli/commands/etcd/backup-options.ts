/** Translates `--backup-dir`, `--backup-interval` and `--backup-keep`, as `keelson up` does. */
import { CommandError } from '../../../base/failure';
import { BACKUP_SETTINGS } from '../../../runtime/cluster-settings';
import { backupScheduleOf, type BackupSchedule } from '../../../runtime/cluster/backups/options';
import type { GoFlags } from '../../flags/go/go-flags';
import { longIntervalMs, wholeNumber } from '../../flags/parsers';

/** Undefined if backups are off. Throws a `CommandError` that names the flag. */
export function backupsOf(flags: GoFlags): BackupSchedule | undefined {
  const read = (name: string, parse: (text: string) => number): number | undefined => {
    const text = flags.text(name);
    try {
      return text === undefined ? undefined : parse(text);
    } catch (error) {
      throw new CommandError(`Invalid --${name} "${text}". ${(error as Error).message}`);
    }
  };
  const { min, max } = BACKUP_SETTINGS.backupKeep;
  return backupScheduleOf({
    backupDir: flags.text('backup-dir'),
    backupInterval: read('backup-interval', longIntervalMs),
    backupKeep: read('backup-keep', wholeNumber(min, max)),
  });
}
