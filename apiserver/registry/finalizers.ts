/** The finalizers that delay an object's removal, and the rules for adding them (K48). */
import { isEventResource, type GroupResource, type KubernetesObject } from '../machinery/object';
import { isJsonObject } from '../machinery/json';
import type { ResourceDefinition } from './resource';

/** The finalizer that only the namespace controller removes, through `/finalize`. */
export const NAMESPACE_FINALIZER = 'kubernetes';

/**
 * All finalizers that hold the object: those of its metadata and, for a namespace, those of its
 * spec, which clients do not reach with a plain update.
 */
export function pendingFinalizers(
  definition: ResourceDefinition,
  object: KubernetesObject,
): readonly string[] {
  const own = object.metadata.finalizers ?? [];
  return isNamespaceResource(definition) ? [...own, ...namespaceFinalizers(object)] : own;
}

/** A namespace's `spec.finalizers`. */
export function namespaceFinalizers(namespace: KubernetesObject): readonly string[] {
  const spec = namespace['spec'];
  const finalizers = isJsonObject(spec) ? spec['finalizers'] : undefined;
  if (!Array.isArray(finalizers)) return [];
  return finalizers.filter((each): each is string => typeof each === 'string');
}

/** Blocks the removal of a CRD until its custom resources are deleted (K87). */
export const DEFINITION_FINALIZER = 'customresourcecleanup.apiextensions.k8s.io';

/** Whether the resource is `customresourcedefinitions`. */
export function isDefinitionResource({ group, resource }: GroupResource): boolean {
  return group === 'apiextensions.k8s.io' && resource === 'customresourcedefinitions';
}

/** What happens to the dependents of a deleted object (K47). */
export type PropagationPolicy = 'Background' | 'Foreground' | 'Orphan';

/** These finalizers tell the garbage collector what to do before the object is removed (K48). */
const COLLECTOR_FINALIZERS: Readonly<Record<PropagationPolicy, readonly string[]>> = {
  Background: [],
  Foreground: ['foregroundDeletion'],
  Orphan: ['orphan'],
};

/** k8s: these orphan their dependents by default, as they did before garbage collection existed. */
const ORPHANED_BY_DEFAULT: ReadonlySet<string> = new Set(['/replicationcontrollers', 'batch/jobs']);

/** Whether a deletion without a policy orphans the dependents of this resource's objects. */
export function isOrphanedByDefault({ group, resource }: GroupResource): boolean {
  return ORPHANED_BY_DEFAULT.has(`${group}/${resource}`);
}

/**
 * The finalizers of an object being deleted with this policy. Without a policy, the object's own
 * garbage collection finalizers apply, and failing that the default for its kind.
 */
export function deletionFinalizers(
  definition: ResourceDefinition,
  { metadata }: KubernetesObject,
  policy: PropagationPolicy | undefined,
): readonly string[] {
  const isHeldFromNow =
    isDefinitionResource(definition) && metadata.deletionTimestamp === undefined;
  const finalizers = [
    ...(metadata.finalizers ?? []),
    ...(isHeldFromNow ? [DEFINITION_FINALIZER] : []),
  ];
  // The garbage collector ignores Events, so it would never remove the finalizer.
  if (isEventResource(definition)) return finalizers;
  const collectors = Object.values(COLLECTOR_FINALIZERS).flat();
  const others = finalizers.filter((each) => !collectors.includes(each));
  if (policy !== undefined) return [...others, ...COLLECTOR_FINALIZERS[policy]];
  const saysItself = others.length < finalizers.length;
  if (saysItself || !isOrphanedByDefault(definition)) return finalizers;
  return [...finalizers, ...COLLECTOR_FINALIZERS.Orphan];
}

/** Whether the resource is `namespaces`. */
export function isNamespaceResource(definition: {
  readonly group: string;
  readonly resource: string;
}): boolean {
  return definition.group === '' && definition.resource === 'namespaces';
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
