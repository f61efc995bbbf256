/** Flags and help of `keelson verify`. */
import type { Command } from 'commander';

/** Adds `keelson verify`. */
export function registerVerify(program: Command): void {
  program
    .command('verify <dir>')
    .description(
      "Check stopped members' data for corruption.\n\n" +
        "DIR is a member's directory, the --data-dir of `keelson etcd`, or a cluster's data " +
        'directory to check all its members.',
    )
    .addHelpText('after', '\nExits with 1 if a member is corrupt or still running.')
    .action(async (directory: string) => {
      await (require('./verify') as typeof import('./verify')).runVerify(directory);
    });
}
