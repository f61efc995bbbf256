/** Translates the flags of scheduled backups, as `keelson up` does. */
import { CommandError } from '../../../base/failure';
import { BACKUP_SETTINGS } from '../../../setup/settings/cluster-settings';
import type { BackupOptions } from '../../../setup/settings/backup-options';
import type { GoFlags } from '../../flags/go/go-flags';
import { localPath, longIntervalMs, wholeNumber } from '../../flags/parsers';

/** Throws a `CommandError` that names the flag. */
export function backupsOf(flags: GoFlags): BackupOptions {
  const read = <T>(name: string, parse: (text: string) => T): T | undefined => {
    const text = flags.text(name);
    try {
      return text === undefined ? undefined : parse(text);
    } catch (error) {
      throw new CommandError(`Invalid --${name} "${text}". ${(error as Error).message}`);
    }
  };
  const { min, max } = BACKUP_SETTINGS.backupKeep;
  return {
    backupDir: read('backup-dir', localPath),
    backupInterval: read('backup-interval', longIntervalMs),
    backupKeep: read('backup-keep', wholeNumber(min, max)),
    backups: flags.bool('no-backups') !== true,
  };
}
