/** `keelson du`: scans a store or a backup, and prints what fills it. */
import { hasCode } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import { withBackupVersions } from '../../../backup/read/backup-versions';
import type { UsageQuery } from '../../../admin/usage/tally';
import { backupUsage, storeUsage } from '../../../admin/usage/usage';
import { withStoreAccess } from '../../../admin/access/command-access';
import type { StoreOptions } from '../../../setup/settings/options';
import { printError, printJson, printLines } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { exitOnSignal } from '../exit-on-signal';
import { formatUsage } from './format';

export interface DuFlags extends StoreOptions, UsageQuery {
  readonly backup?: string;
  readonly skipHashCheck?: boolean;
  readonly json?: boolean;
}

/** Runs `keelson du`. */
export async function runDu(flags: DuFlags): Promise<void> {
  if (flags.separator === '') throw new CommandError('--separator must not be empty.');
  exitOnSignal();
  const report = await withProgress((onProgress, clear) => {
    const options = { ...flags, onProgress };
    if (flags.backup === undefined)
      return withStoreAccess(flags, 'read', (access) => storeUsage(access, options));
    return withBackupVersions(flags.backup, options, (backup) => {
      clear();
      for (const text of backup.warnings) printError(text);
      return backupUsage(backup, flags);
    });
  }).catch((error: unknown) => {
    if (!hasCode(error, 'STORE_AUTH_REFUSED')) throw error;
    throw new CommandError(`${error.message}. Name a prefix that --user may read.`);
  });
  if (flags.json === true) printJson(report);
  else printLines(formatUsage(report));
}
