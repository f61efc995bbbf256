/** What an update may change in a pod (k8s: ValidatePodUpdate). */
import type { FeatureGates } from '../../../../features';
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import {
  listAt,
  numberAt,
  objectAt,
  objectsAt,
  textAt,
  valueAt,
  withoutFields,
} from '../../../../machinery/fields';
import { canonicalJson, sameJson } from '../../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { between, collect, isUnset, type FieldErrors } from '../../validation/check';
import { annotationChangeErrors } from './annotations';
import { byName } from './container-lists';

const mutableFields = [
  '`spec.containers[*].image`',
  '`spec.initContainers[*].image`',
  '`spec.activeDeadlineSeconds`',
  '`spec.tolerations` (only additions to existing tolerations)',
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)',
];

const mutableWhileGated = [
  '`spec.schedulingGates` (only deletions of existing scheduling gates)',
  '`spec.nodeSelector` (only additions, and only while the pod has scheduling gates)',
  '`spec.affinity.nodeAffinity` (only while the pod has scheduling gates)',
];

export function podChangeErrors(
  gates: FeatureGates,
  pod: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  return [
    ...annotationChangeErrors(pod, old),
    ...specErrors(gates, objectAt(pod, 'spec'), objectAt(old, 'spec')),
  ];
}

function specErrors(gates: FeatureGates, spec: JsonObject, before: JsonObject): FieldErrors {
  if (sameJson(spec, before)) return [];
  for (const name of ['containers', 'initContainers']) {
    if (listAt(spec, name).length !== listAt(before, name).length) {
      return [forbiddenField(`spec.${name}`, 'pod updates may not add or remove containers')];
    }
  }
  const deadline = deadlineErrors(spec, before);
  if (deadline.length > 0 && spec['activeDeadlineSeconds'] !== undefined) return deadline;
  const isGated = !isUnset(before['schedulingGates']);
  const errors = [
    ...deadline,
    ...tolerationErrors(objectsAt(spec, 'tolerations'), objectsAt(before, 'tolerations')),
    ...gateErrors(spec, before),
    ...(isGated ? [...nodeSelectorErrors(spec, before), ...nodeAffinityErrors(spec, before)] : []),
  ];
  const [now, was] = [spec, before].map((one) =>
    immutablePart(isGated ? withoutNodeSelection(one) : one),
  );
  if (sameJson(now, was)) return errors;
  const more = gates.isEnabled('GatedFieldsNamedMutable') ? mutableWhileGated : [];
  // Kubernetes appends a diff of its Go structs.
  const list = [...mutableFields, ...more].join();
  const detail = `pod updates may not change fields other than ${list}\n`;
  return [...errors, forbiddenField('spec', detail)];
}

/** A pod spec without its node selector and node affinity. */
export function withoutNodeSelection(spec: JsonObject): JsonObject {
  const affinity = withoutFields(objectAt(spec, 'affinity'), 'nodeAffinity');
  return { ...withoutFields(spec, 'nodeSelector'), affinity };
}

function immutablePart(spec: JsonObject): JsonObject {
  const withoutImages = (list: string): readonly Json[] =>
    objectsAt(spec, list).map((container) => withoutFields(container, 'image'));
  return {
    ...withoutFields(spec, 'activeDeadlineSeconds', 'schedulingGates', 'tolerations'),
    containers: withoutImages('containers'),
    initContainers: withoutImages('initContainers'),
  };
}

function deadlineErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const at = 'spec.activeDeadlineSeconds';
  const [now, was] = [spec, before].map((one) => numberAt(one, 'activeDeadlineSeconds'));
  const errors = between(0, 2 ** 31 - 1)(now, at);
  if (errors.length > 0 || was === undefined) return errors;
  if (now === undefined) {
    return [invalidField(at, null, 'must not update from a positive integer to nil value')];
  }
  return now > was ? [invalidField(at, now, 'must be less than or equal to previous value')] : [];
}

function tolerationErrors(now: readonly JsonObject[], was: readonly JsonObject[]): FieldErrors {
  const keyOf = (toleration: JsonObject): string =>
    canonicalJson(withoutFields(toleration, 'tolerationSeconds'));
  const kept = new Set(now.map(keyOf));
  if (was.every((toleration) => kept.has(keyOf(toleration)))) return [];
  const detail = 'existing toleration can not be modified except its tolerationSeconds';
  return [forbiddenField('spec.tolerations', detail)];
}

function gateErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const known = byName(objectsAt(before, 'schedulingGates'));
  return collect(listAt(spec, 'schedulingGates'), (gate, i) => {
    const name = textAt(gate, 'name');
    const detail = `only deletion is allowed, but found new scheduling gate '${name}'`;
    return known.has(name) ? [] : [forbiddenField(`spec.schedulingGates[${i}].name`, detail)];
  });
}

/** A gated pod's choice of nodes may only get narrower. */
function nodeSelectorErrors({ nodeSelector }: JsonObject, before: JsonObject): FieldErrors {
  const labels = Object.entries(objectAt(before, 'nodeSelector'));
  if (labels.every(([key, value]) => valueAt(nodeSelector, key) === value)) return [];
  const detail = 'only additions to spec.nodeSelector are allowed (no mutations or deletions)';
  return [invalidField('spec.nodeSelector', nodeSelector, detail)];
}

const termsPath = [
  'affinity',
  'nodeAffinity',
  'requiredDuringSchedulingIgnoredDuringExecution',
  'nodeSelectorTerms',
];

function nodeAffinityErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const at = `spec.${termsPath.join('.')}`;
  const terms = objectsAt(spec, ...termsPath);
  const oldTerms = objectsAt(before, ...termsPath);
  if (oldTerms.length > 0 && terms.length !== oldTerms.length) {
    const detail = 'no additions/deletions to non-empty NodeSelectorTerms list are allowed';
    return [invalidField(at, valueAt(spec, ...termsPath), detail)];
  }
  const detail = 'only additions are allowed (no mutations or deletions)';
  return collect(oldTerms, (old, i) =>
    narrows(terms[i], old) ? [] : [invalidField(`${at}[${i}]`, terms[i], detail)],
  );
}

function narrows(term: JsonObject | undefined, old: JsonObject): boolean {
  // An empty term matches no node, so any requirement would widen it.
  if (Object.keys(old).length === 0) return sameJson(term, old);
  return ['matchExpressions', 'matchFields'].every((list) =>
    listAt(old, list).every((requirement, i) => sameJson(requirement, listAt(term, list)[i])),
  );
}
