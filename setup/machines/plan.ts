/** Validates the members of a cluster on several machines, and derives their addresses. */
import { isIP } from 'node:net';
import { CommandError } from '../../base/failure';
import { formatAddress, isLoopback, parseAddress, type HostPort } from '../../base/node';
import type { MemberAddress } from '../../store/membership';
import {
  checkMemberName,
  memberIdOf,
  type ClusterFile,
  type ClusterMember,
  type MachineSettings,
} from '../data-dir/data-directory';
import type { ScrapeTarget } from '../monitoring/folder';
import type { NamedMember } from '../settings/options';
import { DEFAULT_API_PORT } from '../settings/settings';

const MEMBERS_MAX = 9;
/** With the prefix of {@link apiServerNameOf}, a name must fit in a DNS label. */
const NAME_LENGTH_MAX = 53;
/** From 2379 to 2381, which is usual for etcd's metrics. */
const PLAIN_METRICS_OFFSET = 2;
/** The next port, so that `--metrics-listen` can still have that one. */
const METRICS_OFFSET = 3;
const PORT_MAX = 65_535;

/** The flags that describe a new cluster on several machines. */
export interface MachinesOptions extends Partial<MachineSettings> {
  readonly members: readonly NamedMember[];
}

/** The `cluster.json` of a new cluster. */
export function planCluster(clusterId: string, options: MachinesOptions): ClusterFile {
  const { apiPort = DEFAULT_API_PORT, tlsSan = [], loadBalancer } = options;
  if (options.members.length > MEMBERS_MAX) {
    throw new CommandError(`A cluster has at most ${MEMBERS_MAX} members.`);
  }
  if (loadBalancer !== undefined) checkDialable('the load balancer', loadBalancer);
  const withPort = tlsSan.find((name) => name.includes(':') && isIP(name) === 0);
  if (withPort !== undefined) {
    throw new CommandError(`Invalid --tls-san ${withPort}: give a host name or IP without a port.`);
  }
  const members = options.members.map(({ name, address, memberId }) => {
    if (memberId !== undefined) {
      throw new CommandError(`Members of a new cluster get new IDs: write ${name}=${address}.`);
    }
    return { name, address, memberId: memberIdOf(clusterId, name) };
  });
  const machines = { apiPort, tlsSan, ...(loadBalancer !== undefined && { loadBalancer }) };
  const cluster = withMembers({ clusterId, machines, members: [] }, members);
  for (const member of members) checkMember(cluster, member);
  return cluster;
}

/** Throws if `member` could not run, or could not be reached, beside the others in `cluster`. */
export function checkMember(cluster: ClusterFile, { name, address }: NamedMember): void {
  checkMemberName(name);
  if (name.length > NAME_LENGTH_MAX) {
    throw new CommandError(`Member name ${name} is longer than ${NAME_LENGTH_MAX} characters.`);
  }
  checkDialable(name, address);
  if (hostPort(address).port === cluster.machines?.apiPort) {
    throw new CommandError(
      `${name}=${address} has the port of the API server. A member's address is that of its ` +
        'replica: use another port, such as 2379.',
    );
  }
  for (const other of cluster.members.filter((each) => each.name !== name)) {
    if (canonical(metricsAddressOf(other) ?? '') === canonical(address)) {
      throw new CommandError(
        `${name} cannot use ${address}: that is the metrics port of ${other.name}. ` +
          'Use another port.',
      );
    }
    if (addressesOf(other).map(canonical).includes(canonical(address))) {
      throw new CommandError(`${name} and ${other.name} cannot both use ${address}.`);
    }
    if (isLoopback(other.address) !== isLoopback(address)) {
      throw new CommandError(
        `${name}=${address} and ${other.name}=${other.address} cannot reach each other: ` +
          'use loopback addresses for all members or for none.',
      );
    }
  }
}

