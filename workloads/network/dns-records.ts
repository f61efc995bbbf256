/** The records of Kubernetes' DNS-based service discovery, with CoreDNS's additions. Pure. */
import { IPv4 } from 'ipaddr.js';
import { keyIn, type EndpointSlice, type Service } from '../../apiserver/controllers';
import { CLUSTER_DOMAIN, type DnsRecord } from '../cluster-network';
import { clusterIpsOf, isReady } from './service-routes';

/** The objects that names are looked up in. */
export interface Directory {
  readonly hasNamespace: (name: string) => boolean;
  readonly nodeIp: (name: string) => string | undefined;
  readonly service: (key: string) => Service | undefined;
  /** The Services that have this cluster IP or endpoint. */
  readonly servicesAt: (ip: string) => readonly Service[];
  readonly slicesOf: (service: Service) => readonly EndpointSlice[];
}

/** A cluster IP, or a ready endpoint. */
interface Host {
  readonly name: string;
  readonly ip: string;
  readonly ports: NonNullable<EndpointSlice['ports']>;
}

const REVERSE_ZONE = '.in-addr.arpa';
const SCHEMA_VERSION = '1.1.0';

/** See `ClusterView.recordsOf`. */
export function recordsOf(name: string, directory: Directory): readonly DnsRecord[] | undefined {
  if (name.endsWith(REVERSE_ZONE))
    return ifAny(pointersTo(labelsBelow(REVERSE_ZONE, name).join('.'), directory));
  const nodeIp = directory.nodeIp(name);
  if (nodeIp !== undefined) return [{ type: 'A', data: nodeIp }];
  if (name === CLUSTER_DOMAIN) return [];
  if (name === `dns-version.${CLUSTER_DOMAIN}`) return [{ type: 'TXT', data: SCHEMA_VERSION }];
  if (!name.endsWith(`.${CLUSTER_DOMAIN}`)) return undefined;
  const [kind, namespace, label, ...rest] = labelsBelow(`.${CLUSTER_DOMAIN}`, name);
  if (kind !== 'svc' && kind !== 'pod') return undefined;
  if (namespace !== undefined && !directory.hasNamespace(namespace)) return undefined;
  if (label === undefined) return [];
  if (kind === 'pod') {
    const data = label.replaceAll('-', '.');
    const isAddress = rest.length === 0 && IPv4.isValidFourPartDecimal(data);
    return isAddress ? [{ type: 'A', data }] : undefined;
  }
  const service = directory.service(keyIn(namespace, label));
  return service && ifAny(serviceRecords(service, rest, directory));
}

/** `labels` are those below the Service's name: none, a host name, or a protocol and a port. */
function serviceRecords(
  service: Service,
  labels: readonly string[],
  directory: Directory,
): readonly DnsRecord[] {
  const { type, externalName = '' } = service.spec;
  if (type === 'ExternalName')
    return labels.length === 0 ? [{ type: 'CNAME', data: externalName.replace(/\.$/, '') }] : [];
  const own = clusterHosts(service);
  const endpoints = endpointHosts(service, directory);
  if (labels.length === 1)
    return hostRecords(endpoints.filter(({ name }) => name.startsWith(`${labels[0]}.`)));
  const hosts = own.length > 0 ? own : endpoints;
  if (labels.length === 0) return hostRecords(hosts);
  const isAsked = ({ name, protocol = 'TCP' }: Host['ports'][number]): boolean =>
    labels.join('.') === `_${protocol.toLowerCase()}._${name ?? ''}`;
  return portRecords(hosts.map((host) => ({ ...host, ports: host.ports.filter(isAsked) })));
}

function hostRecords(hosts: readonly Host[]): readonly DnsRecord[] {
  return [
    ...hosts.map(({ ip }): DnsRecord => ({ type: ip.includes(':') ? 'AAAA' : 'A', data: ip })),
    // Peers find each other by SRV records, also through a Service that has no ports.
    ...portRecords(hosts.map((host) => (host.ports.length > 0 ? host : { ...host, ports: [{}] }))),
  ];
}

function portRecords(hosts: readonly Host[]): readonly DnsRecord[] {
  const all = hosts.flatMap(({ name: target, ports }) =>
    ports.map(({ port = 0 }) => ({ target, port })),
  );
  const weight = Math.max(1, Math.floor(100 / all.length));
  return all.map((each) => ({ type: 'SRV', data: { ...each, weight } }));
}

function pointersTo(ip: string, directory: Directory): readonly DnsRecord[] {
  return directory
    .servicesAt(ip)
    .flatMap((service) => [...clusterHosts(service), ...endpointHosts(service, directory)])
    .filter((host) => host.ip === ip)
    .map(({ name }) => ({ type: 'PTR', data: name }));
}

function clusterHosts(service: Service): readonly Host[] {
  const ports = service.spec.ports ?? [];
  return clusterIpsOf(service).map((ip) => ({ name: nameOf(service), ip, ports }));
}

function endpointHosts(service: Service, directory: Directory): readonly Host[] {
  const slices = directory.slicesOf(service).filter(({ addressType }) => addressType !== 'FQDN');
  return slices.flatMap(({ endpoints, ports }) =>
    (endpoints ?? []).filter(isReady).flatMap(({ addresses, hostname }) =>
      addresses.map((ip) => ({
        name: `${hostname ?? ip.replace(/[.:]/g, '-')}.${nameOf(service)}`,
        ip,
        ports: ports ?? [],
      })),
    ),
  );
}

function nameOf({ metadata }: Service): string {
  return `${metadata.name}.${metadata.namespace}.svc.${CLUSTER_DOMAIN}`;
}

/** The DNS labels of `name` below `zone`, the one next to the zone first. */
function labelsBelow(zone: string, name: string): readonly string[] {
  return name.slice(0, -zone.length).split('.').reverse();
}

/** Without repeats, and undefined in place of none. */
function ifAny(records: readonly DnsRecord[]): readonly DnsRecord[] | undefined {
  const unique = new Map(records.map((record) => [JSON.stringify(record), record]));
  return unique.size === 0 ? undefined : [...unique.values()];
}
