/** Shows Services, their endpoints and NetworkPolicies to the network of the running Pods. */
import { isDeepStrictEqual } from 'node:util';
import {
  ENDPOINT_SLICES,
  isPodTerminal,
  keyIn,
  keyOf,
  NAMESPACES,
  NETWORK_POLICIES,
  NODES,
  PODS,
  SERVICES,
  watch,
  watchChanges,
  type Controller,
  type ControllerContext,
  type EndpointSlice,
  type Pod,
} from '../../apiserver/controllers';
import { API_NODE_PORT, type ClusterView } from '../cluster-network';
import { nodeIp } from '../kubelet';
import { announceOnce, skippedCheck } from '../notices';
import type { PodRuntime } from '../pod-runtime';
import { hasFailed, isSimulated } from '../simulated-node';
import { DNS_SERVICE_KEY } from '../system-pods';
import { recordsOf, type Directory } from './dns-records';
import { isolationsOf, restricts, type PolicySources } from './policies';
import { clusterIpsOf, routesOf } from './service-routes';
import { SERVICE_NAME } from './slice-writer';

/** One key, so that a burst of changes becomes one update. */
const ROUTES_KEY = 'routes';
const NOT_ENFORCED =
  'In a cluster, this policy would restrict traffic. Here that needs the level "isolated"';
const API_PORT_TAKEN = `In a cluster, the API server has port ${API_NODE_PORT} of this Node. Here this Pod gets it`;

/** The `service-proxy` controller, which takes the place of kube-proxy, CoreDNS and kindnet. */
export function serviceProxyController(
  context: ControllerContext,
  runtime: Pick<PodRuntime, 'network' | 'runs'>,
  controlPlane: readonly string[],
): Controller {
  const { network } = runtime;
  if (network === undefined) return withoutNetwork(context, runtime);
  const services = context.lister(SERVICES);
  const nodes = context.lister(NODES);
  const policies = context.lister(NETWORK_POLICIES);
  const directory = directoryOf(context);
  const sources = policySourcesOf(context, directory, controlPlane.map(nodeIp));
  const pods = context.lister(PODS);
  const events = context.recorder('service-proxy');
  const rivalsOn = (name: string): readonly Pod[] => pods.onNode(name).filter(takesApiPort);
  const view: ClusterView = {
    apiIp: () => services.get('default/kubernetes')?.spec.clusterIP,
    apiNodeIps: () => controlPlane.filter((name) => rivalsOn(name).length === 0).map(nodeIp),
    nodeIps: () =>
      nodes
        .all()
        .filter((node) => isSimulated(node) && !hasFailed(node))
        .map(({ metadata }) => nodeIp(metadata.name)),
    routes: () => services.all().flatMap((each) => routesOf(each, directory.slicesOf(each))),
    isolations: (ips) => (policies.size === 0 ? [] : isolationsOf(ips, sources())),
    recordsOf: (name) => recordsOf(name, directory),
  };
  // After a reset, a Pod may start before the first reconcile, which also reports any failure.
  network.follow(view).catch(() => undefined);
  const routes = (): readonly string[] => [ROUTES_KEY];
  const peers = (): readonly string[] => (policies.size === 0 ? [] : routes());
  const identityOf = (pod: Pod | undefined): unknown =>
    pod && [pod.metadata.labels, addressesOf(pod)];
  return {
    for: NETWORK_POLICIES,
    watches: [
      watch(SERVICES, routes),
      watch(ENDPOINT_SLICES, routes),
      watch(NODES, routes),
      watch(NAMESPACES, peers),
      watchChanges(PODS, (before, after) =>
        isDeepStrictEqual(identityOf(before), identityOf(after)) ? [] : peers(),
      ),
      watchChanges(PODS, (before, after) =>
        takesApiPort(before) === takesApiPort(after) ? [] : routes(),
      ),
    ],
    async reconcile() {
      await network.follow(view);
      for (const pod of controlPlane.flatMap(rivalsOn)) {
        await announceOnce(context.client, events, pod, skippedCheck(API_PORT_TAKEN));
      }
      return undefined;
    },
  };
}

