/** Flags and help of `keelson serve`. */
import type { Command } from 'commander';
import type { MachineOptions } from '../../../runtime/cluster/machines/machine-processes';
import { apiOptionGroups } from '../../flags/api-flags';
import { backupOptions } from '../../flags/backup-flags';
import { logOptions, retentionOptions } from '../../flags/flags';
import { replicaNetworkOptions } from '../../flags/machine-flags';
import { address } from '../../flags/parsers';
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
      '--api-listen <host:port>',
      "API server's listen address, if not the advertised one",
      address,
    )
    .action(async (flags: MachineOptions) => {
      const { runServe } = require('./serve') as typeof import('./serve');
      await runServe(flags);
    });
  addOptionGroups(command, {
    Replica: replicaNetworkOptions(),
    Backups: backupOptions(),
    'Quota, history and format': retentionOptions(),
    ...apiOptionGroups(),
    Logging: logOptions(),
  });
}
