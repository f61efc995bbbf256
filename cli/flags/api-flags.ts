/** Flags of an API server that name files; `keelson up` hands them on to each of its own. */
import { Option } from 'commander';
import { wholeNumber } from './parsers';

/** The flags of {@link ApiFileOptions}; the names are those of kube-apiserver. */
export function apiFileOptions(): readonly Option[] {
  return [
    new Option(
      '--encryption-provider-config <file>',
      'EncryptionConfiguration for encryption at rest; reloaded on change',
    ),
    new Option('--audit-log-path <file>', 'audit log file; requires --audit-policy-file'),
    new Option('--audit-policy-file <file>', 'audit policy file'),
    new Option('--audit-log-maxsize <megabytes>', 'rotate the audit log at this size')
      .argParser(wholeNumber(1, 1_000_000))
      .default(100),
    new Option('--audit-log-maxbackup <n>', 'rotated audit logs to keep; 0 keeps all')
      .argParser(wholeNumber(0, 1_000_000))
      .default(0),
  ];
}
