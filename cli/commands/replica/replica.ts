/** `keelson replica`: runs one in the foreground. */
import type { LogOptions } from '../../../runtime/options';
import { startIdentifiedReplica } from '../../../runtime/replica/identified-replica';
import type { StartReplicaOptions } from '../../../runtime/replica/start-replica';
import { unusedReplicaFlags } from '../../flags/unused-flags';
import { tuneReplicaProcess } from '../../replica-process';
import { runService } from '../../run-service';

/** Runs a replica until it is told to stop. */
export async function runReplica(flags: StartReplicaOptions & LogOptions): Promise<void> {
  tuneReplicaProcess();
  await runService(flags.name, flags, (context) => {
    const warning = unusedReplicaFlags(flags);
    if (warning !== undefined) context.logger.warn(warning);
    return startIdentifiedReplica(flags, context);
  });
}
