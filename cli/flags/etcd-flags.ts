/** Flags of an API server whose objects are in an etcd; the names are those of kube-apiserver. */
import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { parseAddress } from '../../base/node';
import { CommandError } from '../../base/failure';

/** How an etcd is reached. */
export interface EtcdServers {
  /** `http://host:port` or `https://host:port`. */
  readonly etcdServers: readonly string[];
  readonly etcdCafile?: string;
  readonly etcdCertfile?: string;
  readonly etcdKeyfile?: string;
}

/** Where objects are kept; `keelson up` hands it on. */
export interface StorageFlags extends Partial<EtcdServers> {
  readonly storage?: 'keelson' | 'etcd';
}

/** What an etcd is reached by. */
export function etcdOptions(): readonly Option[] {
  return [
    new Option('--etcd-cafile <file>', "authority of the etcd's certificates (PEM)"),
    new Option('--etcd-certfile <file>', 'certificate to show to the etcd (PEM)'),
    new Option('--etcd-keyfile <file>', 'key of --etcd-certfile (PEM)'),
  ];
}

/** What {@link StorageFlags} are set by. */
export function storageOptions(): readonly Option[] {
  return [
    new Option(
      '--storage <storage>',
      'where objects are kept: by replicas of keelson, or in an etcd of version 3.4 or newer ' +
        '(default: keelson)',
    ).choices(['keelson', 'etcd']),
    new Option(
      '--etcd-servers <url,...>',
      'members of the etcd, as http://host:port or https://host:port',
    ).argParser(etcdUrls),
    ...etcdOptions(),
  ];
}

/** `http://host:port,…`. */
export function etcdUrls(text: string): readonly string[] {
  return text.split(',').map((part) => {
    const [, address = ''] = /^https?:\/\/(.+)$/.exec(part.trim()) ?? [];
    if (parseAddress(address) === undefined) {
      throw new InvalidArgumentError('It has to be http://host:port or https://host:port.');
    }
    return part.trim();
  });
}

/** The etcd that the flags name; undefined if objects are kept by replicas. */
export function etcdServersOf(flags: StorageFlags): EtcdServers | undefined {
  const { storage, etcdServers, etcdCafile, etcdCertfile, etcdKeyfile } = flags;
  if (storage !== 'etcd') {
    if (etcdServers === undefined) return undefined;
    throw new CommandError('--etcd-servers needs --storage=etcd too.');
  }
  if (etcdServers === undefined) throw new CommandError('--storage=etcd needs --etcd-servers too.');
  return checkedServers({
    etcdServers,
    ...(etcdCafile === undefined ? {} : { etcdCafile }),
    ...(etcdCertfile === undefined ? {} : { etcdCertfile }),
    ...(etcdKeyfile === undefined ? {} : { etcdKeyfile }),
  });
}

/** Refuses certificates that would not be used as one expects. */
export function checkedServers(servers: EtcdServers): EtcdServers {
  const { etcdServers, etcdCafile, etcdCertfile, etcdKeyfile } = servers;
  if ((etcdCertfile === undefined) !== (etcdKeyfile === undefined)) {
    throw new CommandError('--etcd-certfile and --etcd-keyfile need each other.');
  }
  const isTls = etcdCafile !== undefined || etcdCertfile !== undefined;
  const plain = etcdServers.find((url) => url.startsWith('http:'));
  if (isTls && plain !== undefined) {
    throw new CommandError(
      `Cannot use --etcd-cafile or --etcd-certfile for ${plain}: say https in --etcd-servers.`,
    );
  }
  return servers;
}

/** The same for processes that run elsewhere. */
export function withWholePaths({ etcdServers, ...files }: EtcdServers): EtcdServers {
  const whole = Object.entries(files).map(([name, file]) => [name, resolve(file)]);
  return { etcdServers, ...(Object.fromEntries(whole) as typeof files) };
}

/** The same as arguments, for the process of an API server. */
export function etcdArguments(servers: EtcdServers): string[] {
  const { etcdServers, etcdCafile, etcdCertfile, etcdKeyfile } = withWholePaths(servers);
  const given = (option: string, file: string | undefined): string[] =>
    file === undefined ? [] : [option, file];
  return [
    ...['--storage', 'etcd', '--etcd-servers', etcdServers.join(',')],
    ...given('--etcd-cafile', etcdCafile),
    ...given('--etcd-certfile', etcdCertfile),
    ...given('--etcd-keyfile', etcdKeyfile),
  ];
}
