/** Help of `keelson etcd`. Its flags are etcd's, which commander cannot parse. */
import type { Command } from 'commander';

/** Adds `keelson etcd`. */
export function registerEtcd(program: Command): void {
  program
    .command('etcd')
    .description("Run a store member with etcd's settings.")
    .argument('[flags...]')
    .allowUnknownOption()
    .helpOption(false)
    .addHelpText('after', '\nRun `keelson etcd --help` for the flags.')
    .action(async (args: string[]) => {
      await (require('./etcd') as typeof import('./etcd')).runEtcd(args);
    });
}
