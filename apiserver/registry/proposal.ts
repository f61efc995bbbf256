/** How a request describes an update, and what Kubernetes sees in it that decoding drops. */
import { isEmptyJson, lacksAny } from '../machinery/dropped-values';
import { objectAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import type { UpdateTarget } from './before-update';
import type { ResourceDefinition } from './resource';

/** The new object of an update. */
export interface Proposal {
  readonly object: KubernetesObject;
  /** The JSON from which the object was decoded, if there is any. */
  readonly document?: JsonObject | undefined;
}

/** Describes how an update computes the new object. */
export interface ObjectChange {
  readonly target: UpdateTarget;
  /**
   * Computes the new object from the stored one, which is undefined if there is none. Both are as
   * the request sees them: in its version, or a Scale.
   */
  apply(old: KubernetesObject | undefined): Promise<Proposal>;
  /** Whether an absent object is created (K43). */
  readonly mayCreate: boolean;
  /** Whether `apply` sets the managedFields (K55). It then works on the hub version, or a Scale. */
  readonly hasOwners?: boolean;
  /** Whether the object is stored without managedFields, since it was too large with them. */
  readonly dropsManagers?: boolean;
  /** In a patch, another uid is a change of an immutable field rather than a precondition. */
  readonly isPatch?: boolean;
}

/** What an update changes in Kubernetes' eyes only. */
export type HiddenChange = 'none' | 'object' | 'generation';

/**
 * Kubernetes compares some objects before it drops their empty fields, so spelling one out counts
 * as a change at each write: in an applied custom resource, and in the kinds with `exactFields`.
 * `prepared` is the object that is to be stored.
 */
export function hiddenChange(
  { custom, strategy }: ResourceDefinition,
  { target, hasOwners = false }: ObjectChange,
  document: JsonObject,
  prepared: KubernetesObject,
): HiddenChange {
  const lacks = (field: string): boolean => lacksAny(prepared[field], document[field]);
  if (custom === undefined) {
    const hasEmpty = (field: string): boolean =>
      lacksAny(prepared[field], document[field], isEmptyJson);
    return target === 'object' && strategy.exactFields.some(hasEmpty) ? 'generation' : 'none';
  }
  if (!hasOwners) return 'none';
  if (target === 'status') return lacks('status') ? 'object' : 'none';
  const content = Object.keys(document).filter(
    (field) => field !== 'metadata' && (field !== 'status' || !strategy.hasStatus),
  );
  if (content.some(lacks)) return 'generation';
  return changesMetadata(objectAt(document, 'metadata'), prepared.metadata) ? 'object' : 'none';
}

/**
 * Whether Kubernetes stores the empty fields of a hidden change. Protobuf cannot hold them, and a
 * conversion to the storage version drops them.
 */
export function storesEmptyFields(
  { custom, version, storageVersion }: ResourceDefinition,
  hidden: HiddenChange,
): boolean {
  return hidden !== 'none' && custom !== undefined && version === storageVersion;
}

/** The fields that the server does not fill in. */
const OPTIONAL_METADATA = [
  'generateName',
  'namespace',
  'finalizers',
  'ownerReferences',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

/** Whether decoding has dropped a field, or turned a null label or annotation into a text. */
function changesMetadata(sent: JsonObject, kept: JsonObject): boolean {
  return (
    OPTIONAL_METADATA.some((field) => lacksAny(kept[field], sent[field])) ||
    ['labels', 'annotations'].some((field) => !sameJson(kept[field], sent[field]))
  );
}
