/** ControllerRevisions (k8s: apps/validation). */
import { requiredField } from '../../../../machinery/field-error';
import { isJsonObject } from '../../../../machinery/json';
import type { Json } from '../../../../machinery/object';
import { immutable } from '../../validation/change';
import { atLeast, type FieldErrors } from '../../validation/check';
import type { WorkloadRules } from '../rules';

function dataErrors(data: Json | undefined): FieldErrors {
  if (data === undefined || data === null) return [requiredField('data', 'data is mandatory')];
  return isJsonObject(data) ? [] : [requiredField('data', 'data must be a valid JSON object')];
}

/** A ControllerRevision's data must be a JSON object, and is immutable. */
export const controllerRevisions: WorkloadRules = {
  validate: ({ revision, data }, old) => [
    ...atLeast(0)(revision, 'revision'),
    ...(old === undefined ? dataErrors(data) : []),
  ],
  validateUpdate: immutable('data'),
};
