/** `keelson replica`: runs one in the foreground. */
import { planBackups } from '../../../backup/schedule/backup-plan';
import type { LogOptions } from '../../../setup/settings/options';
import { startIdentifiedReplica } from '../../../runtime/replica/identified-replica';
import type { StartReplicaOptions } from '../../../runtime/replica/start-replica';
import { unusedReplicaFlags } from '../../flags/unused-flags';
import { tuneReplicaProcess } from '../../../runtime/process-tuning';
import { runService } from '../../run-service';

/** Runs a replica until it is told to stop. */
export async function runReplica(flags: StartReplicaOptions & LogOptions): Promise<void> {
  tuneReplicaProcess();
  await runService(flags.name, flags, (context) => {
    const warning = unusedReplicaFlags(flags);
    if (warning !== undefined) context.logger.warn(warning);
    return startIdentifiedReplica(withBackupDir(flags), context);
  });
}

/** A member of the cluster in `--data-dir` knows that cluster's backups without the flag (S92). */
function withBackupDir(flags: StartReplicaOptions): StartReplicaOptions {
  if (flags.backupDir !== undefined || flags.members !== undefined) return flags;
  const { schedule } = planBackups(flags.dataDir, {});
  return schedule === undefined ? flags : { ...flags, backupDir: schedule.directory };
}
