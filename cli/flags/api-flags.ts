/** Flags of an API server that name files; `keelson up` hands them on to each of its own. */
import { Option } from 'commander';
import { wholeNumber } from './parsers';

/** The flags of {@link ApiFileOptions}; the names are those of kube-apiserver. */
export function apiFileOptions(): readonly Option[] {
  return [
    new Option(
      '--encryption-provider-config <file>',
      'which resources are encrypted in the store, and the keys; read again when it changes',
    ),
    new Option('--audit-log-path <file>', 'write down requests there; needs --audit-policy-file'),
    new Option('--audit-policy-file <file>', 'which requests, and how much of each'),
    new Option('--audit-log-maxsize <megabytes>', 'begin another file when it has this size')
      .argParser(wholeNumber(1, 1_000_000))
      .default(100),
    new Option('--audit-log-maxbackup <n>', 'how many full files are kept; 0 for all')
      .argParser(wholeNumber(0, 1_000_000))
      .default(0),
  ];
}
