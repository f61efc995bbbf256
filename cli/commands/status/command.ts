/** Flags and help of `keelson status`. */
import type { Command } from 'commander';
import { outputOption, storeOptions } from '../../flags/flags';
import type { StatusFlags } from './status';

/** Adds `keelson status`. */
export function registerStatus(program: Command): void {
  const command = program
    .command('status')
    .description('Show each replica: its role, term, indexes, revision and size.')
    .addOption(outputOption('table'))
    .addHelpText(
      'after',
      '\nThe exit code is 1 when so many replicas cannot be reached that the store stands still.',
    )
    .action(async (flags: StatusFlags) => {
      const { runStatus } = require('./status') as typeof import('./status');
      await runStatus(flags);
    });
  for (const option of storeOptions()) command.addOption(option);
}
