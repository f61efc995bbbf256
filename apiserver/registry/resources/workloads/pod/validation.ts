/** Pods themselves: what they must satisfy beyond their spec, and what of them may change. */
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import { canonicalJson, sameJson } from '../../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { listAt, numberAt, objectAt, textAt, withoutFields } from '../../fields';
import type { FieldErrors } from '../../validation/check';
import { podSpecErrors } from './spec/pod-spec';

/** What is wrong with a pod; `old` is what it replaces. */
export function podErrors(pod: KubernetesObject, old: KubernetesObject | undefined): FieldErrors {
  const spec = objectAt(pod, 'spec');
  const errors = [...podSpecErrors(spec, 'spec', 'pod')];
  for (const name of ['containers', 'initContainers']) {
    for (const [i, container] of listAt(spec, name).entries()) {
      const image = textAt(container, 'image');
      if (image !== image.trim()) {
        const detail = 'must not have leading or trailing whitespace';
        errors.push(invalidField(`spec.${name}[${String(i)}].image`, image, detail));
      }
    }
  }
  if (old !== undefined) return errors;
  if (listAt(spec, 'ephemeralContainers').length > 0) {
    errors.push(forbiddenField('spec.ephemeralContainers', 'cannot be set on create'));
  }
  if (textAt(spec, 'nodeName') !== '' && listAt(spec, 'schedulingGates').length > 0) {
    const detail = 'cannot be set until all schedulingGates have been cleared';
    errors.push(forbiddenField('spec.nodeName', detail));
  }
  return errors;
}

const mutableFields = [
  '`spec.containers[*].image`',
  '`spec.initContainers[*].image`',
  '`spec.activeDeadlineSeconds`',
  '`spec.tolerations` (only additions to existing tolerations)',
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)',
].join(',');

/** What is wrong with a change of a pod. k8s shows a diff after the text; it is left out here. */
export function podChangeErrors(pod: KubernetesObject, old: KubernetesObject): FieldErrors {
  const [spec, before] = [objectAt(pod, 'spec'), objectAt(old, 'spec')];
  for (const name of ['containers', 'initContainers']) {
    if (listAt(spec, name).length !== listAt(before, name).length) {
      return [forbiddenField(`spec.${name}`, 'pod updates may not add or remove containers')];
    }
  }
  const errors = [
    ...deadlineErrors(spec, before),
    ...tolerationErrors(listAt(spec, 'tolerations'), listAt(before, 'tolerations')),
    ...gateErrors(listAt(spec, 'schedulingGates'), listAt(before, 'schedulingGates')),
  ];
  if (sameJson(immutablePart(spec, before), immutablePart(before, before))) return errors;
  const detail = `pod updates may not change fields other than ${mutableFields}\n`;
  return [...errors, forbiddenField('spec', detail)];
}

/** The spec without what may change; while a pod is gated, also without what places it. */
function immutablePart(spec: JsonObject, before: JsonObject): JsonObject {
  const isGated = listAt(before, 'schedulingGates').length > 0;
  const seconds = numberAt(before, 'terminationGracePeriodSeconds') ?? 0;
  const mutable = ['activeDeadlineSeconds', 'schedulingGates', 'tolerations'];
  if (isGated) mutable.push('nodeSelector', 'affinity');
  if (seconds < 0 && spec['terminationGracePeriodSeconds'] === 1) {
    mutable.push('terminationGracePeriodSeconds');
  }
  const withoutImages = (containers: readonly Json[]): readonly Json[] =>
    containers.map((container) => withoutFields(objectAt(container), 'image'));
  return {
    ...withoutFields(spec, ...mutable),
    containers: withoutImages(listAt(spec, 'containers')),
    initContainers: withoutImages(listAt(spec, 'initContainers')),
  };
}

function deadlineErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const at = 'spec.activeDeadlineSeconds';
  const [now, was] = [spec, before].map((each) => numberAt(each, 'activeDeadlineSeconds'));
  if (was === undefined) return [];
  if (now === undefined) {
    return [invalidField(at, null, 'must not update from a positive integer to nil value')];
  }
  return now > was ? [invalidField(at, now, 'must be less than or equal to previous value')] : [];
}

function tolerationErrors(now: readonly Json[], was: readonly Json[]): FieldErrors {
  const lasting = (toleration: Json): string =>
    canonicalJson(withoutFields(objectAt(toleration), 'tolerationSeconds'));
  const kept = new Set(now.map(lasting));
  const isKept = was.every((toleration) => kept.has(lasting(toleration)));
  const detail = 'existing toleration can not be modified except its tolerationSeconds';
  return isKept ? [] : [forbiddenField('spec.tolerations', detail)];
}

function gateErrors(now: readonly Json[], was: readonly Json[]): FieldErrors {
  const known = new Set(was.map((gate) => textAt(gate, 'name')));
  return now.flatMap((gate, i) => {
    const name = textAt(gate, 'name');
    const detail = `only deletion is allowed, but found new scheduling gate '${name}'`;
    const at = `spec.schedulingGates[${String(i)}].name`;
    return known.has(name) ? [] : [forbiddenField(at, detail)];
  });
}
