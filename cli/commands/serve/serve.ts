/** `keelson serve`: runs a machine in the foreground. */
import { serverArguments } from '../../../base/node/process/inheritance';
import {
  machineContext,
  type MachineOptions,
} from '../../../supervisor/machines/machine-processes';
import { startMachine } from '../../../supervisor/machines/start-machine';
import { checkProcessOptions } from '../../../supervisor/preparation';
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
