/** Flags that several commands share. */
import { Option } from 'commander';
import { LOG_LEVELS } from '../../base/node';
import { RETENTION_SETTINGS } from '../../runtime/settings';
import { addressList } from './parsers';
import { flagsOf } from './setting-flags';

/** Where clusters live if `--data-dir` does not say so. */
export const DEFAULT_DATA_DIR = '.keelson';

/** What {@link RetentionOptions} are set by. */
export function retentionOptions(): readonly Option[] {
  return flagsOf(RETENTION_SETTINGS);
}

/** The directory of a cluster. */
export function dataDirOption(what = 'cluster data directory'): Option {
  return new Option('--data-dir <dir>', what).default(DEFAULT_DATA_DIR);
}

/** The flags of {@link LogOptions}. */
export function logOptions(level: (typeof LOG_LEVELS)[number] = 'info'): readonly Option[] {
  return [
    new Option('--log-level <level>', 'minimum log level').choices([...LOG_LEVELS]).default(level),
    new Option('--log-format <format>', 'log format').choices(['human', 'json']).default('human'),
  ];
}

/** The flags of {@link StoreOptions}. */
export function storeOptions(): readonly Option[] {
  return [
    dataDirOption('cluster data directory to read endpoints and certificates from'),
    new Option(
      '--endpoints <host:port,...>',
      'replica endpoints, instead of --data-dir; requires --ca, --cert, --key and --peer-name',
    ).argParser(addressList),
    new Option('--ca <file>', "the store's CA certificate (PEM)"),
    new Option('--cert <file>', 'client certificate for the store (PEM)'),
    new Option('--key <file>', 'private key for --cert (PEM)'),
    new Option(
      '--peer-name <name>',
      'DNS name to verify in replica certificates: peer.<cluster id>',
    ),
    new Option(
      '--insecure-plaintext',
      'connect to the store without TLS: anyone who can reach its port has full access',
    ),
  ];
}

/** `--output`: the human-readable format by default, or JSON. */
export function outputOption(human: 'text' | 'table' = 'text'): Option {
  return new Option('-o, --output <format>', 'output format')
    .choices([human, 'json'])
    .default(human);
}
