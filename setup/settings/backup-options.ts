/** The options of scheduled backups, and the schedule that follows from them. */
import { resolve } from 'node:path';
import type { GivenOptions } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import type { BACKUP_SETTINGS } from './cluster-settings';

type Given = GivenOptions<typeof BACKUP_SETTINGS>;

/** The backup flags of `keelson up`, `serve` and `etcd`. */
export type BackupOptions = { readonly [Name in keyof Given]?: Given[Name] | undefined };

/** The flags that a data directory remembers. Without a directory, backups are off. */
export type BackupChoice = Omit<BackupOptions, 'backups'>;

/** Where backups go, how often, and how many are kept. */
export interface BackupSchedule {
  /** An absolute path. */
  readonly directory: string;
  readonly intervalMs: number;
  readonly keep: number;
}

const DEFAULT_INTERVAL_MS = 60 * 60 * 1000;
const DEFAULT_KEEP = 24;

/**
 * Each flag replaces what an earlier start has chosen for it, and an omitted one changes nothing
 * (S92). Throws a `CommandError` for flags that conflict.
 */
export function chooseBackups(given: BackupOptions, earlier: BackupChoice): BackupChoice {
  const { backupDir, backupInterval, backupKeep } = given;
  const isAnyGiven = (backupDir ?? backupInterval ?? backupKeep) !== undefined;
  if (given.backups === false) {
    if (isAnyGiven)
      throw new CommandError('--no-backups cannot be combined with --backup-* flags.');
    // The number stays, or turning them on again could delete all but the default number.
    return { ...earlier, backupDir: undefined };
  }
  if (backupDir === '') throw new CommandError('--backup-dir must not be empty.');
  if (isAnyGiven && (backupDir ?? earlier.backupDir) === undefined) {
    throw new CommandError('--backup-interval and --backup-keep require --backup-dir.');
  }
  return {
    backupDir: backupDir === undefined ? earlier.backupDir : resolve(backupDir),
    backupInterval: backupInterval ?? earlier.backupInterval,
    backupKeep: backupKeep ?? earlier.backupKeep,
  };
}

/** Returns undefined if backups are off. */
export function backupScheduleOf(choice: BackupChoice): BackupSchedule | undefined {
  const { backupDir, backupInterval = DEFAULT_INTERVAL_MS, backupKeep = DEFAULT_KEEP } = choice;
  if (backupDir === undefined) return undefined;
  return { directory: backupDir, intervalMs: backupInterval, keep: backupKeep };
}
