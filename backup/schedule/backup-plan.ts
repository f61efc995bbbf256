/** The scheduled backups of one start: its flags, over those that the data directory remembers. */
import { resolve } from 'node:path';
import { pathProblem } from '../../base/arguments/paths';
import { parseDurationMs } from '../../base/encoding/go-duration';
import { CommandError, describeFailure } from '../../base/failure';
import { BACKUP_SETTINGS } from '../../setup/settings/cluster-settings';
import {
  invalidSettings,
  readFlag,
  readStoredSettings,
  storeFlags,
} from '../../setup/data-dir/settings-file';
import type { StoredFlags } from '../../setup/data-dir/settings-file';
import { backupScheduleOf, chooseBackups } from '../../setup/settings/backup-options';
import type {
  BackupChoice,
  BackupOptions,
  BackupSchedule,
} from '../../setup/settings/backup-options';

/** What is in force for one run. */
export interface BackupPlan {
  /** Undefined if backups are off. */
  readonly schedule: BackupSchedule | undefined;
  /** Goes into the files' names, so that a copy and its original never delete each other's. */
  readonly copyId: string | undefined;
  /** A line for the user. */
  readonly summary: string;
  /**
   * Stores the flags in the data directory, which the caller has locked. A full disk must not
   * prevent a start (R67), so a failure is only reported, and the next call tries again.
   */
  remember(warn: (line: string) => void): void;
}

const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 });

/** Changes nothing. Throws a `CommandError` for flags that conflict, or an invalid file. */
export function planBackups(
  dataDir: string,
  options: BackupOptions & { readonly storage?: string },
): BackupPlan {
  const hasStore = options.storage !== 'etcd';
  if (!hasStore && options.backupDir !== undefined) {
    throw new CommandError(
      '--backup-dir cannot be combined with --storage=etcd. Use etcdctl snapshot save.',
    );
  }
  const { flags, copyId } = readStoredSettings(dataDir);
  const choice = chooseBackups(options, choiceIn(flags, dataDir));
  const schedule = hasStore ? backupScheduleOf(choice) : undefined;
  let state: 'new' | 'failed' | 'stored' = 'new';
  const remember: BackupPlan['remember'] = (warn) => {
    if (state === 'stored') return;
    try {
      storeFlags(dataDir, flagsOf(choice));
      state = 'stored';
    } catch (error) {
      if (state === 'new') warn(`cannot store the backup flags yet: ${describeFailure(error)}`);
      state = 'failed';
    }
  };
  return { schedule, copyId, summary: summaryOf(schedule, copyId !== undefined), remember };
}

function summaryOf(schedule: BackupSchedule | undefined, isCopy: boolean): string {
  if (schedule === undefined) return 'Scheduled backups are off.';
  const { directory, intervalMs, keep } = schedule;
  return (
    `Scheduled backups: every ${formatInterval(intervalMs)} to ${directory}, keeping ${keep}. ` +
    '--no-backups turns them off.' +
    (isCopy ? " This directory is a copy, so it deletes none of its original's backups." : '')
  );
}

function flagsOf({ backupDir, backupInterval, backupKeep }: BackupChoice): StoredFlags {
  return {
    'backup-dir': backupDir,
    'backup-interval': backupInterval === undefined ? undefined : formatInterval(backupInterval),
    'backup-keep': backupKeep,
  };
}

function choiceIn(flags: StoredFlags, dataDir: string): BackupChoice {
  const read = <T>(name: string, parse: (value: unknown) => T | undefined): T | undefined =>
    readFlag(dataDir, flags, name, parse);
  return {
    backupDir: read('backup-dir', (value) => {
      if (typeof value !== 'string' || value === '') return undefined;
      const problem = pathProblem(value)?.replace(/\.$/, '');
      if (problem === undefined) return resolve(dataDir, value);
      throw invalidSettings(dataDir, `"backup-dir" is ${JSON.stringify(value)}. ${problem}`);
    }),
    backupInterval: read('backup-interval', (value) => {
      const ms = parseDurationMs(String(value)) ?? 0;
      return ms > 0 && ms % 1_000 === 0 ? ms : undefined;
    }),
    backupKeep: read('backup-keep', (value) =>
      /^\d+$/.test(String(value)) && Number(value) >= BACKUP_SETTINGS.backupKeep.min
        ? Number(value)
        : undefined,
    ),
  };
}

/** In the largest unit that divides it. An interval is a whole number of seconds. */
function formatInterval(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms % each === 0) ?? ['s', 1_000];
  return `${Math.ceil(ms / size)}${unit}`;
}
