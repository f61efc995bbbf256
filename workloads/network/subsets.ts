/** The content of the Endpoints object of a Service. */
import {
  isPodReady,
  type EndpointAddress,
  type EndpointSubset,
  type Pod,
  type Service,
} from '../../apiserver/controllers';
import { backendsOf, type Backend, type BackendPort } from './backends';
import { inSubsetOrder } from './port-order';

/** Kubernetes' limit for one Endpoints object. EndpointSlices have all addresses. */
const ADDRESSES_MAX = 1000;

/** Ports that the same Pods serve share a subset. */
export function subsetsOf(
  service: Service,
  pods: readonly Pod[],
): { readonly subsets: readonly EndpointSubset[]; readonly isTruncated: boolean } {
  const { ports = [], ipFamilies = [], publishNotReadyAddresses = false } = service.spec;
  const isReady = ({ pod }: Backend): boolean => publishNotReadyAddresses || isPodReady(pod);
  const all = backendsOf(service, pods, ipFamilies[0] ?? 'IPv4').filter(
    ({ pod }) => publishNotReadyAddresses || pod.metadata.deletionTimestamp === undefined,
  );
  const backends = [...all.filter(isReady), ...all.filter((each) => !isReady(each))];
  backends.splice(ADDRESSES_MAX);
  // A headless Service may have no ports, and still lists its Pods.
  const isPortless = ports.length === 0 && backends.length > 0;
  const groups = isPortless ? [{ ports: [], members: backends }] : groupByPorts(backends);
  const subsets = groups.map(({ ports, members }) => ({
    addresses: members.filter(isReady).map(addressOf),
    notReadyAddresses: members.filter((each) => !isReady(each)).map(addressOf),
    ports: inSubsetOrder(ports),
  }));
  return { subsets, isTruncated: all.length > ADDRESSES_MAX };
}

interface Group {
  readonly ports: BackendPort[];
  readonly members: Backend[];
}

function groupByPorts(backends: readonly Backend[]): Group[] {
  const byPort = new Map<string, Group>();
  for (const backend of backends) {
    for (const port of backend.ports) {
      const key = `${port.name} ${port.port}`;
      const group = byPort.getOrInsert(key, { ports: [port], members: [] });
      group.members.push(backend);
    }
  }
  const byMembers = new Map<string, Group>();
  for (const { ports, members } of byPort.values()) {
    const key = members.map(({ pod }) => pod.metadata.uid).join();
    byMembers.set(key, { ports: [...(byMembers.get(key)?.ports ?? []), ...ports], members });
  }
  return [...byMembers.values()];
}

function addressOf({ address, hostname, pod, targetRef }: Backend): EndpointAddress {
  return { ip: address, hostname, nodeName: pod.spec.nodeName ?? '', targetRef };
}
