/** Flags and help of `keelson du`. */
import { Option, type Command } from 'commander';
import { storeUserOptions } from '../../flags/flags';
import { wholeNumber } from '../../flags/parsers';
import type { DuFlags } from './du';

/** Adds `keelson du`. */
export function registerDu(program: Command): void {
  const backup = new Option('--backup <file>', 'read a backup of keelson or etcd instead');
  const command = program
    .command('du')
    .description('Show what fills the store, by key prefix.')
    .argument('[prefix]', 'count only these keys, all of which the user must be allowed to read')
    .option('--depth <levels>', 'levels below the prefix to tell apart', wholeNumber(1, 100), 1)
    .option('--separator <text>', 'what ends a level of a key', '/')
    .option('--limit <rows>', 'rows of each table', wholeNumber(1, 1_000), 10)
    .addOption(backup.conflicts(['endpoints', 'dataDir']))
    .option('--skip-hash-check', "with --backup: accept etcd's database without a checksum")
    .option('--json', 'print JSON')
    .action(async (prefix: string | undefined, flags: DuFlags) => {
      const { runDu } = require('./du') as typeof import('./du');
      await runDu({ ...flags, prefix });
    });
  for (const option of storeUserOptions()) command.addOption(option);
}
