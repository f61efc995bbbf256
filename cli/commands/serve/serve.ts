/** `keelson serve`: runs a machine in the foreground. */
import { serverArguments } from '../../../base/node/inheritance';
import type { MachineOptions } from '../../../runtime/cluster/machines/machine-processes';
import { startMachine } from '../../../runtime/cluster/machines/start-machine';
import { unusedServeFlags } from '../../flags/unused-flags';
import { runService } from '../../run-service';

/** Runs until it is stopped or its member is removed. */
export async function runServe(flags: MachineOptions): Promise<void> {
  const nodeArgs = serverArguments();
  await runService('serve', flags, (context) => {
    const warning = unusedServeFlags(flags);
    if (warning !== undefined) context.logger.warn(warning);
    return startMachine(flags, nodeArgs, context);
  });
}
