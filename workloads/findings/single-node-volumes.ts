/** Claims that only one Node can attach, in workloads whose Pods may need them on two. */
import type { Deployment, PersistentVolumeClaim, PodSpec } from '../../apiserver/controllers';
import { objectsAt, textAt } from '../../apiserver/machinery/fields';
import type { ClusterState } from './cluster-state';
import { observe, type Observation } from './observation';
import { containersIn, type Workload } from './workloads';

const HOSTNAME = 'kubernetes.io/hostname';
const SHARE = 'Use ReadWriteMany, or a StatefulSet with volumeClaimTemplates.';
const RECREATE = 'Set strategy.type to Recreate.';

/** The `single-node-volume` check. */
export function singleNodeVolumes(state: ClusterState): readonly Observation[] {
  return state.workloads.flatMap((workload) => {
    const { object, replicas, template } = workload;
    if (replicas < 2 && !surgesFirst(workload)) return [];
    return sharedClaims(workload, state).flatMap((claim) => {
      const modes = claim.status.accessModes ?? claim.spec.accessModes ?? [];
      if (modes.some((mode) => mode.endsWith('Many'))) return [];
      const isPerPod = modes.includes('ReadWriteOncePod');
      if (!isPerPod && staysOnOneNode(template.spec, claim, state)) return [];
      const what = `the ${modes[0]} claim ${claim.metadata.name}`;
      const where = isPerPod ? '' : ' on another Node';
      const cause =
        replicas > 1
          ? {
              text: `has ${replicas} Pods that share ${what}: a second one${where} cannot start`,
              remedy: SHARE,
            }
          : {
              text: `has a rolling update and ${what}: a new Pod${where} waits for the old one for ever`,
              remedy: RECREATE,
            };
      return [observe(object, cause, 'spec.template.spec.volumes')];
    });
  });
}

/** Whether the one Pod of a Deployment stops only after its successor is ready. */
function surgesFirst({ object, replicas }: Workload): boolean {
  if (object.kind !== 'Deployment' || replicas !== 1) return false;
  const { maxSurge, maxUnavailable } = (object as Deployment).spec.strategy?.rollingUpdate ?? {};
  // k8s: a percentage of maxUnavailable is rounded down, and is 1 if maxSurge is 0 too.
  const mayStop =
    typeof maxUnavailable === 'string' ? maxUnavailable === '100%' : maxUnavailable !== 0;
  return !mayStop && Number.parseInt(String(maxSurge), 10) > 0;
}

function sharedClaims(
  { object, template }: Workload,
  state: ClusterState,
): readonly PersistentVolumeClaim[] {
  const perPod = objectsAt(object, 'spec', 'volumeClaimTemplates').map((each) =>
    textAt(each, 'metadata', 'name'),
  );
  const used = containersIn(template.spec)
    .flatMap(({ volumeMounts = [], volumeDevices = [] }) => [...volumeMounts, ...volumeDevices])
    .map(({ name }) => name);
  return (template.spec.volumes ?? []).flatMap(({ name, persistentVolumeClaim: source }) => {
    if (source === undefined || perPod.includes(name) || !used.includes(name)) return [];
    return state.claims.get(object.metadata.namespace, source.claimName) ?? [];
  });
}

function staysOnOneNode(spec: PodSpec, claim: PersistentVolumeClaim, state: ClusterState): boolean {
  const { nodeName, nodeSelector = {}, affinity } = spec;
  const constraints = [
    nodeSelector,
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
    affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
    state.volumes.get(undefined, claim.spec.volumeName ?? '')?.spec.nodeAffinity,
  ];
  const selected = state.nodes.all.filter(({ metadata: { labels } }) =>
    Object.entries(nodeSelector).every(([key, value]) => labels?.[key] === value),
  );
  const selectsOne = selected.length === 1 && state.nodes.all.length > 1;
  return nodeName !== undefined || selectsOne || JSON.stringify(constraints).includes(HOSTNAME);
}
