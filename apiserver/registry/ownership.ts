/** Field ownership (K54): connects `apply/` to a resource's versions, schemas and strategy. */
import { andThen, type Eventual } from '../../base/async/eventual';
import {
  configurationProblem,
  fitsType,
  MergeTypes,
  withOwners,
  type OwnedKind,
  type Owner,
  type VersionForm,
} from '../apply';
import { ConversionError, MANAGED_IN_REMOVED, MANAGED_IN_UNFIT } from '../conversion';
import {
  apiVersionOf,
  type GroupVersionKind,
  type JsonObject,
  type KubernetesObject,
} from '../machinery/object';
import { KindCodec, type BuiltinTypes } from '../schema';
import type { UpdateTarget } from './before-update';
import { withMetadata } from './object-meta';
import type { ResourceDefinition } from './resource';
import { nowText, strategyContext, type StoreParts, type WriteContext } from './store-parts';
import { findVersion } from './versions';

/** One version of the resource, with its conversion from and to the hub. */
export function versionForm(
  { definition, versions, typeOf }: StoreParts,
  context: WriteContext,
  version: ResourceDefinition,
  operation: Owner['operation'] = 'Update',
): VersionForm {
  const { conversion, builtin } = version;
  const type = typeOf(version);
  if (builtin !== undefined || version === definition) {
    return {
      type,
      fromHub: (object) => conversion?.fromStored(object as KubernetesObject) ?? object,
      toHub: (object) => conversion?.toStored(object as KubernetesObject) ?? object,
      marshal: (object) => builtin?.served.marshal(object) ?? object,
    };
  }
  // The empty object that a create is compared with is the same in every version.
  const convertTo = (to: ResourceDefinition) => (object: JsonObject) =>
    'kind' in object ? versions.convert(object as KubernetesObject, to, context.signal) : object;
  const checked = (object: JsonObject): JsonObject => {
    if (fitsType(type, object)) return object;
    onUnfitVersion(context, version);
    if (operation === 'Update') return object;
    throw new ConversionError(configurationProblem(type, object) ?? '');
  };
  return {
    type,
    fromHub: (object) => andThen(convertTo(version)(object), checked),
    toHub: convertTo(definition),
    marshal: (object) => object,
  };
}

/** The resource as a request to one of its subresources can write it (K46). */
export function ownedKind(
  parts: StoreParts,
  context: WriteContext,
  operation: Owner['operation'],
): OwnedKind {
  const { definition, versions } = parts;
  const { subresource } = context;
  const { hasStatus, unownedFields, parts: objectParts } = definition.strategy;
  const isStatus = subresource === 'status' || objectParts[subresource]?.isOfStatus === true;
  const writesAll = !hasStatus || (subresource in objectParts && !isStatus);
  const keepsEmptied = parts.types.gates.isEnabled('ApplyKeepsEmptiedMaps');
  return {
    version: (apiVersion) => {
      const version = findVersion(versions, apiVersion);
      if (version === undefined) onRemovedVersion(parts, context, apiVersion, operation);
      return version && versionForm(parts, context, version, operation);
    },
    convertsForAllManagers: definition.custom !== undefined,
    keepsEmptied,
    dropsHollowItems: !keepsEmptied,
    unowned: unownedFields[subresource],
    writes: (field) => field === 'metadata' || writesAll || (field === 'status') === isStatus,
  };
}

/**
 * Rejects an apply that meets the entries of a CRD's removed version. Any other write drops them,
 * where Kubernetes drops the entries of all versions.
 */
function onRemovedVersion(
  { definition }: StoreParts,
  context: WriteContext,
  apiVersion: string,
  operation: Owner['operation'],
): void {
  if (definition.custom === undefined) return;
  context.annotate(MANAGED_IN_REMOVED, apiVersion);
  context.warn(
    `the object has managedFields in ${apiVersion}, which the CRD no longer has. They fail an ` +
      'apply, and any other write drops them: delete such entries before you remove a version.',
  );
  if (operation === 'Update') return;
  throw new ConversionError(`request to convert CR to an invalid group/version: ${apiVersion}`);
}

