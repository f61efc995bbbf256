/** Which Nodes a DaemonSet runs on, and the Pod that it puts there. Pure. */
import {
  podFromTemplate,
  type DaemonSet,
  type Draft,
  type Node,
  type Pod,
  type PodSpec,
  type Toleration,
} from '../../../apiserver/controllers';
import { matchesNodeAffinity, untoleratedTaint } from '../../scheduler';
import { REVISION_LABEL } from '../history';

/** The API server counts the changes of the template in this annotation. */
const TEMPLATE_GENERATION = 'deprecated.daemonset.template.generation';
const GENERATION_LABEL = 'pod-template-generation';

/** `keep`: a NoSchedule taint bars new Pods, but not those that are already there. */
export type Fit = 'run' | 'keep' | 'none';

function tolerating(effect: 'NoExecute' | 'NoSchedule', ...names: string[]): Toleration[] {
  return names.map((name) => ({ key: `node.kubernetes.io/${name}`, operator: 'Exists', effect }));
}

/** Returns the template's spec with the tolerations that keep a daemon on a troubled Node. */
export function daemonPodSpec(set: DaemonSet): PodSpec {
  const spec = set.spec.template.spec ?? { containers: [] };
  const tolerations = [...(spec.tolerations ?? [])];
  const implied = [
    ...tolerating('NoExecute', 'not-ready', 'unreachable'),
    ...tolerating(
      'NoSchedule',
      'disk-pressure',
      'memory-pressure',
      'pid-pressure',
      'unschedulable',
    ),
    ...(spec.hostNetwork === true ? tolerating('NoSchedule', 'network-unavailable') : []),
  ];
  for (const toleration of implied) {
    // It replaces the template's own, whose `tolerationSeconds` would get the daemon evicted.
    const index = tolerations.findIndex(
      ({ key, operator, effect }) =>
        key === toleration.key && operator === 'Exists' && effect === toleration.effect,
    );
    tolerations[index < 0 ? tolerations.length : index] = toleration;
  }
  return { ...spec, tolerations };
}

/** Whether Pods with this spec belong on the Node. Its capacity is the scheduler's concern. */
export function fitOf(spec: PodSpec, node: Node): Fit {
  const isBarred = (effect: 'NoExecute' | 'NoSchedule'): boolean =>
    untoleratedTaint(spec.tolerations, node.spec.taints, [effect]) !== undefined;
  if ((spec.nodeName ?? node.metadata.name) !== node.metadata.name) return 'none';
  if (!matchesNodeAffinity(spec, node) || isBarred('NoExecute')) return 'none';
  return isBarred('NoSchedule') ? 'keep' : 'run';
}

/** Returns the Pod for a Node. The scheduler binds it, so an affinity names the Node. */
export function newPod(
  set: DaemonSet,
  { node, hash }: { readonly node: string; readonly hash: string },
): Draft<Pod> {
  const { metadata } = podFromTemplate(set, set.spec.template);
  const spec = daemonPodSpec(set);
  const generation = set.metadata.annotations?.[TEMPLATE_GENERATION];
  const labels = {
    ...metadata.labels,
    ...(generation === undefined ? {} : { [GENERATION_LABEL]: generation }),
    [REVISION_LABEL]: hash,
  };
  const term = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] } as const;
  const nodeAffinity = {
    ...spec.affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] },
  };
  return {
    metadata: { ...metadata, labels },
    spec: { ...spec, affinity: { ...spec.affinity, nodeAffinity } },
  };
}

/** Returns the Node that a Pod is on or waits for. */
export function targetNodeOf({ spec }: Pod): string | undefined {
  if (spec.nodeName !== undefined) return spec.nodeName;
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required?.nodeSelectorTerms
    .flatMap(({ matchFields = [] }) => matchFields)
    .find(({ key, operator }) => key === 'metadata.name' && operator === 'In')?.values?.[0];
}

/** Whether the Pod was made from the set's present template, which has this hash. */
export function isUpdated({ metadata }: Pod, set: DaemonSet, hash: string): boolean {
  const generation = set.metadata.annotations?.[TEMPLATE_GENERATION];
  if (metadata.labels?.[REVISION_LABEL] === hash) return true;
  return generation !== undefined && metadata.labels?.[GENERATION_LABEL] === generation;
}
