/** The settings of one start of `up` or `serve`: its flags, over those that are remembered. */
import { planApiFiles, type ApiFilePlan } from './api-file-plan';
import { planBackups, type BackupPlan } from './backups/backup-plan';
import type { ClusterOptions } from './options';

/** What is in force for one run. */
export interface StartPlan<Options extends ClusterOptions = ClusterOptions> {
  /** The options for the child processes. */
  readonly options: Options;
  readonly backups: BackupPlan;
  readonly apiFiles: ApiFilePlan;
  /** Stores the flags in the data directory, which the caller has locked. */
  remember(warn: (line: string) => void): void;
}

/** Changes nothing. Throws a `CommandError` for flags that conflict, or an invalid file. */
export function planStart<Options extends ClusterOptions>(given: Options): StartPlan<Options> {
  const backups = planBackups(given.dataDir, given);
  const apiFiles = planApiFiles(given.dataDir, given);
  return {
    options: { ...given, ...apiFiles.options, backupDir: backups.schedule?.directory },
    backups,
    apiFiles,
    remember: (warn) => {
      backups.remember(warn);
      apiFiles.remember(warn);
    },
  };
}
