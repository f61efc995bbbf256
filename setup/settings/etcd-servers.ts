/** Options that select an external etcd as storage, and their validation. */
import { resolve } from 'node:path';
import { valuesOf, type OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { ETCD_TLS_SETTINGS, type STORAGE_SETTINGS } from './settings';

/** How an etcd is reached. */
export interface EtcdServers extends OptionsOf<typeof ETCD_TLS_SETTINGS> {
  /** `http://host:port` or `https://host:port`. */
  readonly etcdServers: readonly string[];
}

/** Where objects are kept; `keelson up` hands it on. */
export type StorageOptions = OptionsOf<typeof STORAGE_SETTINGS>;

/** The etcd that the options name; undefined if objects are kept by replicas. */
export function etcdServersOf(options: StorageOptions): EtcdServers | undefined {
  const { storage, etcdServers } = options;
  if (storage !== 'etcd') {
    if (etcdServers === undefined) return undefined;
    throw new CommandError('--etcd-servers requires --storage=etcd.');
  }
  if (etcdServers === undefined) throw new CommandError('--storage=etcd requires --etcd-servers.');
  return checkedServers({ etcdServers, ...valuesOf(ETCD_TLS_SETTINGS, options) });
}

/** Refuses certificates that would not be used as one expects. */
export function checkedServers(servers: EtcdServers): EtcdServers {
  const { etcdServers, etcdCafile, etcdCertfile, etcdKeyfile } = servers;
  if ((etcdCertfile === undefined) !== (etcdKeyfile === undefined)) {
    throw new CommandError('--etcd-certfile and --etcd-keyfile must be set together.');
  }
  const isTls = etcdCafile !== undefined || etcdCertfile !== undefined;
  const plain = etcdServers.find((url) => url.startsWith('http:'));
  if (isTls && plain !== undefined) {
    throw new CommandError(
      `--etcd-cafile and --etcd-certfile require https endpoints, got ${plain}.`,
    );
  }
  return servers;
}

/** Makes the paths of the certificate files absolute, for processes that run elsewhere. */
export function withWholePaths({ etcdServers, ...files }: EtcdServers): EtcdServers {
  const whole = Object.entries(files).map(([name, file]) => [name, resolve(file)]);
  return { etcdServers, ...(Object.fromEntries(whole) as typeof files) };
}
