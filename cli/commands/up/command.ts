/** Flags and help of `keelson up`. */
import type { Command } from 'commander';
import type { ClusterOptions } from '../../../runtime/cluster/options';
import { apiFileOptions } from '../../flags/api-flags';
import { storageOptions } from '../../flags/etcd-flags';
import {
  accessOptions,
  dataDirOption,
  DEFAULT_API_PORT,
  logOptions,
  retentionOptions,
} from '../../flags/flags';
import { host, nameList, port, replicaCount, wholeNumber } from '../../flags/parsers';

/** Adds `keelson up`. */
export function registerUp(program: Command): void {
  const command = program
    .command('up')
    .description(
      'Run a cluster on this machine until it is stopped; its data stays for the next time.\n\n' +
        'Starts replica processes and API servers, restarts those that die, and prints the ' +
        'line that points kubectl at them. Stop it with Control-C or SIGTERM.',
    )
    .option(
      '--replicas <n>',
      'how many replicas of the store: 1, 3, 5 or 7; chosen once for a directory (default: 3)',
      replicaCount,
    )
    .option(
      '--apiservers <n>',
      'how many API servers; 0 runs the store alone, for keelson migrate',
      wholeNumber(0, 16),
      1,
    )
    .addOption(dataDirOption('where everything is kept'))
    .option(
      '--port <port>',
      'port of the first API server; the others follow, and after them, if there are several, ' +
        'a front port for all; 0 takes any free ones',
      port,
      DEFAULT_API_PORT,
    )
    .option('--kubeconfig <file>', 'where to write the kubeconfig (default: in the data directory)')
    .option('--no-restart', 'leave a process that dies dead')
    .option(
      '--bind-address <host>',
      'address the API servers listen on; replicas stay on loopback',
      host,
      '127.0.0.1',
    )
    .option(
      '--tls-san <name>',
      "further host name or IP for the API servers' certificate; may be repeated",
      nameList,
    )
    .option('--token-file <file>', 'static bearer tokens: lines of token,user,uid[,"group,..."]')
    .addHelpText(
      'after',
      '\nWhile it runs, DIR/up.json tells what runs: names, roles, process ids, addresses.\n' +
        'What the processes say is in DIR/logs/. Two clusters at once need two directories and\n' +
        'two ports:  keelson up --data-dir other --port 0',
    )
    .action(async (flags: ClusterOptions) => {
      const { runUp } = require('./up') as typeof import('./up');
      await runUp(flags);
    });
  const shared = [
    ...storageOptions(),
    ...accessOptions(),
    ...apiFileOptions(),
    ...retentionOptions(),
    ...logOptions(),
  ];
  for (const option of shared) {
    command.addOption(option);
  }
}
