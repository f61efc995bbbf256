/** Flags that several commands share. */
import { Option } from 'commander';
import { LOG_LEVELS } from '../../base/node';
import { addressList, trueOrFalse, wholeNumber } from './parsers';

/** Where clusters live if `--data-dir` does not say so. */
export const DEFAULT_DATA_DIR = '.keelson';
/** The API server's port, as other local clusters have it. */
export const DEFAULT_API_PORT = 6443;

/** What {@link RetentionOptions} are set by. */
export function retentionOptions(): readonly Option[] {
  return [
    new Option(
      '--quota-bytes <n>',
      'size of a replica above which the store refuses writes that grow it, until there is room ' +
        'again (default: 2 GiB)',
    ).argParser(wholeNumber(1024 ** 2, Number.MAX_SAFE_INTEGER)),
    new Option(
      '--compaction-keep-revisions <n>',
      'keep the history of so many revisions (default: that of the last 5 minutes)',
    ).argParser(wholeNumber(0, Number.MAX_SAFE_INTEGER)),
  ];
}

/** What {@link AccessOptions} are set by. */
export function accessOptions(): readonly Option[] {
  return [
    new Option('--authorization-mode <mode>', 'RBAC, or AlwaysAllow: everybody may do everything')
      .choices(['RBAC', 'AlwaysAllow'])
      .default('RBAC'),
    new Option(
      '--anonymous-auth <bool>',
      'whether requests without a credential are served, as system:anonymous',
    )
      .argParser(trueOrFalse)
      .default(true),
  ];
}

/** The directory of a cluster. */
export function dataDirOption(what = 'directory of the cluster'): Option {
  return new Option('--data-dir <dir>', what).default(DEFAULT_DATA_DIR);
}

/** The flags of {@link LogOptions}. */
export function logOptions(): readonly Option[] {
  return [
    new Option('--log-level <level>', 'how much to log').choices([...LOG_LEVELS]).default('info'),
    new Option('--log-format <format>', 'form of log lines')
      .choices(['human', 'json'])
      .default('human'),
  ];
}

/** The flags of {@link StoreOptions}. */
export function storeOptions(): readonly Option[] {
  return [
    dataDirOption('find the store, and the certificates for it, in this cluster directory'),
    new Option(
      '--endpoints <host:port,...>',
      'ask these replicas instead of those of --data-dir; needs --ca, --cert, --key and --peer-name',
    ).argParser(addressList),
    new Option('--ca <file>', "the store's authority (PEM)"),
    new Option('--cert <file>', 'certificate to show to the store (PEM)'),
    new Option('--key <file>', 'key of --cert (PEM)'),
    new Option(
      '--peer-name <name>',
      "DNS name that every replica's certificate has: peer.<cluster id>",
    ),
    new Option(
      '--insecure-plaintext',
      'speak to the store without TLS: anyone who reaches its port can read and write everything',
    ),
  ];
}

/** `--output`: the human-readable format by default, or JSON. */
export function outputOption(human: 'text' | 'table' = 'text'): Option {
  return new Option('-o, --output <format>', 'output format')
    .choices([human, 'json'])
    .default(human);
}
