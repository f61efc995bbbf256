/**
 * What Kubernetes refuses of the built-in kinds beyond types and metadata: one file for each group
 * of kinds, put together from the checks of `check.ts`. Paths and texts are Kubernetes' own, since
 * clients and people match on them; where its code names a path oddly, so do we.
 */
import { definitionErrors } from '../../../crd/schema';
import type { KubernetesObject } from '../../../machinery/object';
import { workloadStatusValidations } from '../workloads/apps/status';
import { autoscaler } from '../workloads/autoscaling/autoscaler';
import { deviceValidations } from '../workloads/devices/validation';
import { disruptionBudget } from '../workloads/policy/disruption-budget';
import { accessValidations } from './access';
import type { Validation } from './change';
import type { FieldErrors } from './check';
import { clusterValidations } from './cluster';
import { contentValidations } from './content';
import { extensionValidations } from './extensions';
import { jobValidations } from '../workloads/batch/job';
import { limitValidations } from './limits';
import { networkValidations } from './network';
import { podChangeErrors, podErrors } from '../workloads/pod/validation';
import { serviceValidations } from './services';
import { statusValidations } from './status';
import { storageValidations } from './storage';
import { workloadValidations } from '../workloads/apps/validation';

export { familyOf } from './addresses';
export type { FieldErrors } from './check';
export { jobLabels } from '../workloads/batch/job';

const validations: Readonly<Record<string, Validation>> = {
  ...accessValidations,
  ...clusterValidations,
  ...contentValidations,
  ...extensionValidations,
  ...jobValidations,
  ...limitValidations,
  ...networkValidations,
  ...serviceValidations,
  ...storageValidations,
  ...workloadValidations,
  ...deviceValidations,
  horizontalpodautoscalers: { check: autoscaler },
  poddisruptionbudgets: { check: disruptionBudget },
};

/** The hooks of a strategy. */
export interface ValidationHooks {
  readonly validate: (object: KubernetesObject, old?: KubernetesObject) => FieldErrors;
  readonly validateUpdate: (object: KubernetesObject, old: KubernetesObject) => FieldErrors;
  readonly validateStatusUpdate?: (object: KubernetesObject) => FieldErrors;
}

/** The hooks of a built-in resource. */
export function validationOf(resource: string): ValidationHooks {
  if (resource === 'pods') {
    return {
      validate: podErrors,
      validateUpdate: podChangeErrors,
    };
  }
  if (resource === 'customresourcedefinitions') {
    return { validate: definitionErrors, validateUpdate: () => [] };
  }
  const { check, checkNew, change } = validations[resource] ?? {};
  return {
    validate: (object, old) => [
      ...(check?.(object, '') ?? []),
      ...(old === undefined ? (checkNew?.(object, '') ?? []) : []),
    ],
    validateUpdate: (object, old) => change?.(object, old) ?? [],
    validateStatusUpdate:
      statusValidations[resource] ?? workloadStatusValidations[resource] ?? (() => []),
  };
}
