/**
 * Removes terminating pods that no kubelet will remove. A scheduled pod normally stays until its
 * node's kubelet deletes it, but here there may be no kubelet (k8s: the pod garbage collector does
 * this for deleted nodes). So a pod that is marked for deletion is removed
 *
 *   - at once, if its Node does not exist or is deleted later;
 *   - when its grace period ends, if the node has no Lease in `kube-node-lease`. A real or
 *     simulated kubelet holds such a Lease, and removes the pod itself.
 */
import {
  keyIn,
  keyOf,
  LEASES,
  NODES,
  PODS,
  watchChanges,
  type Controller,
  type ControllerContext,
  type Pod,
} from './framework';

export function podRemoval({ client, lister, clock }: ControllerContext): Controller {
  const pods = lister(PODS);
  /** By uid. Counted from when the deletion was seen: another clock may have set its timestamp. */
  const graceEndsMs = new Map<string, number>();
  const noteGrace = (previous: Pod | undefined, pod: Pod | undefined): readonly string[] => {
    // With no grace period, only finalizers hold the pod, and other controllers own those.
    const { uid = '', deletionGracePeriodSeconds: seconds = 0 } = pod?.metadata ?? {};
    if (pod === undefined || seconds === 0) {
      graceEndsMs.delete(previous?.metadata.uid ?? '');
      return [];
    }
    const endsMs = clock.monotonicMs() + seconds * 1000;
    graceEndsMs.set(uid, Math.min(graceEndsMs.get(uid) ?? endsMs, endsMs));
    return [keyOf(pod)];
  };
  return {
    watches: [
      watchChanges(PODS, noteGrace),
      watchChanges(NODES, (previous, node) =>
        previous && !node ? pods.onNode(previous.metadata.name).map(keyOf) : [],
      ),
    ],
    workers: 20,
    async reconcile(key) {
      const pod = pods.get(key);
      const endsMs = graceEndsMs.get(pod?.metadata.uid ?? '');
      if (pod === undefined || endsMs === undefined) return undefined;
      const { nodeName = '' } = pod.spec;
      // Read consistently: the lister may not have a Node that was just created.
      if (lister(NODES).get(nodeName) ?? (await client.get(NODES, nodeName))) {
        const requeueAfterMs = endsMs - clock.monotonicMs();
        if (requeueAfterMs > 0) return { requeueAfterMs };
        if (await client.get(LEASES, keyIn('kube-node-lease', nodeName))) return undefined;
      }
      await client.delete(PODS, pod, { gracePeriodSeconds: 0 });
      return undefined;
    },
  };
}
