/** Flags and help of `keelson apiserver`. */
import type { Command } from 'commander';
import type { StartApiServerOptions } from '../../../runtime/apiserver/start-apiserver';
import { LOG_SETTINGS } from '../../../setup/settings/cluster-settings';
import type { LogOptions } from '../../../setup/settings/options';
import {
  FRONT_PROXY_SETTINGS,
  SERVER_SETTINGS,
  STORAGE_SETTINGS,
} from '../../../setup/settings/settings';
import { apiOptionGroups } from '../../flags/api-flags';
import { storeOptions } from '../../flags/flags';
import { flagsOf } from '../../flags/setting-flags';
import { addOptionGroups } from '../../output/help';

/** Adds `keelson apiserver`. */
export function registerApiServer(program: Command): void {
  const command = program
    .command('apiserver')
    .description(
      'Run a single API server.\n\n' +
        "`keelson up` normally does this. The store's endpoints and certificates come from " +
        '--data-dir or from flags. Any number of API servers can share one store.',
    )
    .action(async (flags: StartApiServerOptions & LogOptions) => {
      const { runApiServer } = require('./apiserver') as typeof import('./apiserver');
      await runApiServer(flags);
    });
  for (const option of flagsOf(SERVER_SETTINGS)) command.addOption(option);
  addOptionGroups(command, {
    Store: storeOptions(),
    'External etcd': flagsOf(STORAGE_SETTINGS),
    ...apiOptionGroups(),
    Aggregation: flagsOf(FRONT_PROXY_SETTINGS),
    Logging: flagsOf(LOG_SETTINGS),
  });
}
