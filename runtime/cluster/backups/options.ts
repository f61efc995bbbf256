/** The options of scheduled backups, and the schedule that follows from them. */
import { resolve } from 'node:path';
import type { OptionsOf } from '../../../base/arguments/settings';
import { CommandError } from '../../../base/failure';
import type { BACKUP_SETTINGS } from '../../cluster-settings';

/** The backup flags of `keelson up`, `serve` and `etcd`. */
export type BackupOptions = OptionsOf<typeof BACKUP_SETTINGS>;

/** Where backups go, how often, and how many are kept. */
export interface BackupSchedule {
  /** An absolute path. */
  readonly directory: string;
  readonly intervalMs: number;
  readonly keep: number;
}

const DEFAULT_INTERVAL_MS = 60 * 60 * 1000;
const DEFAULT_KEEP = 24;

/** Returns undefined if backups are off. Throws a `CommandError` for options that conflict. */
export function backupScheduleOf(
  options: { [K in keyof BackupOptions]: BackupOptions[K] | undefined } & {
    readonly storage?: string;
  },
): BackupSchedule | undefined {
  const { backupDir, backupInterval, backupKeep } = options;
  if (backupDir === undefined) {
    if (backupInterval === undefined && backupKeep === undefined) return undefined;
    throw new CommandError('--backup-interval and --backup-keep require --backup-dir.');
  }
  if (backupDir === '') throw new CommandError('--backup-dir must not be empty.');
  if (options.storage === 'etcd') {
    throw new CommandError(
      '--backup-dir cannot be combined with --storage=etcd. Use etcdctl snapshot save.',
    );
  }
  return {
    directory: resolve(backupDir),
    intervalMs: backupInterval ?? DEFAULT_INTERVAL_MS,
    keep: backupKeep ?? DEFAULT_KEEP,
  };
}
