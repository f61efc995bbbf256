/** Copies the Endpoints that users write for a Service without a selector into EndpointSlices. */
import {
  ENDPOINTS,
  keyOf,
  SERVICES,
  watch,
  type Controller,
  type EndpointAddress,
  type Endpoints,
  type EndpointSubset,
} from '../../apiserver/controllers';
import { isIpv6 } from '../../apiserver/machinery/addresses';
import type { SimulationContext } from '../context';
import { TRIGGER_TIME } from './backends';
import type { SliceContent } from './packing';
import { SliceWriter } from './slice-writer';

const MANAGER = 'endpointslicemirroring-controller.k8s.io';
const ENDPOINTS_PER_SLICE_MAX = 1000;
const UNCOPIED = [TRIGGER_TIME, 'kubectl.kubernetes.io/last-applied-configuration'];

/** The `endpointslice-mirroring` controller. */
export function mirroringController(context: SimulationContext): Controller {
  const allEndpoints = context.lister(ENDPOINTS);
  const services = context.lister(SERVICES);
  const writer = new SliceWriter(context, MANAGER, ENDPOINTS_PER_SLICE_MAX);
  return {
    for: ENDPOINTS,
    watches: [writer.watch, watch(SERVICES, (service) => [keyOf(service)])],
    async reconcile(key) {
      const endpoints = allEndpoints.get(key);
      const service = services.get(key);
      if (!endpoints || !service || service.spec.selector !== undefined || optsOut(endpoints)) {
        if (!writer.has(key)) return undefined;
        // The listers also lack an object that is undecodable, and then its read fails.
        if (!endpoints) await context.client.get(ENDPOINTS, key);
        if (!service) await context.client.get(SERVICES, key);
        await writer.clear(key);
        return undefined;
      }
      const { labels = {}, annotations = {} } = endpoints.metadata;
      const copied = Object.entries(annotations).filter(([name]) => !UNCOPIED.includes(name));
      await writer.write({
        owner: endpoints,
        contents: (endpoints.subsets ?? []).flatMap(contentsOf),
        labels,
        annotations: Object.fromEntries(copied),
      });
      return undefined;
    },
  };
}

function optsOut({ metadata: { labels = {}, annotations = {} } }: Endpoints): boolean {
  const isLock = 'control-plane.alpha.kubernetes.io/leader' in annotations;
  return isLock || labels['endpointslice.kubernetes.io/skip-mirror'] === 'true';
}

function contentsOf(subset: EndpointSubset): SliceContent[] {
  const ports = (subset.ports ?? []).map((port) => ({ name: '', ...port }));
  const entryOf = ({ ip, ...rest }: EndpointAddress, ready: boolean): SliceContent => ({
    addressType: isIpv6(ip) ? 'IPv6' : 'IPv4',
    ports,
    endpoints: [{ addresses: [ip], conditions: { ready }, ...rest }],
  });
  return [
    ...(subset.addresses ?? []).map((address) => entryOf(address, true)),
    ...(subset.notReadyAddresses ?? []).map((address) => entryOf(address, false)),
  ];
}
