/** The host ports and the resolver configuration of a Pod. Pure. */
import type { Pod } from '../../../apiserver/controllers';
import {
  CLUSTER_DOMAIN,
  GATEWAY_IP,
  NODE_DNS_IP,
  type PodNetworking,
  type Route,
} from '../../cluster-network';

type DnsConfig = NonNullable<Pod['spec']['dnsConfig']>;

const NAMESERVERS_MAX = 3;
const SEARCHES_MAX = 32;

/** For a Pod whose status has its addresses. */
export function networkingOf(pod: Pod): PodNetworking {
  return {
    nodeIp: pod.status.hostIP ?? '',
    hostPorts: hostPortsOf(pod),
    resolvConf: resolvConfOf([policyConfigOf(pod), pod.spec.dnsConfig ?? {}]),
  };
}

function hostPortsOf({ spec, status }: Pod): readonly Route[] {
  if (spec.hostNetwork === true) return [];
  const ports = spec.containers.flatMap((container) => container.ports ?? []);
  return ports.flatMap(({ hostIP = '', hostPort: port = 0, containerPort, protocol = 'TCP' }) => {
    const ip = ['', '0.0.0.0'].includes(hostIP) ? undefined : hostIP;
    const targets = [{ ip: status.podIP ?? '', port: containerPort }];
    return port === 0 ? [] : { ip, protocol, port, targets };
  });
}

function policyConfigOf({ metadata, spec }: Pod): DnsConfig {
  const { dnsPolicy = 'ClusterFirst', hostNetwork = false } = spec;
  if (dnsPolicy === 'None') return {};
  if (dnsPolicy === 'Default' || (dnsPolicy === 'ClusterFirst' && hostNetwork))
    return { nameservers: [NODE_DNS_IP] };
  const services = `svc.${CLUSTER_DOMAIN}`;
  return {
    nameservers: [GATEWAY_IP],
    searches: [`${metadata.namespace}.${services}`, services, CLUSTER_DOMAIN],
    options: [{ name: 'ndots', value: '5' }],
  };
}

/** Lists are joined, and a later option replaces an earlier one. */
function resolvConfOf(configs: readonly DnsConfig[]): string {
  const searches = new Set(configs.flatMap((each) => each.searches ?? []));
  const servers = new Set(configs.flatMap((each) => each.nameservers ?? []));
  const options = new Map(
    configs
      .flatMap((each) => each.options ?? [])
      .map(({ name = '', value = '' }) => [name, value === '' ? name : `${name}:${value}`]),
  );
  const lines = [
    ['search', ...[...searches].slice(0, SEARCHES_MAX)],
    ...[...servers].slice(0, NAMESERVERS_MAX).map((server) => ['nameserver', server]),
    ['options', ...options.values()],
  ];
  return lines.map((words) => (words.length > 1 ? `${words.join(' ')}\n` : '')).join('');
}
