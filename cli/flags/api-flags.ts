/** Flags of an API server; `keelson up` hands them on to each of its own. */
import { Option } from 'commander';
import { commaList, wholeNumber } from './parsers';

/** The flags of {@link ApiFileOptions}; the names are those of kube-apiserver. */
export function apiFileOptions(): readonly Option[] {
  return [
    new Option(
      '--encryption-provider-config <file>',
      'EncryptionConfiguration for encryption at rest; reloaded on change',
    ),
    new Option(
      '--audit-log-path <file>',
      'audit log file, or - for stdout; requires --audit-policy-file',
    ),
    new Option('--audit-policy-file <file>', 'audit policy file'),
    new Option('--audit-log-maxsize <megabytes>', 'rotate the audit log at this size')
      .argParser(wholeNumber(1, 1_000_000))
      .default(100),
    new Option('--audit-log-maxbackup <n>', 'rotated audit logs to keep; 0 keeps all')
      .argParser(wholeNumber(0, 1_000_000))
      .default(0),
  ];
}

/** The flags of {@link ApiFeatureOptions}; the names are those of Kubernetes. */
export function apiFeatureOptions(): readonly Option[] {
  return [
    new Option(
      '--enable-admission-plugins <names>',
      'comma-separated admission plugins to run in addition to the default ones',
    ).argParser(commaList),
    new Option(
      '--disable-admission-plugins <names>',
      'comma-separated default admission plugins to turn off',
    ).argParser(commaList),
    new Option(
      '--controllers <names>',
      "comma-separated controllers: '*' runs all, 'name' adds one, '-name' removes one (default: *)",
    ).argParser(commaList),
    new Option('--enable-faults', 'allow `keelson fault`; for test clusters only'),
    new Option(
      '--allow-undecodable',
      'start although some stored objects cannot be decrypted; reads of those fail',
    ),
    new Option(
      '--service-cluster-ip-range <cidr>',
      'range of Service cluster IPs; two with a comma for dual stack (default: 10.96.0.0/12)',
    ),
    new Option(
      '--service-address <namespace/name=host:port>',
      'where the Service of a webhook or APIService runs; repeatable',
    ).argParser(commaList),
  ];
}
