/** Flags and help of `keelson verify`. */
import type { Command } from 'commander';

/** Adds `keelson verify`. */
export function registerVerify(program: Command): void {
  program
    .command('verify <dir>')
    .description(
      'Read all that a stopped member has stored, and say whether it is sound.\n\n' +
        "DIR is a member's own directory, or that of a cluster, whose members are checked in turn.",
    )
    .addHelpText('after', '\nThe exit code is 1 if a member is damaged, or runs.')
    .action(async (directory: string) => {
      await (require('./verify') as typeof import('./verify')).runVerify(directory);
    });
}
