/** Flags and help of `keelson serve`. */
import type { Command } from 'commander';
import type { MachineOptions } from '../../../supervisor/machines/machine-processes';
import {
  BACKUP_SETTINGS,
  FORGET_SETTINGS,
  LOG_SETTINGS,
  MACHINE_SETTINGS,
} from '../../../setup/settings/cluster-settings';
import {
  REPLICA_NETWORK_SETTINGS,
  DATA_SETTINGS,
  SLOW_SETTINGS,
} from '../../../setup/settings/store-settings';
import { apiOptionGroups } from '../../flags/api-flags';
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
    .action(async (flags: MachineOptions) => {
      const { runServe } = require('./serve') as typeof import('./serve');
      await runServe(flags, (name) => command.getOptionValueSource(name) === 'cli');
    });
  for (const option of flagsOf(MACHINE_SETTINGS)) command.addOption(option);
  addOptionGroups(command, {
    Replica: flagsOf(REPLICA_NETWORK_SETTINGS),
    'Remembered settings': flagsOf(FORGET_SETTINGS),
    Backups: flagsOf(BACKUP_SETTINGS),
    'Quota and history': flagsOf(DATA_SETTINGS),
    ...apiOptionGroups(),
    Logging: flagsOf({ ...LOG_SETTINGS, ...SLOW_SETTINGS }),
  });
}
