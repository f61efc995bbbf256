/** Flags and help of `keelson status`. */
import type { Command } from 'commander';
import { outputOption, storeUserOptions } from '../../flags/flags';
import type { StatusFlags } from './status';

/** Adds `keelson status`. */
export function registerStatus(program: Command): void {
  const command = program
    .command('status')
    .description("Show each replica's role, revision, size and backups.")
    .addOption(outputOption('table'))
    .addHelpText(
      'after',
      '\nExits with 1 if the cluster has no leader, for example because it lost quorum, or if its\nmembers belong to different clusters or foundings.',
    )
    .action(async (flags: StatusFlags) => {
      const { runStatus } = require('./status') as typeof import('./status');
      await runStatus(flags);
    });
  for (const option of storeUserOptions()) command.addOption(option);
}