/** `cluster` with the given membership. Members on one host get the next free ports. */
export function withMembers(cluster: ClusterFile, current: readonly MemberAddress[]): ClusterFile {
  const members = cluster.members.flatMap((known) => {
    // A member that has healed has a new ID, and keeps its API server's port.
    const found =
      current.find(({ memberId }) => memberId === known.memberId) ??
      current.find(({ name, address }) => name === known.name && address === known.address);
    return found ? [{ ...known, memberId: found.memberId, address: found.address }] : [];
  });
  const taken = new Set(
    [...current.map(({ address }) => address), ...members.flatMap(addressesOf)].map(canonical),
  );
  const plain = new Set(current.map(({ address }) => canonical(plainMetricsAddressOf(address))));
  for (const { name, memberId, address } of current) {
    if (members.some((known) => known.memberId === memberId)) continue;
    const apiPort = cluster.machines?.apiPort ?? DEFAULT_API_PORT;
    const member = { name, memberId, address, hasStarted: false, apiPort };
    while (taken.has(canonical(apiAddressOf(member)))) member.apiPort += 1;
    taken.add(canonical(apiAddressOf(member)));
    const { host, port } = hostPort(address);
    const metrics = { host, port: port + METRICS_OFFSET };
    const unavailable = taken.union(plain);
    while (unavailable.has(canonical(formatAddress(metrics)))) metrics.port += 1;
    taken.add(canonical(formatAddress(metrics)));
    members.push({ ...member, ...(metrics.port <= PORT_MAX && { metricsPort: metrics.port }) });
  }
  return { ...cluster, members };
}

/** Where clients reach the API server on a member's machine. */
export function apiAddressOf({ address, apiPort = DEFAULT_API_PORT }: ClusterMember): string {
  return formatAddress({ host: hostOf(address), port: apiPort });
}

function metricsAddressOf({ address, metricsPort: port }: ClusterMember): string | undefined {
  return port === undefined ? undefined : formatAddress({ host: hostOf(address), port });
}

/** Where the manual has `--metrics-listen` for the member at `address`. */
function plainMetricsAddressOf(address: string): string {
  const { host, port } = hostPort(address);
  return formatAddress({ host, port: port + PLAIN_METRICS_OFFSET });
}

function addressesOf(member: ClusterMember): readonly string[] {
  return [member.address, apiAddressOf(member), metricsAddressOf(member) ?? []].flat();
}

/** The context of the administrator's kubeconfig that leads to a member's machine. */
export function contextNameOf({ name }: ClusterMember): string {
  return `keelson@${name}`;
}

/** Unique in the cluster, since it identifies the server in the controllers' election. */
export function apiServerNameOf({ name }: ClusterMember): string {
  return `apiserver-${name}`;
}

/** A member without a port for metrics needs the `--metrics-listen` that the manual names. */
export function scrapeTargetsOf(member: ClusterMember): readonly ScrapeTarget[] {
  const plain = plainMetricsAddressOf(member.address);
  const secure = metricsAddressOf(member);
  return [
    { name: member.name, role: 'replica', address: secure ?? plain, hasTls: secure !== undefined },
    { name: apiServerNameOf(member), role: 'apiserver', address: apiAddressOf(member) },
  ];
}

/** A host name is not bound, because many systems resolve their own name to loopback. */
export function defaultListenAddress(advertised: string): string {
  const { host, port } = hostPort(advertised);
  return isIP(host) !== 0 || isLoopback(advertised) ? advertised : `0.0.0.0:${port}`;
}

/** The host of `host:port`, without brackets. */
export function hostOf(address: string): string {
  return hostPort(address).host;
}

function hostPort(address: string): HostPort {
  const parsed = parseAddress(address);
  if (parsed === undefined) throw new CommandError(`Invalid address ${address}: use host:port.`);
  return parsed;
}

/** One spelling for each address: hosts ignore case, and an IPv6 address has many forms. */
function canonical(address: string): string {
  return URL.canParse(`https://${address}`) ? new URL(`https://${address}`).host : address;
}

/** Throws unless `address` is a host and port that another machine could dial. */
export function checkDialable(owner: string, address: string): void {
  const { host, port } = hostPort(address);
  const url = URL.canParse(`https://${address}`) ? new URL(`https://${address}`) : undefined;
  if (url?.hostname.startsWith('[::ffff:') === true) {
    throw new CommandError(`Invalid address ${address} for ${owner}: write it as plain IPv4.`);
  }
  // A URL reads 10.0.1 as 10.0.0.1.
  const isHost =
    isIP(host) !== 0 || (/^[\w.-]+$/.test(host) && url?.hostname === host.toLowerCase());
  if (url !== undefined && isHost && port !== 0 && !['0.0.0.0', '[::]'].includes(url.hostname))
    return;
  throw new CommandError(
    `Invalid address ${address} for ${owner}: give the host and port that other machines dial.`,
  );
}
