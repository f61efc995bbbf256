/** `keelson migrate` on the command line. */
import type { Command } from 'commander';
import { ETCD_TLS_SETTINGS } from '../../../setup/settings/settings';
import { flagsOf } from '../../flags/setting-flags';
import type { MigrateFlags } from './migrate';

/** Adds the command. */
export function registerMigrate(program: Command): void {
  const command = program
    .command('migrate')
    .description(
      "Copy a cluster's objects to or from etcd.\n\n" +
        'Stop all API servers on both sides first. Every object gets a higher revision than any ' +
        'client has seen, so clients relist and resourceVersions never go backwards.',
    )
    .requiredOption('--from <store>', 'source: keelson:DIR, or etcd URLs (http://host:port,...)')
    .requiredOption('--to <store>', 'target, in the same format; must contain no objects')
    .option('--begin-anew', 'delete the keys that an interrupted migration wrote, then migrate')
    .addHelpText(
      'after',
      '\nDIR is the data directory of a cluster running without API servers:\n' +
        '  keelson up --apiservers 0 &\n' +
        '  keelson migrate --from keelson:.keelson --to http://127.0.0.1:2379\n' +
        'Then stop it and restart on etcd, keeping its certificates and users:\n' +
        '  keelson up --storage=etcd --etcd-servers=http://127.0.0.1:2379\n\n' +
        'The --etcd-* flags apply to whichever side is etcd.',
    )
    .action(async (flags: MigrateFlags) => {
      await (require('./migrate') as typeof import('./migrate')).runMigrate(flags);
    });
  for (const option of flagsOf(ETCD_TLS_SETTINGS)) command.addOption(option);
}
