/** Annotations that have a meaning on pods and pod templates (k8s: core/validation). */
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import { textAt, valueAt } from '../../../../machinery/fields';
import { isJsonArray, isJsonObject, parseJsonText } from '../../../../machinery/json';
import type { JsonObject, KubernetesObject, ObjectMeta } from '../../../../machinery/object';
import { collect, invalidIfSet, textThat, type FieldErrors } from '../../validation/check';
import { tolerations } from '../../validation/scheduling';
import { APP_ARMOR_PREFIX, profileAnnotationErrors } from './profile-annotations';

const MIRROR = 'kubernetes.io/config.mirror';
const TOLERATIONS = 'scheduler.alpha.kubernetes.io/tolerations';
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';

/** Whether a pod mirrors a static pod of a kubelet. */
export function isMirrorPod(metadata: ObjectMeta | undefined): boolean {
  return metadata?.annotations?.[MIRROR] !== undefined;
}

const deletionCost = textThat(
  (cost) =>
    /^(0|-\d+|[1-9]\d*)$/.test(cost) && Number(cost) >= -(2 ** 31) && Number(cost) < 2 ** 31,
  'must be a 32bit integer',
);

function tolerationErrors(annotation: string, at: string): FieldErrors {
  if (annotation === '') return [];
  const parsed = parseJsonText(annotation);
  if (parsed.kind === 'invalid') return [invalidField(at, TOLERATIONS, parsed.message)];
  const list = parsed.value ?? [];
  return isJsonArray(list) && list.every(isJsonObject)
    ? tolerations(list, `${at}.${TOLERATIONS}`)
    : [invalidField(at, TOLERATIONS, 'must be a JSON array of tolerations')];
}

/** Errors of the annotations of a pod or template, which are at `at`. */
export function podAnnotationErrors(pod: JsonObject, at: string): FieldErrors {
  const annotations = valueAt(pod, 'metadata', 'annotations');
  if (!isJsonObject(annotations)) return [];
  const unboundMirror = invalidIfSet('must set spec.nodeName if mirror pod annotation is set');
  const isBound = textAt(pod, 'spec', 'nodeName') !== '';
  return [
    ...(isBound ? [] : unboundMirror(annotations[MIRROR], `${at}[${MIRROR}]`)),
    ...tolerationErrors(textAt(annotations, TOLERATIONS), at),
    ...deletionCost(annotations[DELETION_COST], `${at}[${DELETION_COST}]`),
    ...profileAnnotationErrors(pod, at),
  ];
}

/** The mirror and AppArmor annotations of a pod never change. */
export function annotationChangeErrors(pod: KubernetesObject, old: KubernetesObject): FieldErrors {
  const now = pod.metadata.annotations ?? {};
  const before = old.metadata.annotations ?? {};
  return collect(Object.keys({ ...before, ...now }), (key) => {
    if (now[key] === before[key] || (key !== MIRROR && !key.startsWith(APP_ARMOR_PREFIX)))
      return [];
    const verb = before[key] === undefined ? 'add' : 'remove or update';
    const what = key === MIRROR ? 'mirror pod annotation' : 'AppArmor annotations';
    return [forbiddenField(`metadata.annotations[${key}]`, `may not ${verb} ${what}`)];
  });
}
