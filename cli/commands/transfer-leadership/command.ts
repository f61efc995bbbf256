/** Flags and help of `keelson transfer-leadership`. */
import type { Command } from 'commander';
import { outputOption, storeUserOptions } from '../../flags/flags';
import { memberName } from '../../flags/parsers';
import type { TransferFlags } from './transfer';

/** Adds `keelson transfer-leadership`. */
export function registerTransfer(program: Command): void {
  const command = program
    .command('transfer-leadership')
    .description(
      'Transfer leadership to another replica.\n\n' +
        'Writes pause for a few milliseconds but do not fail. A leader does this automatically ' +
        'on graceful shutdown.',
    )
    .option('--to <name>', 'target replica (default: chosen by the leader)', memberName)
    .addOption(outputOption())
    .addHelpText(
      'after',
      '\nExits with 1, and keeps the current leader, if the target does not take over\n' +
        'within an election timeout.',
    )
    .action(async (flags: TransferFlags) => {
      const { runTransfer } = require('./transfer') as typeof import('./transfer');
      await runTransfer(flags);
    });
  for (const option of storeUserOptions()) command.addOption(option);
}
