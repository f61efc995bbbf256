/**
 * The status that a new object gets (K42): whatever the client sent is dropped, except for nodes,
 * whose kubelet registers them with their status.
 */
import { objectAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';

const fixed: Readonly<Record<string, JsonObject>> = {
  daemonsets: {
    currentNumberScheduled: 0,
    desiredNumberScheduled: 0,
    numberMisscheduled: 0,
    numberReady: 0,
  },
  horizontalpodautoscalers: { desiredReplicas: 0 },
  ingresses: { loadBalancer: {} },
  namespaces: { phase: 'Active' },
  persistentvolumeclaims: { phase: 'Pending' },
  persistentvolumes: { phase: 'Pending' },
  poddisruptionbudgets: {
    currentHealthy: 0,
    desiredHealthy: 0,
    disruptionsAllowed: 0,
    expectedPods: 0,
  },
  replicasets: { replicas: 0 },
  replicationcontrollers: { replicas: 0 },
  services: { loadBalancer: {} },
  statefulsets: { availableReplicas: 0, replicas: 0 },
  volumeattachments: { attached: false },
};

/** Makes the status of a new object of this resource. */
export function newStatusOf(resource: string): (object: KubernetesObject) => JsonObject {
  if (resource === 'nodes') return (object) => objectAt(object, 'status');
  const status = fixed[resource] ?? {};
  return () => status;
}
