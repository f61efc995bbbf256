/** How a request describes an update, and what Kubernetes sees in it that decoding drops. */
import { valueAt } from '../machinery/fields';
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../machinery/object';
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
  const lacks = (field: string, isCounted: (value: Json) => boolean = () => true): boolean =>
    lacksAny(prepared[field], document[field], isCounted);
  if (custom === undefined) {
    const isChanged = target === 'object' && strategy.exactFields.some((f) => lacks(f, isEmpty));
    return isChanged ? 'generation' : 'none';
  }
  if (!hasOwners) return 'none';
  if (target === 'status') return lacks('status') ? 'object' : 'none';
  const content = Object.keys(document).filter(
    (field) => field !== 'metadata' && (field !== 'status' || !strategy.hasStatus),
  );
  if (content.some((field) => lacks(field))) return 'generation';
  const isDropped = (field: string): boolean =>
    valueAt(document['metadata'], field as 'labels') !== undefined && !(field in prepared.metadata);
  return OPTIONAL_METADATA.some(isDropped) ? 'object' : 'none';
}

/** The fields that the server does not fill in. */
const OPTIONAL_METADATA: readonly string[] = [
  'generateName',
  'labels',
  'annotations',
  'finalizers',
  'ownerReferences',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

function isEmpty(value: Json): boolean {
  return (isJsonArray(value) || isJsonObject(value)) && Object.keys(value).length === 0;
}

/** Whether `sent` has a counted value at a path where `kept` has none. */
function lacksAny(
  kept: Json | undefined,
  sent: Json | undefined,
  isCounted: (value: Json) => boolean,
): boolean {
  if (sent === undefined || sent === kept) return false;
  if (kept === undefined) return isCounted(sent);
  if (isJsonArray(sent) && isJsonArray(kept)) {
    return sent.some((item, index) => lacksAny(kept[index], item, isCounted));
  }
  if (!isJsonObject(sent) || !isJsonObject(kept)) return false;
  return Object.keys(sent).some((name) => lacksAny(kept[name], sent[name], isCounted));
}
