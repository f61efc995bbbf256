/** Who owns which fields of a resource's objects (K54): `apply/` with what the registry knows. */
import { withOwners, type OwnedKind, type Owner } from '../apply';
import { apiVersionOf, type KubernetesObject } from '../machinery/object';
import { replicasFieldSet, withoutZeroReplicas } from './scale';
import { nowText, type StoreParts, type WriteContext } from './store-parts';

/** The resource as a request to one of its subresources can write it (K46). */
export function ownedKind(
  { definition, versions }: StoreParts,
  { subresource }: WriteContext,
): OwnedKind {
  const { hasStatus, unownedFields } = definition.strategy;
  const isStatus = subresource === 'status' || subresource === 'approval';
  return {
    version: versions,
    unowned: unownedFields[subresource],
    visible: subresource === 'scale' ? replicasFieldSet(definition.custom?.scale) : undefined,
    writes: (field) => field === 'metadata' || !hasStatus || (field === 'status') === isStatus,
  };
}

/** The time in the writer's entry. Kubernetes records none for `/scale`. */
export function entryTime(parts: StoreParts, { subresource }: WriteContext): string | undefined {
  return subresource === 'scale' ? undefined : nowText(parts);
}

/** Who writes. */
export function ownerOf(
  { definition }: StoreParts,
  { fieldManager, subresource }: WriteContext,
  operation: Owner['operation'],
): Owner {
  const manager = fieldManager === '' ? 'unknown' : fieldManager;
  return { manager, operation, apiVersion: apiVersionOf(definition), subresource };
}

/** The object of a plain write with its owners; `old` is undefined if it is created. */
export function trackOwners(
  parts: StoreParts,
  context: WriteContext,
  {
    old,
    object,
  }: { readonly old: KubernetesObject | undefined; readonly object: KubernetesObject },
): KubernetesObject {
  const kind = ownedKind(parts, context);
  const write = { kind, owner: ownerOf(parts, context, 'Update'), now: entryTime(parts, context) };
  if (context.subresource !== 'scale' || old === undefined) return withOwners(write, old, object);
  const paths = parts.definition.custom?.scale;
  const scaled = withOwners(
    write,
    withoutZeroReplicas(old, paths),
    withoutZeroReplicas(object, paths),
  );
  return { ...object, metadata: scaled.metadata };
}
