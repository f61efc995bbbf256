/** Flags and help of `keelson reset`. */
import { Option, type Command } from 'commander';
import { controlOptions } from '../../flags/control-flags';
import type { ResetFlags } from './reset';

/** Adds `keelson reset`. */
export function registerReset(program: Command): void {
  const command = program
    .command('reset')
    .description(
      'Reset an in-memory server.\n\n' +
        'Restores the objects that it had after start, bypassing finalizers and webhooks, and ' +
        'clears all faults. Works with `keelson up --memory` and `keelson envtest`, never with a ' +
        'durable cluster.',
    )
    .option('--snapshot <id>', 'restore this snapshot instead')
    .addOption(
      new Option('--save', 'do not reset: take a snapshot and print its id').conflicts('snapshot'),
    )
    .action(async (flags: ResetFlags) => {
      await (require('./reset') as typeof import('./reset')).runReset(flags);
    });
  for (const option of controlOptions()) command.addOption(option);
}
