/** Which objects a ResourceQuota covers. k8s: pkg/quota/v1/evaluator. */
import { numberAt, objectAt, objectsAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import {
  groupResourceName,
  type GroupResource,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';

/** Whether a quota's scopes cover an object. A quota without scopes covers all. */
export function isInScope(
  quota: KubernetesObject,
  resource: GroupResource,
  object: KubernetesObject,
): boolean {
  const scopes = [
    ...textsAt(quota, 'spec', 'scopes').map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...objectsAt(quota, 'spec', 'scopeSelector', 'matchExpressions'),
  ];
  if (scopes.length === 0) return true;
  const name = groupResourceName(resource);
  if (name === 'persistentvolumeclaims') return scopes.every((scope) => isClaimIn(scope, object));
  return name === 'pods' && scopes.every((scope) => isPodIn(scope, object));
}

/** A claim that is changing its VolumeAttributesClass counts for the old and the new one. */
function isClaimIn(scope: JsonObject, { spec, status }: KubernetesObject): boolean {
  if (textAt(scope, 'scopeName') !== 'VolumeAttributesClass') return false;
  const names = [
    textAt(spec, 'volumeAttributesClassName'),
    textAt(status, 'currentVolumeAttributesClassName'),
    textAt(status, 'modifyVolumeStatus', 'targetVolumeAttributesClassName'),
  ].filter((name) => name !== '');
  return (names.length === 0 ? [''] : names).some((name) => isSelected(scope, name));
}

function isPodIn(scope: JsonObject, { spec, status }: KubernetesObject): boolean {
  const ends = (numberAt(spec, 'activeDeadlineSeconds') ?? -1) >= 0;
  const isBestEffort = textAt(status, 'qosClass') === 'BestEffort';
  switch (textAt(scope, 'scopeName')) {
    case 'Terminating':
      return ends;
    case 'NotTerminating':
      return !ends;
    case 'BestEffort':
      return isBestEffort;
    case 'NotBestEffort':
      return !isBestEffort;
    case 'PriorityClass':
      return isSelected(scope, textAt(spec, 'priorityClassName'));
    case 'CrossNamespacePodAffinity':
      return looksAcross(objectAt(spec, 'affinity'));
    default:
      return false;
  }
}

function isSelected(scope: JsonObject, name: string): boolean {
  const isNamed = textsAt(scope, 'values').includes(name);
  switch (textAt(scope, 'operator')) {
    case 'In':
      return isNamed;
    case 'NotIn':
      return !isNamed;
    case 'DoesNotExist':
      return name === '';
    default:
      return name !== '';
  }
}

function looksAcross(affinity: JsonObject): boolean {
  return ['podAffinity', 'podAntiAffinity'].some((kind) => {
    const preferred = 'preferredDuringSchedulingIgnoredDuringExecution';
    const terms = [
      ...objectsAt(affinity, kind, 'requiredDuringSchedulingIgnoredDuringExecution'),
      ...objectsAt(affinity, kind, preferred).map((each) => objectAt(each, 'podAffinityTerm')),
    ];
    return terms.some(
      (term) =>
        textsAt(term, 'namespaces').length > 0 || valueAt(term, 'namespaceSelector') !== undefined,
    );
  });
}
