/** Flags and help of `keelson serve`. */
import type { Command } from 'commander';
import type { MachineOptions } from '../../../runtime/cluster/machines/machine-processes';
import {
  BACKUP_SETTINGS,
  FILE_OFF_SETTINGS,
  LOG_SETTINGS,
} from '../../../runtime/cluster-settings';
import {
  REPLICA_NETWORK_SETTINGS,
  DATA_SETTINGS,
  SLOW_SETTINGS,
} from '../../../runtime/store-settings';
import { apiOptionGroups } from '../../flags/api-flags';
import { address, wholeNumber } from '../../flags/parsers';
import { flagsOf } from '../../flags/setting-flags';
import { addOptionGroups } from '../../output/help';

/** Adds `keelson serve`. */
export function registerServe(program: Command): void {
  const command = program
    .command('serve')
    .description(
      'Run one machine of a cluster from its bundle.\n\n' +
        'Starts a replica and an API server, restarts them if they exit, and logs to stderr. ' +
        'Exits with 10 if the member is removed.',
    )
    .requiredOption(
      '--data-dir <dir>',
      "this machine's bundle from keelson init; also holds its data",
    )
    .option(
      '--apiservers <n>',
      'number of API servers; 0 runs only the store',
      wholeNumber(0, 1),
      1,
    )
    .option(
      '--api-listen <host:port>',
      "API server's listen address, if not the advertised one",
      address,
    )
    .action(async (flags: MachineOptions) => {
      const { runServe } = require('./serve') as typeof import('./serve');
      await runServe(flags);
    });
  addOptionGroups(command, {
    Replica: flagsOf(REPLICA_NETWORK_SETTINGS),
    Backups: flagsOf(BACKUP_SETTINGS),
    'Quota, history and format': flagsOf(DATA_SETTINGS),
    ...apiOptionGroups(FILE_OFF_SETTINGS),
    Logging: flagsOf({ ...LOG_SETTINGS, ...SLOW_SETTINGS }),
  });
}
