/**
 * What NetworkPolicies let through. The network has no way out, so every peer is known, and
 * selectors and address blocks become lists of addresses. Pure.
 */
import { parse, parseCIDR, isValid } from 'ipaddr.js';
import {
  selectorMatcher,
  type Container,
  type NetworkPolicy,
  type Pod,
} from '../../apiserver/controllers';
import {
  API_NODE_PORT,
  GATEWAY_IP,
  NODE_DNS_IP,
  type Isolation,
  type PortRange,
} from '../cluster-network';

type Labels = Readonly<Record<string, string>> | undefined;
type Spec = NonNullable<NetworkPolicy['spec']>;
type IngressRule = NonNullable<Spec['ingress']>[number];
type Selection = NonNullable<IngressRule['from']>[number];

/** A rule of either direction, in the namespace of its policy. */
interface Rule {
  readonly namespace: string | undefined;
  readonly peers: readonly Selection[];
  readonly ports: NonNullable<IngressRule['ports']>;
}

/** One end of a connection. Only a Pod outside the host network has a namespace. */
interface Peer {
  /** The peer's addresses. An `ipBlock` may name any of them. */
  readonly addresses: readonly string[];
  readonly namespace?: string | undefined;
  readonly labels?: Labels;
  readonly ports?: Container['ports'];
}

/** The cluster, as far as policies depend on it. */
export interface PolicySources {
  readonly policiesIn: (namespace: string | undefined) => readonly NetworkPolicy[];
  readonly labelsOf: (namespace: string) => Labels;
  /** Undefined for the address of a Node. */
  readonly podAt: (ip: string) => Pod | undefined;
  /** The addresses of the Nodes on which a cluster has its API servers. */
  readonly controlPlaneIps: readonly string[];
  /** The endpoints of the Service `kube-dns`, if there is one. */
  readonly dnsIps: readonly string[];
}

/** Manifests name kind's ranges, so each Pod and Node also answers to an address in those. */
const KIND_POD_PREFIX = '10.244';
const KIND_NODE_IP = '172.18.0.2';
const NODE_DNS: Peer = { addresses: [NODE_DNS_IP, '172.18.0.1'] };

/** The router answers in the place of CoreDNS's Pods. */
const DNS: Peer = {
  addresses: [GATEWAY_IP, '198.18.0.0', `${KIND_POD_PREFIX}.0.2`],
  namespace: 'kube-system',
  labels: { 'k8s-app': 'kube-dns' },
  ports: [
    { name: 'dns', protocol: 'UDP', containerPort: 53 },
    { name: 'dns-tcp', protocol: 'TCP', containerPort: 53 },
  ],
};

/** For the hosts at `ips`: the Pods that have processes, and the Nodes that have such Pods. */
export function isolationsOf(ips: readonly string[], sources: PolicySources): readonly Isolation[] {
  const hosts = ips.toSorted().map((ip) => {
    const pod = sources.podAt(ip);
    return { ip, pod, peer: peerOf(ip, pod) };
  });
  return hosts.flatMap(({ ip, pod, peer: own }) =>
    (['ingress', 'egress'] as const).flatMap((direction) => {
      const rules = pod && rulesOf(pod, direction, sources.policiesIn(pod.metadata.namespace));
      if (pod === undefined || rules === undefined) return [];
      const allowed = hosts.map(({ ip: other, peer }) => {
        // On kind, a Node always reaches its Pods, but they need an egress rule to reach it.
        if (other === ip || (direction === 'ingress' && other === pod.status.hostIP))
          return { ip: other, ports: [{}] };
        const server = direction === 'ingress' ? own : peer;
        return { ip: other, ports: portsOf(rules, { peer, server }, sources) };
      });
      if (direction === 'egress')
        allowed.push(
          { ip: GATEWAY_IP, ports: gatewayPortsOf(rules, sources) },
          { ip: NODE_DNS_IP, ports: portsOf(rules, { peer: NODE_DNS, server: NODE_DNS }, sources) },
        );
      return { ip, direction, allowed };
    }),
  );
}

/** Whether the policy selects the Pod, and lacks a rule that lets everything through. */
export function restricts(policy: NetworkPolicy, pod: Pod): boolean {
  const isOpen = ({ peers, ports }: Rule): boolean => peers.length + ports.length === 0;
  return (['ingress', 'egress'] as const).some(
    (direction) => rulesOf(pod, direction, [policy])?.some(isOpen) === false,
  );
}

