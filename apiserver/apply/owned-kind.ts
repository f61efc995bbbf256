/** What ownership tracking needs from a resource: its versions, and what a request may write. */
import { withoutFields } from '../machinery/fields';
import { isJsonObject, sameJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import type { Pruning } from './merge';
import type { MergeType } from './merge-type';

/** One version of a resource. The hub is the version in which objects are passed in. */
export interface VersionForm {
  readonly type: MergeType;
  fromHub(object: JsonObject): JsonObject | Promise<JsonObject>;
  toHub(object: JsonObject): JsonObject | Promise<JsonObject>;
  /** An object of this version with every field that its JSON always has, even as null. */
  marshal(object: JsonObject): JsonObject;
}

/** A resource, seen through the subresource that a request writes. */
export interface OwnedKind extends Pruning {
  /** Looks up a version. Returns undefined for a removed one, whose entries are dropped. */
  version(apiVersion: string): VersionForm | undefined;
  /** Whether an apply converts to every manager's version, and so fails if one conversion does. */
  readonly convertsForAllManagers?: boolean | undefined;
  /** Whether a repeated apply removes a list item of which no manager owns any field. */
  readonly dropsHollowItems?: boolean | undefined;
  /** Whether the request can write a field of the object at all (K46): `status`, for instance. */
  writes(field: string): boolean;
  /** Further fields that the request never owns, one or two levels deep: `metadata.labels`. */
  readonly unowned?: readonly string[] | undefined;
}

/** Metadata fields that the server manages or that identify the object (K54). */
const unownedMetadata: ReadonlySet<string> = new Set([
  'name',
  'namespace',
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'selfLink',
  'managedFields',
]);

/** The part of an object that can be owned through this write. */
export function ownedPart(object: JsonObject, kind: OwnedKind): JsonObject {
  const part: Record<string, Json | undefined> = {};
  for (const name in object) {
    if (name !== 'kind' && name !== 'apiVersion' && kind.writes(name)) part[name] = object[name];
  }
  for (const path of kind.unowned ?? []) {
    const [name = '', inner] = path.split('.');
    const value = part[name];
    if (inner === undefined) part[name] = undefined;
    if (inner === undefined || !isJsonObject(value) || value[inner] === undefined) continue;
    part[name] = withoutFields(value, inner);
  }
  const all = (part['metadata'] ?? {}) as JsonObject;
  // No manager owns the `metadata` field itself.
  let metadata: Record<string, Json | undefined> | undefined;
  for (const name in all) if (!unownedMetadata.has(name)) (metadata ??= {})[name] = all[name];
  return { ...part, metadata };
}

/** The {@link ownedPart} of a configuration. A map that held only ignored fields is not owned. */
export function appliedPart(configuration: JsonObject, kind: OwnedKind): JsonObject {
  const part = ownedPart(configuration, kind);
  const emptied = Object.keys(part).filter(
    (name) => sameJson(part[name], {}) && !sameJson(configuration[name], {}),
  );
  return withoutFields(part, ...emptied);
}
