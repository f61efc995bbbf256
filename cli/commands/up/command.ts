/** Flags and help of `keelson up`. */
import { Option, type Command } from 'commander';
import {
  BACKUP_SETTINGS,
  FORGET_SETTINGS,
  LOG_SETTINGS,
  SERVING_SETTINGS,
  UP_SETTINGS,
} from '../../../setup/settings/cluster-settings';
import { STORAGE_SETTINGS } from '../../../setup/settings/settings';
import { DATA_SETTINGS, SLOW_SETTINGS } from '../../../setup/settings/store-settings';
import { apiOptionGroups, imageOptions } from '../../flags/api-flags';
import { manifestsOption } from '../../flags/flags';
import { withPullVariable } from '../../flags/pull-variable';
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
        'it with Ctrl-C, SIGTERM or keelson down; data persists across runs. The data directory ' +
        'remembers most flags in keelson-settings.json, but none that widens access.',
    )
    .option('-d, --detach', 'run in the background, and return once the cluster is ready')
    .addHelpText(
      'after',
      '\nDIR/up.json lists the running processes with their roles, PIDs and addresses.\n' +
        'Logs are in DIR/logs/. A second cluster needs its own directory and port:\n' +
        '  keelson up --data-dir other --port 0',
    )
    .action(async (flags: UpFlags) => {
      const { runUp } = require('./up') as typeof import('./up');
      await runUp(
        flags.memory === true ? withPullVariable(flags) : flags,
        (name) => command.getOptionValueSource(name) === 'cli',
      );
    });
  const tied = new Option(
    '--exit-on-stdin-close',
    'stop when standard input ends, so that a pipe ties the cluster to its parent process',
  ).conflicts('detach');
  const options = [...flagsOf(UP_SETTINGS), tied, ...flagsOf(SERVING_SETTINGS)];
  for (const option of options) command.addOption(option);
  addOptionGroups(command, {
    'In memory': memoryOptions(),
    'Remembered settings': flagsOf(FORGET_SETTINGS),
    Backups: flagsOf(BACKUP_SETTINGS),
    'Quota and history': flagsOf(DATA_SETTINGS),
    ...apiOptionGroups(),
    'External etcd': flagsOf(STORAGE_SETTINGS),
    Logging: flagsOf({ ...LOG_SETTINGS, ...SLOW_SETTINGS }),
  });
}

function memoryOptions(): readonly Option[] {
  const durable = Object.keys({
    ...STORAGE_SETTINGS,
    ...DATA_SETTINGS,
    ...SLOW_SETTINGS,
    ...BACKUP_SETTINGS,
    ...FORGET_SETTINGS,
  });
  return [
    new Option(
      '--memory',
      'run one process that keeps its data in memory, for tests; enables keelson reset and fault',
    ).conflicts(['replicas', 'apiservers', 'restart', ...durable]),
    manifestsOption('with --memory: '),
    ...imageOptions(),
  ];
}
