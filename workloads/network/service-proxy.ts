/** Shows Services and their endpoints to the network of the running Pods. */
import {
  ENDPOINT_SLICES,
  keyIn,
  keyOf,
  NAMESPACES,
  SERVICES,
  watch,
  type Controller,
  type ControllerContext,
  type EndpointSlice,
} from '../../apiserver/controllers';
import type { ClusterNetwork, ClusterView } from '../cluster-network';
import { recordsOf, type Directory } from './dns-records';
import { clusterIpsOf, routesOf } from './service-routes';
import { SERVICE_NAME } from './slice-writer';

/** One key, so that a burst of changes becomes one update. */
const KEYS = ['routes'];

/** The `service-proxy` controller, which takes the place of kube-proxy and CoreDNS. */
export function serviceProxyController(
  context: ControllerContext,
  network: ClusterNetwork,
): Controller {
  const services = context.lister(SERVICES);
  const directory = directoryOf(context);
  const view: ClusterView = {
    apiIp: () => services.get('default/kubernetes')?.spec.clusterIP,
    routes: () => services.all().flatMap((each) => routesOf(each, directory.slicesOf(each))),
    recordsOf: (name) => recordsOf(name, directory),
  };
  // After a reset, a Pod may start before the first reconcile, which also reports any failure.
  network.follow(view).catch(() => undefined);
  return {
    watches: [watch(SERVICES, () => KEYS), watch(ENDPOINT_SLICES, () => KEYS)],
    async reconcile() {
      await network.follow(view);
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