/** Reports the policies that a network would enforce: only Pods with processes have traffic. */
function withoutNetwork(context: ControllerContext, runtime: Pick<PodRuntime, 'runs'>): Controller {
  const policies = context.lister(NETWORK_POLICIES);
  const pods = context.lister(PODS);
  const events = context.recorder('service-proxy');
  const hasProcess = ({ spec: { initContainers = [], containers } }: Pod): boolean =>
    [...initContainers, ...containers].some(({ image = '' }) => runtime.runs(image));
  const policiesOf = (pod: Pod): readonly string[] =>
    hasProcess(pod) ? policies.inNamespace(pod.metadata.namespace).map(keyOf) : [];
  return {
    for: NETWORK_POLICIES,
    watches: [watch(PODS, policiesOf)],
    async reconcile(key) {
      const policy = policies.get(key);
      if (policy === undefined) return undefined;
      const neighbours = pods.inNamespace(policy.metadata.namespace);
      if (neighbours.some((pod) => hasProcess(pod) && restricts(policy, pod))) {
        await announceOnce(context.client, events, policy, skippedCheck(NOT_ENFORCED));
      }
      return undefined;
    },
  };
}

/** Such a Pod keeps its port, or the API server would answer its probes and clients. */
function takesApiPort(pod: Pod | undefined): boolean {
  if (pod?.spec.nodeName === undefined || isPodTerminal(pod)) return false;
  const { containers, initContainers = [], hostNetwork } = pod.spec;
  return [...containers, ...(hostNetwork === true ? initContainers : [])]
    .flatMap(({ ports = [] }) => ports)
    .some(({ hostPort, protocol }) => hostPort === API_NODE_PORT && protocol === 'TCP');
}

/** k8s: policies do not see a Pod in the host network. */
function addressesOf(pod: Pod): readonly string[] {
  const { podIP } = pod.status;
  return podIP === undefined || pod.spec.hostNetwork === true || isPodTerminal(pod) ? [] : [podIP];
}

function policySourcesOf(
  context: ControllerContext,
  directory: Directory,
  controlPlaneIps: readonly string[],
): () => PolicySources {
  const policies = context.lister(NETWORK_POLICIES);
  const namespaces = context.lister(NAMESPACES);
  const podsAt = context.lister(PODS).index('policy-peers', addressesOf);
  return () => {
    const dns = directory.service(DNS_SERVICE_KEY);
    const endpoints = dns && directory.slicesOf(dns).flatMap((slice) => slice.endpoints ?? []);
    return {
      policiesIn: (namespace) => policies.inNamespace(namespace),
      labelsOf: (name) => namespaces.get(name)?.metadata.labels,
      podAt: (ip) => podsAt(ip)[0],
      controlPlaneIps,
      dnsIps: endpoints?.flatMap(({ addresses }) => addresses) ?? [],
    };
  };
}

function directoryOf(context: ControllerContext): Directory {
  const namespaces = context.lister(NAMESPACES);
  const services = context.lister(SERVICES);
  const nodes = context.lister(NODES);
  const slices = context.lister(ENDPOINT_SLICES);
  const withClusterIp = services.index('cluster-ips', clusterIpsOf);
  const ofService = slices.index('service', (slice) => [serviceKeyOf(slice)]);
  const withAddress = slices.index('addresses', ({ endpoints }) =>
    (endpoints ?? []).flatMap(({ addresses }) => addresses),
  );
  return {
    hasNamespace: (name) => namespaces.get(name) !== undefined,
    nodeIp: (name) => {
      const node = nodes.get(name);
      return node && isSimulated(node) ? nodeIp(name) : undefined;
    },
    service: (key) => services.get(key),
    servicesAt: (ip) => [
      ...withClusterIp(ip),
      ...withAddress(ip).flatMap((slice) => services.get(serviceKeyOf(slice)) ?? []),
    ],
    slicesOf: (service) => ofService(keyOf(service)),
  };
}

function serviceKeyOf({ metadata }: EndpointSlice): string {
  return keyIn(metadata.namespace, metadata.labels?.[SERVICE_NAME] ?? '');
}
