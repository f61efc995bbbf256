/** What an uninstall or a rollback has deleted leaves only its Events to explain a failed run. */
import type { Event } from '../../apiserver/controllers';
import { MISSING_REFERENCE } from '../kubelet';
import type { ClusterState } from './cluster-state';
import { observe, type Observation } from './observation';
import { causeFrom } from './remedies';

const KINDS = ['Pod', 'ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job', 'PersistentVolumeClaim'];
/** How many deleted workloads are shown. They may have healed, and older ones are less suspect. */
const SHOWN_MAX = 10;

/** The last warning of each deleted object, newest first. */
export function deletedWorkloads(state: ClusterState): readonly Observation[] {
  const objects = state.workloads.flatMap(({ owners, pods }) => [...owners, ...pods]);
  const present = new Set([...objects, ...state.claims.all].map(({ metadata }) => metadata.uid));
  const last = new Map<string, Event>();
  for (const event of state.events.all.toReversed()) {
    const { uid = '', kind = '' } = event.involvedObject;
    if (event.type !== 'Warning' || event.reason === MISSING_REFERENCE) continue;
    if (KINDS.includes(kind) && !present.has(uid) && !last.has(uid)) last.set(uid, event);
  }
  return [...last.values()].slice(0, SHOWN_MAX).map(({ involvedObject, message = '' }) => {
    const { apiVersion = 'v1', kind = '', namespace, name = '' } = involvedObject;
    const { text, remedy } = causeFrom(message);
    const subject = { apiVersion, kind, metadata: { namespace, name } };
    return observe(subject, { text: `was deleted; its last warning was: ${text}`, remedy });
  });
}
