/** The finalizers that delay an object's removal, and the rules for adding them (K48). */
import type { KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from './resource';

/** All finalizers that hold the object: those of its metadata and of its spec. */
export function pendingFinalizers(
  definition: ResourceDefinition,
  object: KubernetesObject,
): readonly string[] {
  return [...(object.metadata.finalizers ?? []), ...specFinalizers(definition, object)];
}

/** The finalizers that clients reach only through `/finalize`. */
export function specFinalizers(
  { strategy }: ResourceDefinition,
  object: KubernetesObject,
): readonly string[] {
  return strategy.cleanup?.specFinalizers?.(object) ?? [];
}

/** What happens to the dependents of a deleted object (K47). */
export type PropagationPolicy = 'Background' | 'Foreground' | 'Orphan';

/** The finalizers that tell the garbage collector what to do before an object is removed (K48). */
const COLLECTOR_FINALIZERS: Readonly<Record<PropagationPolicy, readonly string[]>> = {
  Background: [],
  Foreground: ['foregroundDeletion'],
  Orphan: ['orphan'],
};

/**
 * The finalizers of an object being deleted with this policy. Without a policy, the object's own
 * garbage collection finalizers apply, and failing that the default for its kind.
 */
export function deletionFinalizers(
  definition: ResourceDefinition,
  { metadata }: KubernetesObject,
  policy: PropagationPolicy | undefined,
): readonly string[] {
  const { cleanup, garbageCollection } = definition.strategy;
  const added = metadata.deletionTimestamp === undefined ? cleanup?.addedFinalizer : undefined;
  const finalizers = [...(metadata.finalizers ?? []), ...(added === undefined ? [] : [added])];
  // The garbage collector ignores such objects, so it would never remove its finalizer.
  if (garbageCollection === 'unsupported') return finalizers;
  const collectors = Object.values(COLLECTOR_FINALIZERS).flat();
  const others = finalizers.filter((each) => !collectors.includes(each));
  if (policy !== undefined) return [...others, ...COLLECTOR_FINALIZERS[policy]];
  const saysItself = others.length < finalizers.length;
  if (saysItself || garbageCollection !== 'orphanDependents') return finalizers;
  return [...finalizers, ...COLLECTOR_FINALIZERS.Orphan];
}

/** Whether a marked object can be removed now: it has no finalizers and no grace period. */
export function mayBeRemoved(definition: ResourceDefinition, object: KubernetesObject): boolean {
  return (
    object.metadata.deletionTimestamp !== undefined &&
    (object.metadata.deletionGracePeriodSeconds ?? 0) === 0 &&
    pendingFinalizers(definition, object).length === 0
  );
}

/** The error message if a marked object would gain finalizers, otherwise undefined. */
export function newFinalizersText(
  after: readonly string[] | undefined,
  before: readonly string[] | undefined,
): string | undefined {
  const known = new Set(before ?? []);
  const found = (after ?? []).filter((each) => !known.has(each));
  if (found.length === 0) return undefined;
  const list = found.map((each) => JSON.stringify(each)).join(', ');
  return (
    'no new finalizers can be added if the object is being deleted, ' +
    `found new finalizers []string{${list}}`
  );
}