function peerOf(ip: string, pod: Pod | undefined): Peer {
  if (pod === undefined) return { addresses: [ip, KIND_NODE_IP] };
  const { initContainers = [], containers } = pod.spec;
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  return {
    addresses: [ip, ip.replace(/^198\.18\b/, KIND_POD_PREFIX)],
    namespace: pod.metadata.namespace,
    labels: pod.metadata.labels,
    ports: [...containers, ...sidecars].flatMap(({ ports = [] }) => ports),
  };
}

/** Undefined if no policy isolates the Pod in that direction. */
function rulesOf(
  { metadata: { namespace, labels } }: Pod,
  direction: Isolation['direction'],
  policies: readonly NetworkPolicy[],
): readonly Rule[] | undefined {
  const type = direction === 'ingress' ? 'Ingress' : 'Egress';
  const specs = policies
    .map(({ spec }): Spec => spec)
    .filter(({ policyTypes }) => policyTypes?.includes(type))
    .filter(({ podSelector = {} }) => selectorMatcher(podSelector)(labels));
  if (specs.length === 0) return undefined;
  return specs.flatMap(({ ingress = [], egress = [] }) =>
    direction === 'ingress'
      ? ingress.map(({ from = [], ports = [] }) => ({ namespace, peers: from, ports }))
      : egress.map(({ to = [], ports = [] }) => ({ namespace, peers: to, ports })),
  );
}

/** The ports that the rules allow with `peer`. A named port is looked up in `server`. */
function portsOf(
  rules: readonly Rule[],
  { peer, server }: Record<'peer' | 'server', Peer>,
  sources: PolicySources,
): readonly PortRange[] {
  return rules
    .filter((rule) => admits(rule, peer, sources))
    .flatMap(({ ports }): readonly PortRange[] => {
      if (ports.length === 0) return [{}];
      return ports.flatMap(({ protocol = 'TCP', port, endPort }): readonly PortRange[] => {
        if (port === undefined) return [{ protocol }];
        if (typeof port === 'number') return [{ protocol, span: [port, endPort ?? port] }];
        return (server.ports ?? [])
          .filter((each) => each.name === port && (each.protocol ?? 'TCP') === protocol)
          .map(({ containerPort }) => ({ protocol, span: [containerPort, containerPort] }));
      });
    });
}

function admits({ namespace, peers }: Rule, peer: Peer, { labelsOf }: PolicySources): boolean {
  const isIn = (cidr: string): boolean => peer.addresses.some((ip) => isInBlock(ip, cidr));
  const selects = ({ ipBlock, namespaceSelector, podSelector = {} }: Selection): boolean => {
    if (ipBlock !== undefined) return isIn(ipBlock.cidr) && ipBlock.except?.some(isIn) !== true;
    if (peer.namespace === undefined || !selectorMatcher(podSelector)(peer.labels)) return false;
    if (namespaceSelector === undefined) return peer.namespace === namespace;
    return selectorMatcher(namespaceSelector)(labelsOf(peer.namespace));
  };
  return peers.length === 0 || peers.some(selects);
}

function isInBlock(ip: string, cidr: string): boolean {
  // Kubernetes reads a leading zero as decimal, and the library as octal.
  const [block, bits] = parseCIDR(cidr.replace(/\b0+(?=\d)/g, ''));
  return isValid(ip) && parse(ip).kind() === block.kind() && parse(ip).match(block, bits);
}

/** The router's ports that a Pod may reach. Policies see its DNS and its API as two peers. */
function gatewayPortsOf(rules: readonly Rule[], sources: PolicySources): readonly PortRange[] {
  const { controlPlaneIps, dnsIps } = sources;
  const reaches = (peer: Peer, protocol: string, port: number): boolean =>
    portsOf(rules, { peer, server: peer }, sources).some(
      ({ protocol: own = protocol, span: [first, last] = [port, port] }) =>
        own === protocol && first <= port && port <= last,
    );
  const dns = dnsIps.length === 0 ? DNS : { ...DNS, addresses: [GATEWAY_IP, ...dnsIps] };
  // A policy sees the endpoint of the Service `kubernetes`, and neither its address nor its port.
  const api = { addresses: [...controlPlaneIps, KIND_NODE_IP] };
  const open = (protocol: string, port: number): PortRange => ({ protocol, span: [port, port] });
  return [
    ...['UDP', 'TCP'].filter((each) => reaches(dns, each, 53)).map((each) => open(each, 53)),
    ...(reaches(api, 'TCP', API_NODE_PORT) ? [open('TCP', 443)] : []),
  ];
}
