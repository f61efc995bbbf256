/**
 * What goes when an owner applies less than the time before (K55): the fields that it says no more
 * and that nobody else owns. k8s: merge.Updater, prune.
 */
import type { Json, JsonObject } from '../machinery/object';
import { compareObjects } from './compare';
import {
  childOf,
  difference,
  isMember,
  isNothing,
  MEMBER,
  nodeOf,
  union,
  type FieldSet,
} from './field-set';
import type { ManagedEntry } from './managed-fields';
import { removeFields } from './merge';
import { fieldTypeOf, type MergeType } from './merge-type';
import type { OwnedKind, VersionForm } from './owned-kind';

/** Every object has metadata, whoever owns what is in it. */
const neverDropped: FieldSet = { 'f:metadata': MEMBER };

/** The merged object without what `previous` had and nobody has now. */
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
  const dropped = difference(
    difference(withNamedFields(form.type, previous.fields), neverDropped),
    withNamedFields(form.type, owned.get(previous.apiVersion) ?? {}),
  );
  if (isNothing(dropped)) return merged;
  let left = await form.toHub(removeFields(form.type, await form.fromHub(merged), dropped));
  for (const [apiVersion, fields] of owned) {
    const other = apiVersion === previous.apiVersion ? undefined : kind.version(apiVersion);
    if (other !== undefined) left = await restored(other, { merged, left, fields });
  }
  return left;
}

/** What is left, and again what somebody owns in another version. */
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
  for (const entry of entries) {
    fields.set(entry.apiVersion, union(fields.get(entry.apiVersion) ?? {}, entry.fields));
  }
  return fields;
}

/** The set with each declared field above a member: who owns a part holds the whole together. */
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
