/** Flags and help of `keelson transfer-leadership`. */
import type { Command } from 'commander';
import { outputOption, storeOptions } from '../../flags/flags';
import { memberName } from '../../flags/parsers';
import type { TransferFlags } from './transfer';

/** Adds `keelson transfer-leadership`. */
export function registerTransfer(program: Command): void {
  const command = program
    .command('transfer-leadership')
    .description(
      'Let another replica lead, without a failed request: writes wait for a few milliseconds.\n\n' +
        'A replica that is stopped does this by itself.',
    )
    .option('--to <name>', 'the replica that is to lead (default: the leader chooses)', memberName)
    .addOption(outputOption())
    .addHelpText(
      'after',
      '\nIf the other replica does not take over within an election timeout, the old leader ' +
        'goes on\nand the exit code is 1.',
    )
    .action(async (flags: TransferFlags) => {
      const { runTransfer } = require('./transfer') as typeof import('./transfer');
      await runTransfer(flags);
    });
  for (const option of storeOptions()) command.addOption(option);
}
