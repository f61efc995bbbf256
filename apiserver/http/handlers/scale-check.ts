/** What a Scale may ask for, and of what there is one (K46). */
import { invalidField } from '../../machinery/field-error';
import { valueAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import { internalError, invalid } from '../../machinery/status';
import { SCALE_KIND, scaleProblem, type ResourceDefinition } from '../../registry';

/** 422 for a number of replicas that is none. */
export function checkScale(
  { custom }: ResourceDefinition,
  name: string,
  scale: KubernetesObject,
): void {
  // A custom resource reports it under its own field, when the scaled object is validated.
  if (custom !== undefined) return;
  const problem = scaleProblem(scale);
  if (problem === undefined) return;
  const replicas = isJsonObject(scale['spec']) ? scale['spec']['replicas'] : undefined;
  throw invalid(SCALE_KIND, name, [{ ...invalidField('spec.replicas', replicas, problem) }]);
}

/** k8s: a custom resource shows no Scale before it has a number of replicas. */
export function checkScalable({ custom }: ResourceDefinition, object: KubernetesObject): void {
  const path = custom?.scale?.specReplicasPath;
  if (path === undefined || valueAt(object, ...path.split('.')) !== undefined) return;
  throw internalError(`the spec replicas field ".${path}" does not exist`);
}
