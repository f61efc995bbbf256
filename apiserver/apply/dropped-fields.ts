/**
 * Prunes the fields that a manager applied before, no longer applies, and shares with no other
 * manager (K55). k8s: merge.Updater, prune.
 */
import type { Json, JsonObject } from '../machinery/object';
import { compareObjects } from './compare';
import { fieldsOf } from './configuration';
import {
  childOf,
  difference,
  intersection,
  isMember,
  isNothing,
  MEMBER,
  nodeOf,
  union,
  unionOfAll,
  type FieldSet,
} from './field-set';
import type { ManagedEntry } from './managed-fields';
import { removeFields } from './merge';
import { fieldTypeOf, type MergeType } from './merge-type';
import type { OwnedKind, VersionForm } from './owned-kind';

/** `metadata` itself is never pruned, even if none of its fields is owned. */
const neverDropped: FieldSet = { 'f:metadata': MEMBER };

/** Removes from the merged object the fields that `previous` owned and no manager owns now. */
export async function withoutDropped(
  kind: OwnedKind,
  merged: JsonObject,
  {
    previous,
    owners,
  }: { readonly previous: ManagedEntry; readonly owners: readonly ManagedEntry[] },
): Promise<JsonObject> {
  const form = kind.version(previous.apiVersion);
  if (form === undefined) return merged;
  const owned = fieldsByVersion(owners);
  const kept = owned.get(previous.apiVersion) ?? {};
  const released = difference(
    difference(withNamedFields(form.type, previous.fields), neverDropped),
    withNamedFields(form.type, kept),
  );
  const bare = kind.dropsHollowItems === true ? intersection(bareItems(kept), previous.fields) : {};
  if (isNothing(released) && isNothing(bare)) return merged;
  const own = await form.fromHub(merged);
  // k8s empties an item whose fields have no manager, and an emptied item counts as released.
  const hollow = isNothing(bare) ? {} : difference(bare, bareItems(fieldsOf(form.type, own)));
  const dropped = union(released, hollow);
  if (isNothing(dropped)) return merged;
  const pruned = await form.toHub(removeFields(form.type, own, dropped, kind));
  let left = pruned;
  for (const [apiVersion, fields] of owned) {
    const other = apiVersion === previous.apiVersion ? undefined : kind.version(apiVersion);
    if (other !== undefined) left = await restored(other, { merged, left, fields });
  }
  if (left === pruned) return left;
  // A restored list or map gets back its items without a manager, such as the finalizer `orphan`.
  const { removed } = compareObjects(form.type, own, await form.fromHub(left));
  return form.toHub(removeFields(form.type, own, intersection(removed, dropped), kind));
}

/** The keyed list items that a set has without any of their fields. */
function bareItems(set: FieldSet): FieldSet {
  const bare: Record<string, Json> = {};
  for (const name in set) {
    const node = childOf(set, name);
    if (name === '.' || node === undefined) continue;
    const inner = nodeOf(bareItems(node), name.startsWith('k:') && isNothing(node));
    if (inner !== undefined) bare[name] = inner;
  }
  return bare;
}

/** The pruned object, with the fields that are owned in another version restored. */
async function restored(
  form: VersionForm,
  objects: { readonly merged: JsonObject; readonly left: JsonObject; readonly fields: FieldSet },
): Promise<JsonObject> {
  const merged = await form.fromHub(objects.merged);
  const { removed } = compareObjects(form.type, merged, await form.fromHub(objects.left));
  const gone = difference(removed, withNamedFields(form.type, objects.fields));
  return form.toHub(removeFields(form.type, merged, gone));
}

function fieldsByVersion(entries: readonly ManagedEntry[]): ReadonlyMap<string, FieldSet> {
  const fields = new Map<string, FieldSet>();
  for (const [apiVersion, group] of Map.groupBy(entries, (entry) => entry.apiVersion)) {
    fields.set(apiVersion, unionOfAll(group.map((entry) => entry.fields)));
  }
  return fields;
}

/** Adds the declared ancestors of each member, so that owning a child keeps its parent. */
function withNamedFields({ map, list }: MergeType, set: FieldSet): FieldSet {
  const named: Record<string, Json> = {};
  for (const name in set) {
    const node = childOf(set, name);
    if (name === '.' || node === undefined) continue;
    const field = name.startsWith('f:') ? name.slice(2) : undefined;
    const isDeclared = field !== undefined && map?.field(field) !== undefined;
    const type = field === undefined ? list?.items : map && fieldTypeOf(map, field);
    const inner = type === undefined ? node : withNamedFields(type, node);
    named[name] = nodeOf(inner, isDeclared || isMember(node)) ?? MEMBER;
  }
  return named;
}
