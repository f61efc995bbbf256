/** The Pods that started only because of the rule `ignore-missing`. Their Events outlive them. */
import { MISSING_REFERENCE } from '../kubelet';
import type { ClusterState } from './cluster-state';
import { observe, type Observation } from './observation';

const REMEDY = 'On a cluster, it waits until a Job, an operator or you create that.';

/** The `missing-reference` check. */
export function missingReferences(state: ClusterState): readonly Observation[] {
  const owners = new Map(
    state.workloads.flatMap(({ object, pods }) => pods.map((pod) => [pod.metadata.uid, object])),
  );
  return state.events.all
    .filter(({ reason }) => reason === MISSING_REFERENCE)
    .map(({ involvedObject: { uid = '', namespace, name = '' }, message = '' }) => {
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace, name } };
      const text = message.replace(/^Started/, 'started');
      return observe(owners.get(uid) ?? pod, { text, remedy: REMEDY });
    });
}
