/**
 * Selects the updates that a full store still accepts (S59): the steps of a deletion, and the
 * renewals of the Leases under which controllers and operators take those steps.
 *
 * Such a write may grow its object only a little. A step that can be repeated also has a ceiling,
 * or many small writes to a terminating object would get around the quota.
 */
import type { QuotaExemption } from '../../store/index';
import { isJsonObject, sameJson } from '../machinery/json';
import type { GroupResource, Json, KubernetesObject } from '../machinery/object';

/** Room for a mark, a few conditions and their managedFields. */
const GROWTH_BYTES_MAX = 4 * 1024;
/** Up to this size, a Lease may grow, and so may each note in a step of a deletion. */
const NOTE_BYTES_MAX = 16 * 1024;

/** An update of a stored object. */
export interface Replacement {
  readonly resource: GroupResource;
  readonly previous: KubernetesObject;
  readonly next: KubernetesObject;
  readonly previousBytes: number;
  readonly nextBytes: number;
  /** See `WriteOptions`. */
  readonly isDeletionStep: boolean;
}

/** The exemption that an update may claim, if any. */
export function quotaExemptionOf(update: Replacement): QuotaExemption | undefined {
  const { resource, previous, next, previousBytes, nextBytes } = update;
  if (nextBytes - previousBytes > GROWTH_BYTES_MAX) return undefined;
  if (update.isDeletionStep) return 'deletion';
  const exemption = advancesDeletion(previous, next) ? 'deletion' : 'upkeep';
  if (isTerminating(next) && !isTerminating(previous)) return exemption;
  const isStep = isTerminating(next) || holdsOf(next) < holdsOf(previous);
  if (isStep && growsOnlyNotes(previous, next)) return exemption;
  const isLease = resource.group === 'coordination.k8s.io' && resource.resource === 'leases';
  return isLease && nextBytes <= NOTE_BYTES_MAX ? 'upkeep' : undefined;
}

/** Whether a write advances a deletion. */
function advancesDeletion(previous: KubernetesObject, next: KubernetesObject): boolean {
  if (!isTerminating(next)) return false;
  const { deletionGracePeriodSeconds, finalizers = [] } = next.metadata;
  // The request that makes this mark also removes the object, and can do so without it.
  if (deletionGracePeriodSeconds === 0 && finalizers.length === 0) return false;
  return holdsOf(next) < holdsOf(previous) || !sameJson(progressOf(previous), progressOf(next));
}

/** What a DELETE changes, and the finalizers of a namespace. */
function progressOf({ metadata, spec }: KubernetesObject): Json {
  const { deletionTimestamp = null, finalizers = [] } = metadata;
  return [deletionTimestamp, finalizers, (isJsonObject(spec) && spec['finalizers']) ?? false];
}

function isTerminating({ metadata }: KubernetesObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** Counts what a deletion may wait for: finalizers and owner references, blocking ones twice. */
function holdsOf({ metadata }: KubernetesObject): number {
  const { finalizers = [], ownerReferences } = metadata;
  const owners = Array.isArray(ownerReferences) ? ownerReferences.filter(isJsonObject) : [];
  const blocking = owners.filter((owner) => owner['blockOwnerDeletion'] === true);
  return finalizers.length + owners.length + blocking.length;
}

function growsOnlyNotes(previous: KubernetesObject, next: KubernetesObject): boolean {
  const before = sizesOf(previous);
  const after = sizesOf(next);
  return (
    after.content <= before.content &&
    after.notes.every((bytes, at) => bytes <= Math.max(before.notes[at] ?? 0, NOTE_BYTES_MAX))
  );
}

/** The sizes of the content, and of each note: the status, managedFields and other metadata. */
function sizesOf({ status, metadata, ...content }: KubernetesObject): {
  readonly content: number;
  readonly notes: readonly number[];
} {
  const others = { ...metadata, managedFields: undefined, resourceVersion: undefined };
  const notes = [status, metadata['managedFields'], others];
  return { content: bytesOf(content), notes: notes.map(bytesOf) };
}

function bytesOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value ?? null));
}
