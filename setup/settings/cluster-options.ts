/** A supervised cluster's options, and the addresses and names derived from them. */
import { isIPv6 } from 'node:net';
import { defaultsOf, type OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { formatAddress, parseAddress, type HostPort } from '../../base/node';
import type { BackupOptions } from './backup-options';
import { LOG_SETTINGS, type SERVING_SETTINGS, type UP_SETTINGS } from './cluster-settings';
import { etcdServersOf, type EtcdServers, type StorageOptions } from './etcd-servers';
import type { LogOptions, DataOptions, SlowOptions } from './options';
import { API_SETTINGS } from './settings';

/** Options of a supervised cluster; `keelson up` has a flag for each. */
export type ClusterOptions = OptionsOf<typeof UP_SETTINGS & typeof SERVING_SETTINGS> &
  OptionsOf<typeof API_SETTINGS> &
  LogOptions &
  DataOptions &
  SlowOptions &
  BackupOptions &
  StorageOptions;

/** Where replicas listen, and what clients on this machine dial. */
export const LOOPBACK = '127.0.0.1';

/** The options of `keelson up --port 0`, for programs that start a cluster themselves. */
export const LOCAL_DEFAULTS = {
  apiservers: 1,
  port: 0,
  bindAddress: LOOPBACK,
  restart: true,
  ...defaultsOf(API_SETTINGS),
  ...defaultsOf(LOG_SETTINGS),
} as const satisfies Omit<ClusterOptions, 'dataDir'>;

/** The etcd that objects are kept in, for which no replica runs; undefined without one. */
export function etcdOf(options: ClusterOptions): EtcdServers | undefined {
  const servers = etcdServersOf(options);
  if (servers === undefined) return undefined;
  if (options.replicas !== undefined) {
    throw new CommandError('--replicas cannot be combined with --storage=etcd.');
  }
  if (options.apiservers === 0) {
    throw new CommandError('--apiservers 0 cannot be combined with --storage=etcd.');
  }
  return servers;
}

/** `apiserver-1`, `apiserver-2`, … */
export function apiServerNames(options: ClusterOptions): readonly string[] {
  return Array.from({ length: options.apiservers }, (_, i) => `apiserver-${i + 1}`);
}

/**
 * The ports that `--port` asks for; none if it is 0. The first is the API's. With several API
 * servers that is the front port, and theirs follow.
 */
export function apiPorts({ port, apiservers }: ClusterOptions): readonly number[] {
  const length = port === 0 ? 0 : apiservers + Number(apiservers > 1);
  return Array.from({ length }, (_, index) => port + index);
}

/** Names that the API servers' certificate needs beyond the usual ones. */
export function servingNames(options: ClusterOptions): readonly string[] {
  const { bindAddress, tlsSan = [] } = options;
  return isWildcard(bindAddress) ? tlsSan : [bindAddress, ...tlsSan];
}

/** The address at which a listener on this machine is reached from this machine. */
export function reachable(address: string): HostPort | undefined {
  const parsed = parseAddress(address);
  if (parsed === undefined || !isWildcard(parsed.host)) return parsed;
  return { host: isIPv6(parsed.host) ? '::1' : LOOPBACK, port: parsed.port };
}

/** The URL of an API server for clients on this machine. */
export function apiUrl(address: string): string {
  const at = reachable(address);
  return `https://${at === undefined ? address : formatAddress(at)}`;
}

/** Whether a listener on this host takes connections at every address of the machine. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