/** Reports that the schema of a manager's version does not allow one of the object's fields. */
function onUnfitVersion(context: WriteContext, version: ResourceDefinition): void {
  const apiVersion = apiVersionOf(version);
  context.annotate(MANAGED_IN_UNFIT, apiVersion);
  context.warn(
    `the object has managedFields in ${apiVersion}, whose schema does not allow one of its ` +
      'fields. An apply fails, and Kubernetes would drop all managers at any other ' +
      'write: change the apiVersion of those entries.',
  );
}

/** The field manager to which a write is attributed. */
export function ownerOf(
  { definition }: StoreParts,
  { fieldManager, subresource }: WriteContext,
  operation: Owner['operation'],
): Owner {
  const manager = fieldManager === '' ? 'unknown' : fieldManager;
  return { manager, operation, apiVersion: apiVersionOf(definition), subresource };
}

/** A write in the hub version; `old` is undefined if the object is created. */
interface Change {
  readonly old?: KubernetesObject | undefined;
  readonly object: KubernetesObject;
  /** The JSON from which the object was decoded. */
  readonly document?: JsonObject | undefined;
}

/**
 * Updates managedFields for a write other than an apply. If they need a conversion that fails, they
 * stay as they are stored, so the storage version stays writable without its webhook. Kubernetes
 * drops them, after which no apply can remove what its manager has set.
 */
export function trackOwners(
  parts: StoreParts,
  context: WriteContext,
  { old, object, document }: Change,
): Eventual<KubernetesObject> {
  const kind = ownedKind(parts, context, 'Update');
  const isTyped = parts.definition.custom === undefined;
  const write = {
    kind,
    owner: ownerOf(parts, context, 'Update'),
    now: nowText(parts),
    document: isTyped ? document : undefined,
  };
  const untracked = (error: unknown): KubernetesObject => {
    if (!(error instanceof ConversionError) || context.signal.aborted) throw error;
    return withMetadata(object, { managedFields: old?.metadata['managedFields'] });
  };
  try {
    const owned = withOwners(write, old, object);
    return owned instanceof Promise ? owned.catch(untracked) : owned;
  } catch (error) {
    return untracked(error);
  }
}

/**
 * {@link trackOwners} for an update. The fields that a part ignores keep their managers. Kubernetes
 * takes them away, after which an apply can no longer remove those fields.
 */
export async function trackUpdateOwners(
  parts: StoreParts,
  context: WriteContext,
  target: UpdateTarget,
  change: Change & { readonly old: KubernetesObject },
): Promise<KubernetesObject> {
  if (typeof target !== 'object') return trackOwners(parts, context, change);
  const { old, object } = change;
  const written = target.prepare(object, old, strategyContext(parts, context));
  const { metadata } = await trackOwners(parts, context, { old, object: written });
  // Admission sees the ignored fields as they were sent.
  return withMetadata(object, { managedFields: metadata['managedFields'] });
}

/** The second try of a write that was too large to store. An apply gets none (K54). */
export function withoutManagers(object: KubernetesObject): KubernetesObject {
  return withMetadata(object, { managedFields: undefined });
}

/** A kind that has one version and whose writes own every field, such as a Scale or a review. */
export function plainKind(
  types: BuiltinTypes,
  kind: GroupVersionKind,
): { readonly kind: OwnedKind; readonly form: VersionForm } {
  const codec = new KindCodec(types, kind);
  const mergeTypes = new MergeTypes((name) => types.definition(name));
  const form: VersionForm = {
    type: mergeTypes.ofObject({ $ref: types.schemaName(kind) ?? '' }),
    fromHub: (same) => same,
    toHub: (same) => same,
    marshal: (each) => codec.marshal(each),
  };
  return { kind: { version: () => form, writes: () => true }, form };
}
