/**
 * Prepares and validates an update (K43 to K46): server-owned fields come from the stored object,
 * and the generation increases when the spec changes. Pure.
 */
import { isJsonObject } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { withMetadata } from './object-meta';
import { normalized, type ResourceDefinition } from './resource';
import type { ObjectPart, StrategyContext } from './strategy';

/** The part of an object that a write changes. */
export type UpdateTarget = 'object' | 'status' | 'finalize' | 'binding' | ObjectPart;

/** Returns the object to store, or throws if it is invalid. `object` may omit server fields. */
export function beforeUpdate(
  definition: ResourceDefinition,
  { object, old, target }: BeforeUpdateInput,
  context: StrategyContext,
): KubernetesObject {
  const { strategy } = definition;
  const kept = withMetadata(object, {
    // Omitted means unchanged; validateMetadataUpdate checks any other value.
    namespace: definition.isNamespaced
      ? (object.metadata.namespace ?? old.metadata.namespace)
      : undefined,
    uid: object.metadata.uid ?? old.metadata.uid,
    creationTimestamp: old.metadata.creationTimestamp,
    generation: old.metadata.generation,
    deletionTimestamp: old.metadata.deletionTimestamp ?? object.metadata.deletionTimestamp,
    deletionGracePeriodSeconds:
      object.metadata.deletionGracePeriodSeconds ?? old.metadata.deletionGracePeriodSeconds,
    resourceVersion: undefined,
    selfLink: undefined,
  });
  const prepared = normalized(
    definition,
    prepare(definition, { object: kept, old, target }, context),
  );
  const isOfSpec = target === 'object' || typeof target === 'object';
  const isNewGeneration = isOfSpec && strategy.changesGeneration(prepared, old, kept);
  return withMetadata(prepared, {
    generation: isNewGeneration ? (old.metadata.generation ?? 0) + 1 : old.metadata.generation,
  });
}

/** The new object, the stored object that it replaces, and the part being written. */
export interface BeforeUpdateInput {
  readonly object: KubernetesObject;
  readonly old: KubernetesObject;
  readonly target: UpdateTarget;
}

function prepare(
  definition: ResourceDefinition,
  { object, old, target }: BeforeUpdateInput,
  context: StrategyContext,
): KubernetesObject {
  if (typeof target === 'object') return target.prepare(object, old, context);
  switch (target) {
    case 'status':
      return definition.strategy.prepareForStatusUpdate(object, old, context);
    case 'finalize':
      return { ...old, metadata: object.metadata, ...pickSpec(object, old) };
    case 'binding':
      return object;
    case 'object':
      return definition.strategy.prepareForUpdate(object, old, context);
  }
}

/** `/finalize` changes the finalizers of the spec. */
function pickSpec(
  object: KubernetesObject,
  old: KubernetesObject,
): { spec: KubernetesObject['spec'] } {
  const spec = isJsonObject(object['spec']) ? object['spec'] : {};
  const oldSpec = isJsonObject(old['spec']) ? old['spec'] : {};
  const finalizers = spec['finalizers'];
  const isNone = finalizers === undefined || (Array.isArray(finalizers) && finalizers.length === 0);
  return { spec: { ...oldSpec, finalizers: isNone ? undefined : finalizers } };
}
