/** Flags that several commands share. */
import { Option } from 'commander';
import {
  DATA_DIR_VARIABLE,
  RUN_DIR_VARIABLE,
  STEP_VARIABLE,
  UP_SETTINGS,
} from '../../setup/settings/cluster-settings';
import { STORE_CLIENT_SETTINGS } from '../../setup/settings/store-settings';
import { fileList } from './parsers';
import { flagsOf } from './setting-flags';

/** `--data-dir`. Under `explore` or a campaign it defaults to the run's cluster, not the folder's. */
export function dataDirOption(what = 'cluster data directory'): Option {
  const { env } = process;
  const ofRun = (env[STEP_VARIABLE] || env[RUN_DIR_VARIABLE]) && env[DATA_DIR_VARIABLE];
  return new Option('--data-dir <dir>', what).default(ofRun || UP_SETTINGS.dataDir.default);
}

/** The flags of {@link StoreOptions}. */
export function storeOptions(): readonly Option[] {
  return [
    dataDirOption('cluster data directory to read endpoints and certificates from'),
    ...flagsOf(STORE_CLIENT_SETTINGS),
  ];
}

/** The flags of {@link storeOptions} and a login, for the commands that a person runs. */
export function storeUserOptions(): readonly Option[] {
  return [
    ...storeOptions(),
    new Option('--user <name[:password]>', 'user of the store, if authentication is enabled'),
    new Option('--password <password>', 'password for --user').env('KEELSON_PASSWORD'),
  ];
}

/** `--manifests`. Its help text begins with `condition`. */
export function manifestsOption(condition = ''): Option {
  return new Option(
    '--manifests <path>',
    `${condition}file, folder or - (stdin) to install at start, which resets keep; repeatable`,
  ).argParser(fileList);
}

/** `--output`: the human-readable format by default, or JSON. */
export function outputOption(human: 'text' | 'table' = 'text'): Option {
  return new Option('-o, --output <format>', 'output format')
    .choices([human, 'json'])
    .default(human);
}
