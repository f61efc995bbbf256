/** Flags and help of `keelson top`. */
import { Option, type Command } from 'commander';
import { storeUserOptions } from '../../flags/flags';
import type { TopFlags } from './top';

/** Adds `keelson top`. */
export function registerTop(program: Command): void {
  const columns = ['requests', 'in', 'out', 'scanned', 'watches', 'slow', 'rejected'];
  const command = program
    .command('top')
    .description('Show which clients and keys load the store.')
    .addOption(new Option('--sort <column>', 'sort the tables (default: by work)').choices(columns))
    .option('--once', 'print one sample, also on a terminal')
    .option('--json', 'print one sample as JSON, with all rows')
    .addHelpText('after', '\nWith authentication enabled, it requires the root role.')
    .action(async (flags: TopFlags) => {
      const { runTop } = require('./top') as typeof import('./top');
      await runTop(flags);
    });
  for (const option of storeUserOptions()) command.addOption(option);
}
