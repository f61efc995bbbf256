/** The ordinals of a StatefulSet, and the Pod and claims that belong to each. Pure. */
import {
  podFromTemplate,
  type ControllerRevision,
  type Draft,
  type PersistentVolumeClaim,
  type Pod,
  type StatefulSet,
  type Volume,
} from '../../../apiserver/controllers';
import { REVISION_LABEL, templateOf } from '../history';

/** The ordinals from `start` up to, but without, `end`. */
export function ordinalsOf({ spec }: StatefulSet): {
  readonly start: number;
  readonly end: number;
} {
  const start = spec.ordinals?.start ?? 0;
  return { start, end: start + (spec.replicas ?? 1) };
}

/** Returns the ordinal in a Pod's name; undefined if the name is not one of the set's. */
export function ordinalOf(set: StatefulSet, pod: Pod): number | undefined {
  const { name } = pod.metadata;
  const ordinal = Number(name.slice(set.metadata.name.length + 1));
  const isMember = Number.isInteger(ordinal) && ordinal >= 0 && name === podName(set, ordinal);
  return isMember ? ordinal : undefined;
}

/** `web-0`. */
export function podName(set: StatefulSet, ordinal: number): string {
  return `${set.metadata.name}-${String(ordinal)}`;
}

/** `data-web-0`. */
export function claimName(template: Draft<PersistentVolumeClaim>, pod: string): string {
  return `${template.metadata.name ?? ''}-${pod}`;
}

/** The label by which a Service selects one Pod. */
export const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

/** The labels that name a Pod and its ordinal. */
export function identityLabels(set: StatefulSet, ordinal: number): Record<string, string> {
  return {
    [POD_NAME_LABEL]: podName(set, ordinal),
    'apps.kubernetes.io/pod-index': String(ordinal),
  };
}

/** A Pod's volumes with its claims, which replace volumes of the same name. */
export function withClaims(
  set: StatefulSet,
  pod: string,
  volumes: readonly Volume[] = [],
): readonly Volume[] {
  const claimed = (set.spec.volumeClaimTemplates ?? []).map((claim) => ({
    name: claim.metadata.name,
    persistentVolumeClaim: { claimName: claimName(claim, pod) },
  }));
  const others = volumes.filter((volume) => claimed.every((each) => each.name !== volume.name));
  return [...claimed, ...others];
}

/** Whether the Pod has a volume for each claim template. An adopted one may not. */
export function hasAllClaims(set: StatefulSet, { metadata, spec }: Pod): boolean {
  return (set.spec.volumeClaimTemplates ?? []).every((template) => {
    const volume = spec.volumes?.find(({ name }) => name === template.metadata.name);
    return volume?.persistentVolumeClaim?.claimName === claimName(template, metadata.name);
  });
}

export function newPod(
  set: StatefulSet,
  ordinal: number,
  revision: ControllerRevision,
): Draft<Pod> {
  const template = templateOf(revision);
  const { metadata } = podFromTemplate(set, template);
  const name = podName(set, ordinal);
  const labels = {
    ...metadata.labels,
    ...identityLabels(set, ordinal),
    [REVISION_LABEL]: revision.metadata.name,
  };
  return {
    metadata: { ...metadata, name, labels },
    spec: {
      containers: [],
      ...template.spec,
      hostname: name,
      subdomain: set.spec.serviceName,
      volumes: withClaims(set, name, template.spec?.volumes),
    },
  };
}
