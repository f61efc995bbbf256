/** Where the addresses and node ports of a Service lead, as kube-proxy decides it. Pure. */
import {
  keyOf,
  type Endpoint,
  type EndpointSlice,
  type Service,
} from '../../apiserver/controllers';
import { GATEWAY_IP, type Route, type Target } from '../cluster-network';
import { nodeIp } from '../kubelet';
import { SIMULATED_LABEL } from '../simulated-node';
import { DNS_SERVICE_KEY } from '../system-pods';

type Candidate = Endpoint & Target;

const PROXY_NAME = 'service.kubernetes.io/service-proxy-name';
const DNS_PORT = 53;

/** None for a headless or ExternalName Service. */
export function clusterIpsOf({ spec }: Service): readonly string[] {
  return (spec.clusterIPs ?? []).filter((ip) => ip !== 'None');
}

/** k8s: an endpoint whose state is unknown counts as ready. */
export function isReady({ conditions }: Endpoint): boolean {
  return conditions?.ready !== false;
}

/** `externalTrafficPolicy` has no effect: every client counts as inside the cluster. */
export function routesOf(service: Service, slices: readonly EndpointSlice[]): readonly Route[] {
  const { metadata, spec, status } = service;
  const clusterIps = clusterIpsOf(service);
  if (clusterIps.length === 0 || metadata.labels?.[PROXY_NAME] !== undefined) return [];
  const externalIps = [
    ...(spec.externalIPs ?? []),
    ...(status.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []),
  ];
  const seconds = spec.sessionAffinityConfig?.clientIP?.timeoutSeconds;
  return (spec.ports ?? []).flatMap(({ name = '', protocol = 'TCP', port, nodePort }) => {
    const candidates = slices
      .flatMap((slice) => candidatesOf(slice, name, protocol))
      .map((each) => (isSimulatedDns(service, port) ? { ...each, ip: GATEWAY_IP } : each));
    const affinity =
      seconds === undefined ? undefined : { scope: `${metadata.uid}/${name}`, seconds };
    const route = { protocol, port, affinity, targets: targetsOf(candidates) };
    const targets = spec.internalTrafficPolicy === 'Local' ? byNode(candidates) : route.targets;
    return [
      ...clusterIps.map((ip) => ({ ...route, ip, targets })),
      ...externalIps.map((ip) => ({ ...route, ip })),
      ...(nodePort === undefined ? [] : [{ ...route, ip: undefined, port: nodePort }]),
    ];
  });
}

/** Whether this is the simulated DNS Service. Its Pods have no process, so the router answers. */
function isSimulatedDns(service: Service, port: number): boolean {
  const isSimulated = service.metadata.labels?.[SIMULATED_LABEL] === 'true';
  return isSimulated && port === DNS_PORT && keyOf(service) === DNS_SERVICE_KEY;
}

function candidatesOf(slice: EndpointSlice, name: string, protocol: string): readonly Candidate[] {
  const { port } =
    slice.ports?.find((each) => (each.name ?? '') === name && each.protocol === protocol) ?? {};
  if (port === undefined) return [];
  return (slice.endpoints ?? []).map((each) => ({ ...each, ip: each.addresses[0] ?? '', port }));
}

/** k8s: if no endpoint is ready, those that still serve while they terminate take the traffic. */
function targetsOf(candidates: readonly Candidate[]): readonly Target[] {
  const usable = candidates.some(isReady)
    ? candidates.filter(isReady)
    : candidates.filter(({ conditions: is }) => is?.terminating === true && is.serving !== false);
  // An endpoint may be in two slices.
  const unique = new Map(usable.map(({ ip, port }) => [`${ip}:${port}`, { ip, port }]));
  return [...unique].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, target]) => target);
}

function byNode(candidates: readonly Candidate[]): readonly Target[] {
  const nodes = new Set(candidates.flatMap(({ nodeName }) => nodeName ?? []));
  return [...nodes].sort().flatMap((node) => {
    const local = targetsOf(candidates.filter(({ nodeName }) => nodeName === node));
    return local.map((target) => ({ ...target, onlyFrom: nodeIp(node) }));
  });
}
