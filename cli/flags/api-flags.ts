/** Flags of an API server that name files; `keelson up` hands them on to each of its own. */
import { extname, resolve } from 'node:path';
import { Option } from 'commander';
import { wholeNumber } from './flags';

/** Files of an API server, and how much is kept of its audit log. */
export interface ApiFileFlags {
  readonly encryptionProviderConfig?: string;
  readonly auditLogPath?: string;
  readonly auditPolicyFile?: string;
  readonly auditLogMaxsize: number;
  readonly auditLogMaxbackup: number;
}

/** What they are set by; the names are those of kube-apiserver. */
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

/** The same as arguments for the API server `name`; each of several has an audit log of its own. */
export function apiFileArguments(flags: ApiFileFlags, name: string, isOnly: boolean): string[] {
  const { encryptionProviderConfig, auditLogPath, auditPolicyFile } = flags;
  const path = (option: string, file: string | undefined): string[] =>
    file === undefined ? [] : [option, resolve(file)];
  return [
    ...path('--encryption-provider-config', encryptionProviderConfig),
    ...path('--audit-log-path', isOnly ? auditLogPath : withName(auditLogPath, name)),
    ...path('--audit-policy-file', auditPolicyFile),
    ...['--audit-log-maxsize', String(flags.auditLogMaxsize)],
    ...['--audit-log-maxbackup', String(flags.auditLogMaxbackup)],
  ];
}

/** `logs/audit.log` as `logs/audit-apiserver-2.log`. */
function withName(file: string | undefined, name: string): string | undefined {
  if (file === undefined) return undefined;
  const extension = extname(file);
  return `${file.slice(0, file.length - extension.length)}-${name}${extension}`;
}
