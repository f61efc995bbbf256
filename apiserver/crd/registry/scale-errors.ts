/** Validates the fields of a custom resource that its `/scale` shows. */
import { invalidField, type FieldError } from '../../machinery/field-error';
import { isJsonObject, stringifyJson } from '../../machinery/json';
import type { Json, KubernetesObject } from '../../machinery/object';
import type { ScalePaths } from '../schema';

type Errors = readonly FieldError[];

const INT32_MAX = 2_147_483_647;

/** The errors of a number of replicas at a dotted path. */
export function replicasErrors(object: KubernetesObject, path: string | undefined): Errors {
  if (path === undefined) return [];
  const { value, problem } = access(object, path, 'int64');
  if (problem !== undefined) return [invalidField(`.${path}`, 0, problem)];
  if (typeof value !== 'number') return [];
  if (value < 0) return [invalidField(`.${path}`, value, 'should be a non-negative integer')];
  if (value <= INT32_MAX) return [];
  return [invalidField(`.${path}`, value, `should be less than or equal to ${String(INT32_MAX)}`)];
}

/** The errors of the observed replicas and the selector. */
export function statusScaleErrors(object: KubernetesObject, scale: ScalePaths | undefined): Errors {
  if (scale === undefined) return [];
  const { statusReplicasPath, labelSelectorPath: path } = scale;
  const errors = replicasErrors(object, statusReplicasPath);
  const problem = path === '' ? undefined : access(object, path, 'string').problem;
  return problem === undefined ? errors : [...errors, invalidField(`.${path}`, '', problem)];
}

/** As in Go's accessors, a null on the way means unset, and one at the end has the wrong type. */
function access(
  object: KubernetesObject,
  path: string,
  type: 'int64' | 'string',
): { readonly value?: Json; readonly problem?: string } {
  let value: Json | undefined = object;
  let at = '';
  const mistyped = (found: Json, expected: string): { readonly problem: string } => ({
    problem: `${at} accessor error: ${stringifyJson(found)} is not of the type ${expected}`,
  });
  for (const name of path.split('.')) {
    at += `.${name}`;
    if (value === undefined || value === null) return {};
    if (!isJsonObject(value)) return mistyped(value, 'map[string]interface{}');
    value = Object.hasOwn(value, name) ? value[name] : undefined;
  }
  if (value === undefined) return {};
  const isOfType = type === 'string' ? typeof value === 'string' : Number.isInteger(value);
  return isOfType ? { value } : mistyped(value, type);
}
