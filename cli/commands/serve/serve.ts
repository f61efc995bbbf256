/** `keelson serve`: runs a machine in the foreground. */
import { serverArguments } from '../../../base/node/inheritance';
import {
  machineContext,
  type MachineOptions,
} from '../../../runtime/cluster/machines/machine-processes';
import { startMachine } from '../../../runtime/cluster/machines/start-machine';
import { checkProcessOptions } from '../../../runtime/cluster/preparation';
import { planSettings } from '../../flags/remembered/plan-settings';
import { STORABLE } from '../../flags/remembered/rules';
import { unusedServeFlags } from '../../flags/unused-flags';
import { runService } from '../../run-service';

/** Runs until it is stopped or its member is removed. */
export async function runServe(
  given: MachineOptions,
  isGiven: (name: string) => boolean,
): Promise<void> {
  const settings = planSettings(STORABLE.serve, given, isGiven);
  const flags = settings.options;
  const nodeArgs = serverArguments();
  await runService('serve', flags, (context) => {
    const warning = unusedServeFlags(flags);
    if (warning !== undefined) context.logger.warn(warning);
    settings.check((options) => checkProcessOptions(machineContext(options, nodeArgs).options));
    for (const line of settings.summary) context.logger.info(line);
    for (const line of settings.warnings) context.logger.warn(line);
    return startMachine(flags, nodeArgs, context, settings.remember);
  });
}
