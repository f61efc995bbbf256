/** The Pods whose containers run as local processes, which Services and `proxy` can reach. */
import type { Duplex } from 'node:stream';
import { objectAt, objectsAt, textAt } from '../machinery/fields';
import type { GroupResource, Json, JsonObject } from '../machinery/object';
import type { Endpoint } from './service-addresses';

/** What the kubelet knows about the Pods that run as local processes. */
export interface ProcessPods {
  runsImage(image: string): boolean;
  hasProcess(podIp: string): boolean;
  connect(podIp: string, port: number): Promise<Duplex>;
}

const POD_OWNERS = ['deployments', 'statefulsets', 'daemonsets'];

/** An endpoint that is reached through the kubelet, and never through the machine's network. */
export function podEndpoint(pods: ProcessPods, { host, port }: Endpoint): Endpoint {
  return { host, port, connect: () => pods.connect(host, port) };
}

/** Whether a Pod, or the Pods of a template, have a container that serves as a process. */
export function runsProcess(pods: ProcessPods, pod: Json | undefined): boolean {
  const sidecars = objectsAt(pod, 'spec', 'initContainers').filter(
    (container) => container['restartPolicy'] === 'Always',
  );
  return [...objectsAt(pod, 'spec', 'containers'), ...sidecars].some((container) =>
    pods.runsImage(textAt(container, 'image')),
  );
}

/** Whether a Service selects Pods with a process. Templates count: a Pod may be about to appear. */
export async function selectsProcesses(
  pods: ProcessPods,
  service: Json | undefined,
  listInNamespace: (resource: GroupResource) => Promise<readonly JsonObject[]>,
): Promise<boolean> {
  const selector = Object.entries(objectAt(service, 'spec', 'selector'));
  if (selector.length === 0) return false;
  const isSelected = (pod: JsonObject): boolean =>
    selector.every(([key, value]) => objectAt(pod, 'metadata', 'labels')[key] === value) &&
    runsProcess(pods, pod);
  for (const resource of POD_OWNERS) {
    const owners = await listInNamespace({ group: 'apps', resource });
    if (owners.some((owner) => isSelected(objectAt(owner, 'spec', 'template')))) return true;
  }
  return (await listInNamespace({ group: '', resource: 'pods' })).some(isSelected);
}
