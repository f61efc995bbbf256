/** Flags and help of `keelson init`. */
import type { Command } from 'commander';
import type { InitOptions } from '../../../setup/machines/init';
import { dataDirOption } from '../../flags/flags';
import { machineApiOptions, membersOption } from '../../flags/machine-flags';

/** Adds `keelson init`. */
export function registerInit(program: Command): void {
  const command = program
    .command('init')
    .description(
      'Set up a cluster on several machines.\n\n' +
        'Writes CAs, a kubeconfig and one bundle per machine, which `keelson serve` runs.',
    )
    .addOption(membersOption().makeOptionMandatory())
    .addOption(dataDirOption('directory to create; must be empty or not exist'))
    .addHelpText(
      'after',
      '\nExample:\n  keelson init --members a=10.0.0.1:2379,b=10.0.0.2:2379,c=10.0.0.3:2379',
    )
    .action(async (flags: InitOptions) => {
      const { runInit } = require('./init') as typeof import('./init');
      await runInit(flags);
    });
  for (const option of machineApiOptions()) command.addOption(option);
}
