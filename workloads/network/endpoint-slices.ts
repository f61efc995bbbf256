/** Keeps the EndpointSlices of each Service that has a selector. */
import {
  isPodReady,
  NODES,
  PODS,
  SERVICES,
  watchChanges,
  type Controller,
  type Endpoint,
  type Node,
  type Pod,
  type Service,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import {
  backendsOf,
  inheritedLabels,
  selectionOf,
  selectsPods,
  TRIGGER_TIME,
  triggerTime,
  type Backend,
} from './backends';
import type { SliceContent } from './packing';
import { SliceWriter } from './slice-writer';

const ENDPOINTS_PER_SLICE_MAX = 100;

/** The `endpointslice` controller. The garbage collector deletes the slices with their Service. */
export function endpointSliceController(context: SimulationContext): Controller {
  const services = context.lister(SERVICES);
  const pods = context.lister(PODS);
  const nodes = context.lister(NODES);
  const selection = selectionOf(context);
  const writer = new SliceWriter(
    context,
    'endpointslice-controller.k8s.io',
    ENDPOINTS_PER_SLICE_MAX,
  );
  const onNodes = watchChanges(NODES, (previous, current) => {
    if (previous && current && zoneOf(previous) === zoneOf(current)) return [];
    return pods.onNode((current ?? previous)?.metadata.name ?? '').flatMap(selection.servicesOf);
  });
  return {
    for: SERVICES,
    watches: [selection.watch, writer.watch, onNodes],
    async reconcile(key) {
      const service = services.get(key);
      if (service === undefined || !selectsPods(service)) return undefined;
      const selected = selection.podsOf(service);
      await writer.write({
        owner: service,
        contents: contentsOf(service, selected, (name) => nodes.get(name)),
        labels: inheritedLabels(service),
        annotations: { [TRIGGER_TIME]: triggerTime(service, selected) },
      });
      return undefined;
    },
  };
}

function zoneOf(node: Node | undefined): string | undefined {
  return node?.metadata.labels?.['topology.kubernetes.io/zone'];
}

function contentsOf(
  service: Service,
  pods: readonly Pod[],
  nodeNamed: (name: string) => Node | undefined,
): SliceContent[] {
  const { ipFamilies = ['IPv4'], publishNotReadyAddresses } = service.spec;
  return ipFamilies.flatMap((family): SliceContent[] => {
    const addressType: SliceContent['addressType'] = family === 'IPv6' ? family : 'IPv4';
    const entries = backendsOf(service, pods, addressType).flatMap((backend) => {
      const node = nodeNamed(backend.pod.spec.nodeName ?? '');
      if (node === undefined && publishNotReadyAddresses !== true) return [];
      return { addressType, ports: backend.ports, endpoints: [endpointOf(service, backend, node)] };
    });
    // An empty slice tells a client that the Service has been seen and has no endpoints.
    return entries.length > 0 ? entries : [{ addressType, ports: [], endpoints: [] }];
  });
}

function endpointOf({ spec }: Service, backend: Backend, node: Node | undefined): Endpoint {
  const { pod, address, hostname, targetRef } = backend;
  const serving = isPodReady(pod);
  const terminating = pod.metadata.deletionTimestamp !== undefined;
  const ready = spec.publishNotReadyAddresses === true || (serving && !terminating);
  const zone = zoneOf(node);
  const nodeName = pod.spec.nodeName;
  const prefersNode = spec.trafficDistribution === 'PreferSameNode';
  const forZones = zone === undefined ? undefined : [{ name: zone }];
  const forNodes = prefersNode && nodeName !== undefined ? [{ name: nodeName }] : undefined;
  const hasHints = ready && spec.trafficDistribution !== undefined && (forZones ?? forNodes);
  return {
    addresses: [address],
    conditions: { ready, serving, terminating },
    hostname,
    targetRef,
    nodeName,
    zone,
    hints: hasHints ? { forZones, forNodes } : undefined,
  };
}
