/**
 * What Kubernetes refuses of the built-in kinds beyond types and metadata: one file for each group
 * of kinds, put together from the checks of `check.ts`. Paths and texts are Kubernetes' own, since
 * clients and people match on them; where its code names a path oddly, so do we.
 */
import { definitionErrors } from '../../../crd/schema';
import type { KubernetesObject } from '../../../machinery/object';
import { accessValidations } from '../access/rbac';
import type { Validation } from './change';
import type { FieldErrors } from './check';
import { clusterValidations } from './cluster';
import { contentValidations } from '../core/config-data';
import { extensionValidations } from './extensions';
import { limitValidations } from './limits';
import { networkValidations } from './network';
import { serviceValidations } from '../networking/service/validation';
import { statusValidations } from './status';
import { storageValidations } from './storage';

export { familyOf } from './addresses';
export type { FieldErrors } from './check';

const validations: Readonly<Record<string, Validation>> = {
  ...accessValidations,
  ...clusterValidations,
  ...contentValidations,
  ...extensionValidations,
  ...limitValidations,
  ...networkValidations,
  ...serviceValidations,
  ...storageValidations,
};

/** The hooks of a strategy. */
export interface ValidationHooks {
  readonly validate: (object: KubernetesObject, old?: KubernetesObject) => FieldErrors;
  readonly validateUpdate: (object: KubernetesObject, old: KubernetesObject) => FieldErrors;
  readonly validateStatusUpdate?: (object: KubernetesObject) => FieldErrors;
}

/** The hooks of a built-in resource. */
export function validationOf(resource: string): ValidationHooks {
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
    validateStatusUpdate: statusValidations[resource] ?? (() => []),
  };
}
