/** `pods/ephemeralcontainers` (K46): containers for debugging are added and never change. Pure. */
import { forbiddenField, type FieldError } from '../../../../machinery/field-error';
import { isJsonArray, isJsonObject, sameJson } from '../../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { withOwnersOf } from '../../../object-meta';

/** The old pod with the ephemeral containers of the new one, and nothing else of it. */
export function withEphemeralContainers(
  object: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const { ephemeralContainers } = specOf(object);
  return {
    ...withOwnersOf(old, object),
    spec: { ...specOf(old), ephemeralContainers },
  };
}

/** What is wrong with the change: one that was there is missing, or is another. */
export function ephemeralContainerErrors(
  object: KubernetesObject,
  old: KubernetesObject,
): readonly FieldError[] {
  const containers = containersOf(object);
  return containersOf(old).flatMap((before) => {
    const name = JSON.stringify(nameOf(before));
    const after = containers.find((each) => nameOf(each) === nameOf(before));
    if (after !== undefined && sameJson(after, before)) return [];
    const verb = after === undefined ? 'removed' : 'changed';
    const text = `existing ephemeral containers ${name} may not be ${verb}\n`;
    return [forbiddenField('spec.ephemeralContainers', text)];
  });
}

function specOf(pod: KubernetesObject): JsonObject {
  return isJsonObject(pod['spec']) ? pod['spec'] : {};
}

function containersOf(pod: KubernetesObject): readonly Json[] {
  const { ephemeralContainers } = specOf(pod);
  return isJsonArray(ephemeralContainers) ? ephemeralContainers : [];
}

function nameOf(container: Json): Json | undefined {
  return isJsonObject(container) ? container['name'] : undefined;
}
