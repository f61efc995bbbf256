/** Shows Services and their endpoints to the network of the running Pods. */
import {
  ENDPOINT_SLICES,
  keyIn,
  keyOf,
  NAMESPACES,
  NETWORK_POLICIES,
  NODES,
  SERVICES,
  watch,
  type Controller,
  type ControllerContext,
  type EndpointSlice,
} from '../../apiserver/controllers';
import type { ClusterNetwork, ClusterView } from '../cluster-network';
import { nodeIp } from '../kubelet';
import { hasFailed, isSimulated } from '../simulated-node';
import { recordsOf, type Directory } from './dns-records';
import { clusterIpsOf, routesOf } from './service-routes';
import { SERVICE_NAME } from './slice-writer';

/** One key, so that a burst of changes becomes one update. */
const ROUTES_KEY = 'routes';
const NOT_ENFORCED =
  'keelson does not enforce NetworkPolicies: running Pods still reach each other';

/** The `service-proxy` controller, which takes the place of kube-proxy and CoreDNS. */
export function serviceProxyController(
  context: ControllerContext,
  network: ClusterNetwork,
): Controller {
  const services = context.lister(SERVICES);
  const nodes = context.lister(NODES);
  const policies = context.lister(NETWORK_POLICIES);
  const events = context.recorder('service-proxy');
  const directory = directoryOf(context);
  const view: ClusterView = {
    apiIp: () => services.get('default/kubernetes')?.spec.clusterIP,
    nodeIps: () =>
      nodes
        .all()
        .filter((node) => isSimulated(node) && !hasFailed(node))
        .map(({ metadata }) => nodeIp(metadata.name)),
    routes: () => services.all().flatMap((each) => routesOf(each, directory.slicesOf(each))),
    recordsOf: (name) => recordsOf(name, directory),
  };
  // After a reset, a Pod may start before the first reconcile, which also reports any failure.
  network.follow(view).catch(() => undefined);
  const routes = (): readonly string[] => [ROUTES_KEY];
  return {
    for: NETWORK_POLICIES,
    watches: [watch(SERVICES, routes), watch(ENDPOINT_SLICES, routes), watch(NODES, routes)],
    async reconcile(key) {
      if (key === ROUTES_KEY) await network.follow(view);
      const policy = policies.get(key);
      if (policy !== undefined) events.warning(policy, 'ProcessLimitation', NOT_ENFORCED);
      return undefined;
    },
  };
}

function directoryOf(context: ControllerContext): Directory {
  const namespaces = context.lister(NAMESPACES);
  const services = context.lister(SERVICES);
  const slices = context.lister(ENDPOINT_SLICES);
  const withClusterIp = services.index('cluster-ips', clusterIpsOf);
  const ofService = slices.index('service', (slice) => [serviceKeyOf(slice)]);
  const withAddress = slices.index('addresses', ({ endpoints }) =>
    (endpoints ?? []).flatMap(({ addresses }) => addresses),
  );
  return {
    hasNamespace: (name) => namespaces.get(name) !== undefined,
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
