/**
 * The annotations by which a Deployment, ReplicaSet or Job selects a template of a Workload (k8s:
 * apps/validation, batch/validation). They are checked although no Workloads are served.
 */
import type { FeatureGates } from '../../../features';
import { invalidField, requiredField } from '../../../machinery/field-error';
import { objectAt, textAt } from '../../../machinery/fields';
import type { Json } from '../../../machinery/object';
import type { ChangeCheck } from '../validation/change';
import type { FieldErrors } from '../validation/check';

const PAIR = ['scheduling.k8s.io/workload-name', 'scheduling.k8s.io/group-template-name'] as const;

/** A further annotation that a Job cannot change. */
export const PARENT_GROUP = 'scheduling.k8s.io/parent-compositepodgroup';

/** An object or template has both annotations or neither. `at` is the path of its metadata. */
export function unpairedAnnotations(
  gates: FeatureGates,
  metadata: Json | undefined,
  at = 'metadata',
): FieldErrors {
  const annotations = objectAt(metadata, 'annotations');
  if (!gates.isEnabled('WorkloadAnnotationRules')) return [];
  if (PAIR.every((key) => annotations[key] === undefined)) return [];
  const detail = `must be set to a non-empty value when ${PAIR.join(' or ')} is set`;
  return PAIR.filter((key) => textAt(annotations[key]) === '').map((key) =>
    requiredField(`${at}.annotations[${key}]`, detail),
  );
}

/** No write changes the annotations, or the `others`, not even one through `/status`. */
export function fixedAnnotations(gates: FeatureGates, ...others: readonly string[]): ChangeCheck {
  const keys = gates.isEnabled('WorkloadAnnotationRules') ? [...PAIR, ...others] : [];
  return ({ metadata: { annotations } }, old) =>
    keys
      .filter((key) => annotations?.[key] !== old.metadata.annotations?.[key])
      .map((key) =>
        invalidField(
          `metadata.annotations[${key}]`,
          annotations?.[key] ?? '',
          'field is immutable',
        ),
      );
}
