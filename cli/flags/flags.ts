/**
 * What flags may say, and the sentence for one that says something else. Commander adds which flag
 * it was. Flags that several commands share are declared here, so that they read the same.
 */
import { InvalidArgumentError, Option } from 'commander';
import { isHexId } from '../../base/encoding/hex-id';
import { LOG_LEVELS, parseAddress, type LogFormat, type LogLevel } from '../../base/node';
import type { SortTarget } from '../../store';

/** Where clusters live if `--data-dir` does not say so. */
export const DEFAULT_DATA_DIR = '.keelson';
/** The API server's port, as other local clusters have it. */
export const DEFAULT_API_PORT = 6443;

/** Flags about what a process says of itself. */
export interface LogFlags {
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** Flags about how much a replica keeps; `keelson up` hands them on. */
export interface KeepFlags {
  readonly quotaBytes?: number;
  readonly compactionKeepRevisions?: number;
}

/** Flags about who may do what; `keelson up` hands them on. */
export interface AccessFlags {
  readonly authorizationMode: 'RBAC' | 'AlwaysAllow';
  readonly anonymousAuth: boolean;
}

/** Flags that find a store and prove who asks. */
export interface StoreFlags {
  readonly dataDir: string;
  readonly endpoints?: readonly string[];
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly peerName?: string;
  readonly insecurePlaintext?: boolean;
}

/** A whole number in a range. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < min || value > max) {
      throw new InvalidArgumentError(`It has to be a whole number from ${min} to ${max}.`);
    }
    return value;
  };
}

/** One of the words of a table, in any case: etcdctl has them in capitals. */
function wordOf<T>(words: Readonly<Record<string, T>>): (text: string) => T {
  const names = Object.keys(words);
  const sentence = `It has to be ${names.slice(0, -1).join(', ')} or ${String(names.at(-1))}.`;
  return (text) => {
    const name = text.toLowerCase();
    if (!Object.hasOwn(words, name)) throw new InvalidArgumentError(sentence);
    return words[name] as T;
  };
}

/** What a list is sorted by, in the words of etcdctl. */
export const sortTarget = wordOf({
  key: 'key',
  version: 'version',
  create: 'createRevision',
  modify: 'modRevision',
  value: 'value',
} as const satisfies Record<string, SortTarget>);

/** How it is sorted. */
export const sortOrder = wordOf({ ascend: 'ascending', descend: 'descending' } as const);

/** A port; 0 asks for any that is free. */
export const port = wholeNumber(0, 65_535);

/** How many replicas: an odd number, since an even one tolerates no more failures. */
export function replicaCount(text: string): number {
  const value = Number(text);
  if (![1, 3, 5, 7].includes(value)) {
    throw new InvalidArgumentError('It has to be 1, 3, 5 or 7.');
  }
  return value;
}

/** `host:port`. */
export function address(text: string): string {
  if (parseAddress(text) === undefined) {
    throw new InvalidArgumentError('It has to be host:port, with IPv6 hosts in brackets.');
  }
  return text;
}

/** `host:port,host:port`. */
export function addressList(text: string): readonly string[] {
  return text.split(',').map((part) => address(part.trim()));
}

/** A host name or IP address to listen on. */
export function host(text: string): string {
  if (!/^[A-Za-z0-9.:_-]+$/.test(text)) {
    throw new InvalidArgumentError('It has to be an IP address or a host name.');
  }
  return text;
}

/** Adds the names of one `--tls-san` to those before. */
export function nameList(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...text.split(',').map((name) => host(name.trim()))];
}

/** 16 hex digits. */
export function hexId(text: string): string {
  if (!isHexId(text)) throw new InvalidArgumentError('It has to be 16 lower-case hex digits.');
  return text;
}

/** A member's name; it becomes part of paths and certificates. */
export function memberName(text: string): string {
  if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(text)) {
    throw new InvalidArgumentError('It has to be lower-case letters, digits and dashes.');
  }
  return text;
}

/** A member as a flag names it. */
export interface NamedMember {
  readonly name: string;
  readonly address: string;
  /** Of one that was added later; the ids of the first members follow from their names. */
  readonly memberId?: string;
}

/** `name=host:port,name=host:port,…`, or `name/id=host:port`: all members of a cluster. */
export function memberList(text: string): readonly NamedMember[] {
  const members = text.split(',').map((part): NamedMember => {
    const [who = '', at = ''] = part.trim().split('=', 2);
    const [name = '', id] = who.split('/', 2);
    const member = { name: memberName(name), address: address(at) };
    return id === undefined ? member : { ...member, memberId: hexId(id) };
  });
  if (new Set(members.map((member) => member.name)).size < members.length) {
    throw new InvalidArgumentError('A name stands for two members.');
  }
  return members;
}

/** What {@link KeepFlags} are set by. */
export function keepOptions(): readonly Option[] {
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

/** The same as arguments, for the process of a replica. */
export function keepArguments({ quotaBytes, compactionKeepRevisions }: KeepFlags): string[] {
  return [
    ...(quotaBytes === undefined ? [] : ['--quota-bytes', `${quotaBytes}`]),
    ...(compactionKeepRevisions === undefined
      ? []
      : ['--compaction-keep-revisions', `${compactionKeepRevisions}`]),
  ];
}

/** `true` or `false`, as flags of Kubernetes have it. */
export function trueOrFalse(text: string): boolean {
  if (text !== 'true' && text !== 'false') {
    throw new InvalidArgumentError('It has to be true or false.');
  }
  return text === 'true';
}

/** A URL with https and nothing after the path: what tokens name as their issuer. */
export function issuerUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'https:' || url.search !== '' || url.hash !== '') {
    throw new InvalidArgumentError('It has to be an https URL without query and fragment.');
  }
  return text;
}

/** Adds the file of one flag to those before. */
export function fileList(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}

/** What {@link AccessFlags} are set by. */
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

/** The same as arguments, for the process of an API server. */
export function accessArguments({ authorizationMode, anonymousAuth }: AccessFlags): string[] {
  return ['--authorization-mode', authorizationMode, '--anonymous-auth', String(anonymousAuth)];
}

/** The directory of a cluster. */
export function dataDirOption(what = 'directory of the cluster'): Option {
  return new Option('--data-dir <dir>', what).default(DEFAULT_DATA_DIR);
}

/** How a command answers. */
export function outputOption(): Option {
  return new Option('-o, --output <form>', 'form of the answer')
    .choices(['text', 'json'])
    .default('text');
}

/** The flags of {@link LogFlags}. */
export function logOptions(): readonly Option[] {
  return [
    new Option('--log-level <level>', 'how much to log').choices([...LOG_LEVELS]).default('info'),
    new Option('--log-format <format>', 'form of log lines')
      .choices(['human', 'json'])
      .default('human'),
  ];
}

/** The flags of {@link StoreFlags}. */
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
