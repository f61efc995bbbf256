/** Translates the flags of scheduled backups, as `keelson up` does. */
import { BACKUP_SETTINGS } from '../../../setup/settings/cluster-settings';
import type { BackupOptions } from '../../../setup/settings/backup-options';
import type { GoFlags } from '../../flags/go/go-flags';
import { localPath, longIntervalMs, wholeNumber } from '../../flags/parsers';
import { parsed } from './values';

/** Throws a `CommandError` that names the flag. */
export function backupsOf(flags: GoFlags): BackupOptions {
  const { min, max } = BACKUP_SETTINGS.backupKeep;
  return {
    backupDir: parsed(flags, 'backup-dir', localPath),
    backupInterval: parsed(flags, 'backup-interval', longIntervalMs),
    backupKeep: parsed(flags, 'backup-keep', wholeNumber(min, max)),
    backups: flags.bool('no-backups') !== true,
  };
}
