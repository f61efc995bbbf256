/** `keelson migrate` on the command line. */
import type { Command } from 'commander';
import { etcdOptions } from '../../flags/etcd-flags';
import type { MigrateFlags } from './migrate';

/** Adds the command. */
export function registerMigrate(program: Command): void {
  const command = program
    .command('migrate')
    .description(
      'Copy the objects of a cluster between replicas of keelson and an etcd, either way.\n\n' +
        'No API server may run on either side meanwhile. Every object gets a revision above all ' +
        'that clients have seen, so they read anew and never go back.',
    )
    .requiredOption('--from <store>', 'keelson:DIR, or http://host:port,... of an etcd')
    .requiredOption('--to <store>', 'the same, without objects')
    .option('--begin-anew', 'delete first what an interrupted migration has left there')
    .addHelpText(
      'after',
      '\nDIR is the directory of a cluster that runs without API servers:\n' +
        '  keelson up --apiservers 0 &\n' +
        '  keelson migrate --from keelson:.keelson --to http://127.0.0.1:2379\n' +
        'Then stop it, and go on with the same certificates and users:\n' +
        '  keelson up --storage=etcd --etcd-servers=http://127.0.0.1:2379\n' +
        '\nThe --etcd flags are for whichever side is an etcd.',
    )
    .action(async (flags: MigrateFlags) => {
      await (require('./migrate') as typeof import('./migrate')).runMigrate(flags);
    });
  for (const option of etcdOptions()) command.addOption(option);
}
