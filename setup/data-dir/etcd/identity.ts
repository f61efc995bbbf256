/**
 * Derives a member's identity from etcd's bootstrap flags. Every member computes the same ids from
 * the same `--initial-cluster` and token, so `keelson snapshot restore` and `keelson etcd` need no
 * coordination. The ids differ from etcd's on purpose: the term starts again after a move, and
 * clients such as Patroni reject a lower term under a cluster id that they know.
 */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { parseAddress } from '../../../base/node';
import { memberIdOf } from '../data-directory';
import type { FirstMember } from '../member-file';
import { formatUrl, parseUrl, type PortUrl } from '../../settings/port-url';

/** The flags that etcd and `etcdutl snapshot restore` share. An absent one has etcd's default. */
export interface BootstrapFlags {
  readonly name?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly initialCluster?: string | undefined;
  readonly initialClusterToken?: string | undefined;
  /** Comma-separated. */
  readonly initialAdvertisePeerUrls?: string | undefined;
}

/** The identity of a founding member of a cluster. */
export interface EtcdIdentity {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** All members, this one included, sorted by name. */
  readonly members: readonly FirstMember[];
  /** The absolute path of `--data-dir`. */
  readonly dataDir: string;
  /** The member directory inside it, which holds `member.json`, the WAL and the state. */
  readonly directory: string;
}

/** etcd's default of `--initial-cluster-token`. */
export const DEFAULT_TOKEN = 'etcd-cluster';
/** etcd's default of `--name`. */
export const DEFAULT_NAME = 'default';
/** etcd's default of `--initial-advertise-peer-urls`. */
export const DEFAULT_PEER_URL = 'http://localhost:2380';
/** etcd replaces it with the member's own name and URLs, even if it is written out. */
const DEFAULT_CLUSTER = `${DEFAULT_NAME}=${DEFAULT_PEER_URL}`;

/** Throws a `CommandError` if the flags are malformed or contradict each other. */
export function etcdIdentityOf(flags: BootstrapFlags): EtcdIdentity {
  const { name = DEFAULT_NAME, initialAdvertisePeerUrls = DEFAULT_PEER_URL } = flags;
  const advertised = parseUrls('initial-advertise-peer-urls', initialAdvertisePeerUrls);
  const cluster =
    flags.initialCluster === undefined || flags.initialCluster === DEFAULT_CLUSTER
      ? new Map([[name, advertised]])
      : parseInitialCluster(flags.initialCluster);
  checkOwnEntry(name, cluster, advertised);
  const listed = [...cluster]
    .map(([each, urls]) => ({ name: each, address: peerAddressOf(urls) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const clusterId = clusterIdOf(flags.initialClusterToken ?? DEFAULT_TOKEN, listed);
  const all = [...cluster.values()].flat();
  const isPlain =
    all.length === cluster.size && all.every(({ scheme }) => scheme === all[0]?.scheme);
  const members = listed.map((each) => ({
    memberId: memberIdOf(clusterId, each.name),
    ...each,
    ...(!isPlain && { urls: (cluster.get(each.name) ?? []).map(formatUrl).sort() }),
  }));
  return { clusterId, memberId: memberIdOf(clusterId, name), name, members, ...etcdPaths(flags) };
}

/** `founders` are sorted by name. The result is stored, so it must never change. */
export function clusterIdOf(
  token: string,
  founders: readonly { readonly name: string; readonly address: string }[],
): string {
  return createHash('sha256')
    .update(JSON.stringify([token, founders]))
    .digest('hex')
    .slice(0, 16);
}

/** Where a member's files are. etcd keeps its own in `member`, so the two never mix. */
export function etcdPaths(
  flags: BootstrapFlags,
  workingDirectory = '',
): Pick<EtcdIdentity, 'dataDir' | 'directory'> {
  const dataDir = resolve(workingDirectory, flags.dataDir ?? `${flags.name ?? DEFAULT_NAME}.etcd`);
  return { dataDir, directory: join(dataDir, 'keelson') };
}

/** Where a member's directory is for a moment, while `--force-new-cluster` replaces it. */
export function replacedPath(directory: string): string {
  return `${directory}.replaced`;
}

/** Parses the comma-separated URLs of `--flag`. */
export function parseUrls(flag: string, text: string): readonly PortUrl[] {
  return text.split(',').map((url) => parseUrl(url, `--${flag}`));
}

/** Parses `name=URL,name=URL`. A name that is repeated has several URLs. */
function parseInitialCluster(text: string): ReadonlyMap<string, readonly PortUrl[]> {
  const cluster = new Map<string, readonly PortUrl[]>();
  const addresses = new Set<string>();
  for (const entry of text.split(',').filter((each) => each.trim() !== '')) {
    const [, name, url] = /^([^=]+)=(.*)$/s.exec(entry.trim()) ?? [];
    if (name === undefined || url === undefined) {
      throw new CommandError(`--initial-cluster must have entries name=URL, got "${entry}".`);
    }
    const urls = parseUrls('initial-cluster', url);
    for (const { address } of urls) {
      if (addresses.has(address)) throw new CommandError(`--initial-cluster has ${address} twice.`);
      addresses.add(address);
    }
    cluster.set(name, [...(cluster.get(name) ?? []), ...urls]);
  }
  return cluster;
}

/** Chooses a member's one address in the first member table. All founders must choose alike. */
function peerAddressOf(urls: readonly PortUrl[]): string {
  return urls.map(({ address }) => address).reduce((a, b) => (a < b ? a : b));
}

/** etcd accepts a host name in place of its IP address, so only two IP addresses can conflict. */
function checkOwnEntry(
  name: string,
  cluster: ReadonlyMap<string, readonly PortUrl[]>,
  advertised: readonly PortUrl[],
): void {
  const own = cluster.get(name);
  if (own === undefined) {
    const names = [...cluster.keys()].map((each) => `"${each}"`).join(', ');
    throw new CommandError(`--name is "${name}", but --initial-cluster lists only: ${names}.`);
  }
  if (own.length === advertised.length && own.every((a) => advertised.some((b) => mayMatch(a, b))))
    return;
  throw new CommandError(
    `--initial-cluster gives ${name} the URL ${own.map(formatUrl).join(',')}, but ` +
      `--initial-advertise-peer-urls is ${advertised.map(formatUrl).join(',')}. They must match.`,
  );
}

function mayMatch(a: PortUrl, b: PortUrl): boolean {
  const first = parseAddress(a.address);
  const second = parseAddress(b.address);
  if (a.scheme !== b.scheme || first?.port !== second?.port) return false;
  return first?.host === second?.host || [first, second].some((at) => isIP(at?.host ?? '') === 0);
}
