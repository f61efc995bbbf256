/** Flags and help of `keelson up`. */
import { Option, type Command } from 'commander';
import { DEFAULT_API_PORT, STORAGE_SETTINGS } from '../../../runtime/settings';
import { apiOptionGroups } from '../../flags/api-flags';
import { backupOptions } from '../../flags/backup-flags';
import { dataDirOption, logOptions, retentionOptions } from '../../flags/flags';
import { port, replicaCount, wholeNumber } from '../../flags/parsers';
import { manifestsOption, servingOptions } from '../../flags/serving-flags';
import { flagsOf } from '../../flags/setting-flags';
import { addOptionGroups } from '../../output/help';
import type { UpFlags } from './up';

/** Adds `keelson up`. */
export function registerUp(program: Command): void {
  const command = program
    .command('up')
    .description(
      'Run a local cluster.\n\n' +
        'Starts replicas and API servers, restarts any that exit, and writes a kubeconfig. Stop ' +
        'it with Ctrl-C, SIGTERM or keelson down; data persists across runs.',
    )
    .option('-d, --detach', 'run in the background, and return once the cluster is ready')
    .option(
      '--replicas <n>',
      'number of store replicas in a new cluster: 1, 3, 5 or 7 (default: 3)',
      replicaCount,
    )
    .option(
      '--apiservers <n>',
      'number of API servers; 0 runs only the store, for keelson migrate',
      wholeNumber(0, 16),
      1,
    )
    .addOption(dataDirOption('directory for data, certificates and logs'))
    .option(
      '--port <port>',
      'port of the first API server; further servers and their load balancer use the next ' +
        'ports; 0 picks free ports',
      port,
      DEFAULT_API_PORT,
    )
    .option('--no-restart', 'do not restart processes that exit')
    .addOption(
      new Option(
        '--exit-on-stdin-close',
        'stop when standard input ends, so that a pipe ties the cluster to its parent process',
      ).conflicts('detach'),
    )
    .addHelpText(
      'after',
      '\nDIR/up.json lists the running processes with their roles, PIDs and addresses.\n' +
        'Logs are in DIR/logs/. A second cluster needs its own directory and port:\n' +
        '  keelson up --data-dir other --port 0',
    )
    .action(async (flags: UpFlags) => {
      const { runUp } = require('./up') as typeof import('./up');
      await runUp(flags);
    });
  for (const option of servingOptions()) command.addOption(option);
  addOptionGroups(command, {
    'In memory': memoryOptions(),
    Backups: backupOptions(),
    'Quota, history and format': retentionOptions(),
    ...apiOptionGroups(),
    'External etcd': flagsOf(STORAGE_SETTINGS),
    Logging: logOptions(),
  });
}

function memoryOptions(): readonly Option[] {
  const durable = [...flagsOf(STORAGE_SETTINGS), ...retentionOptions(), ...backupOptions()].map(
    (each) => each.attributeName(),
  );
  return [
    new Option(
      '--memory',
      'run one process that keeps its data in memory, for tests; enables keelson reset and fault',
    ).conflicts(['replicas', 'apiservers', 'restart', ...durable]),
    manifestsOption('with --memory: '),
  ];
}
