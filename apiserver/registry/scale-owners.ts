/**
 * The managers of `/scale` (K54). A write is tracked on the Scale itself, whose managers are those
 * of the object's replicas. The result is then copied back. k8s: managedfields.ScaleHandler.
 */
import {
  difference,
  intersection,
  isNothing,
  ownerId,
  readManagedFields,
  writeManagedFields,
  type FieldSet,
  type ManagedEntry,
} from '../apply';
import { apiVersionOf, type KubernetesObject } from '../machinery/object';
import { withMetadata } from './object-meta';
import { replicasFieldSet, SCALE_KIND } from './scale';
import type { StoreParts } from './store-parts';
import { findVersion } from './versions';

const OF_SCALE = replicasFieldSet();

function entriesOf({ metadata }: KubernetesObject): readonly ManagedEntry[] {
  const entries = readManagedFields(metadata['managedFields']);
  return 'invalid' in entries ? [] : entries;
}

/** The replicas in a version: nothing if it has no Scale, and undefined if it was removed. */
function replicasIn({ versions }: StoreParts, apiVersion: string): FieldSet | undefined {
  const version = findVersion(versions, apiVersion);
  if (version?.custom !== undefined && version.custom.scale === undefined) return {};
  return version && replicasFieldSet(version.custom?.scale);
}

function owns({ fields }: ManagedEntry, replicas: FieldSet = {}): boolean {
  return !isNothing(intersection(fields, replicas));
}

/** The Scale with the managers of its object's replicas. */
export function withReplicaOwners(
  parts: StoreParts,
  scale: KubernetesObject,
  object: KubernetesObject,
): KubernetesObject {
  const entries = entriesOf(object)
    .filter((entry) => owns(entry, replicasIn(parts, entry.apiVersion)))
    .map((entry) => ({ ...entry, apiVersion: apiVersionOf(SCALE_KIND), fields: OF_SCALE }));
  return withMetadata(scale, { managedFields: writeManagedFields(entries) });
}

/**
 * The object with the Scale's managers as those of its replicas. It shares two faults of
 * Kubernetes. A manager keeps the replicas while it owns any field of the
 * Scale. And an `Update` manager is not recognized in the Scale's version, so its replicas return
 * as a second entry, which the next write drops.
 */
export function withScaleOwners(
  parts: StoreParts,
  object: KubernetesObject,
  scale: KubernetesObject,
): KubernetesObject {
  const managers = entriesOf(scale);
  const ofScale = new Set(managers.map(ownerId));
  const known = new Set<string>();
  const kept = entriesOf(object).flatMap((entry) => {
    const replicas = replicasIn(parts, entry.apiVersion);
    if (replicas === undefined) return [];
    if (!owns(entry, replicas)) return [entry];
    known.add(ownerId(entry));
    return [
      ofScale.has(ownerId(entry))
        ? entry
        : { ...entry, fields: difference(entry.fields, replicas) },
    ];
  });
  const apiVersion = apiVersionOf(parts.definition);
  const fields = replicasIn(parts, apiVersion) ?? {};
  const added = managers
    .filter((entry) => owns(entry, OF_SCALE) && !known.has(ownerId(entry)))
    .map((entry) => ({ ...entry, apiVersion, fields, time: undefined }));
  return withMetadata(object, { managedFields: writeManagedFields([...kept, ...added]) });
}
