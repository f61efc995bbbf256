/**
 * Computes field ownership after a write (K54, K55; k8s: merge.Updater and its field managers). An
 * update takes ownership of the fields it changes. An apply owns the fields it specifies, cannot
 * change other managers' fields unless forced, and releases those it no longer specifies.
 *
 * Objects are given in the hub version; each entry is compared in its own version.
 */
import { andThen, type Eventual } from '../../base/async/eventual';
import { sameJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { SizeBudget } from '../machinery/size-budget';
import { ApiError, isApiError } from '../machinery/status';
import { compareObjects, type Changes } from './compare';
import { fieldsOf } from './configuration';
import { withoutDropped } from './dropped-fields';
import { isNothing, operandOf, union, type FieldSet, type Operand } from './field-set';
import { hasUnnamedItem } from './list-items';
import { capUpdates, ownerId, type ManagedEntry, type Owner } from './managed-fields';
import { mergeConfiguration } from './merge';
import { appliedPart, ownedPart, type OwnedKind, type VersionForm } from './owned-kind';
import { withSpelledEmpties } from './spelled-empties';

/** A write's manager and time, and the entries before it. */
export interface OwnedWrite {
  readonly kind: OwnedKind;
  readonly owner: Owner;
  /** RFC 3339, whole seconds. */
  readonly now: string | undefined;
  readonly entries: readonly ManagedEntry[];
  /** For an update whose empty lists count: the JSON from which its object was decoded. */
  readonly document?: JsonObject | undefined;
}

/** The changes of a write, by `apiVersion`. */
type VersionedChanges = ReadonlyMap<string, PreparedChanges>;

/** Changes that are ready to be compared with the fields of many managers. */
interface PreparedChanges extends Changes {
  readonly operands: Readonly<Record<keyof Changes, Operand>>;
}

function prepared({ set, removed }: Changes): PreparedChanges {
  return { set, removed, operands: { set: operandOf(set), removed: operandOf(removed) } };
}

/** The new object of a write in one version. */
type NewObjectIn = (form: VersionForm, apiVersion: string) => Eventual<JsonObject>;

/** Compares once in each existing version that one of the owners uses. */
function changesFor(
  { kind }: OwnedWrite,
  owners: readonly Owner[],
  old: JsonObject,
  nowIn: NewObjectIn,
): Eventual<VersionedChanges> {
  const compareIn = (form: VersionForm, apiVersion: string): Eventual<Changes> =>
    andThen(servedAs(form, old), (before) =>
      andThen(nowIn(form, apiVersion), (now) =>
        compareObjects(form.type, ownedPart(before, kind), ownedPart(now, kind)),
      ),
    );
  return byVersion(kind, owners, compareIn);
}

/** Calls `changesIn` once per version of the owners, in turn. Waits only for a CRD's conversion. */
function byVersion(
  kind: OwnedKind,
  owners: readonly Owner[],
  changesIn: (form: VersionForm, apiVersion: string) => Eventual<Changes>,
): Eventual<VersionedChanges> {
  let all: Eventual<Map<string, PreparedChanges>> = new Map<string, PreparedChanges>();
  for (const apiVersion of new Set(owners.map((owner) => owner.apiVersion))) {
    all = andThen(all, (known: Map<string, PreparedChanges>) => {
      const form = kind.version(apiVersion);
      if (form === undefined) return known;
      return andThen(changesIn(form, apiVersion), (changes) =>
        known.set(apiVersion, prepared(changes)),
      );
    });
  }
  return all;
}

/** How many objects of the largest size a write may convert and compare for its managers. */
const CONVERTED_OBJECTS_MAX = 10;

/** Throws if the object is too large to be converted to the version of each manager. */
function checkConversions({ kind, entries }: OwnedWrite, object: JsonObject): void {
  if (entries.length <= CONVERTED_OBJECTS_MAX) return;
  const versions = new Set(entries.map(({ apiVersion }) => apiVersion));
  if (versions.size <= CONVERTED_OBJECTS_MAX) return;
  const budget = new SizeBudget("the object in its managers' versions", CONVERTED_OBJECTS_MAX);
  for (const each of versions) if (kind.version(each) !== undefined) budget.spendOn(object);
}

/** An object as clients see it. One that does not exist yet is its type's zero value. */
function servedAs(form: VersionForm, object: JsonObject): Eventual<JsonObject> {
  return andThen(form.fromHub(object), (converted) => form.marshal(converted));
}

/** Removes the fields that a write changed or deleted from the entries. */
function withoutChanges(
  entries: readonly ManagedEntry[],
  changes: VersionedChanges,
): readonly ManagedEntry[] {
  return entries.flatMap((entry) => {
    const found = changes.get(entry.apiVersion)?.operands;
    if (found === undefined) return [];
    const fields = found.removed.takenFrom(found.set.takenFrom(entry.fields));
    return isNothing(fields) ? [] : [{ ...entry, fields }];
  });
}

/** The entries after an update from `old` to `now`. */
export function trackUpdate(
  write: OwnedWrite,
  { old, now }: { readonly old: JsonObject; readonly now: JsonObject },
): Eventual<readonly ManagedEntry[]> {
  const { kind, owner, entries, document } = write;
  checkConversions(write, now);
  // k8s reads the old object in the request's version, so what that version drops is no change.
  const version = kind.version(owner.apiVersion);
  const seen = version ? andThen(version.fromHub(old), (shown) => version.toHub(shown)) : old;
  const nowIn: NewObjectIn = (form, apiVersion) =>
    document === undefined || apiVersion !== owner.apiVersion
      ? servedAs(form, now)
      : andThen(servedAs(form, now), (served) => withSpelledEmpties(form.type, served, document));
  const changes = andThen(seen, (before) => changesFor(write, [owner, ...entries], before, nowIn));
  return andThen(changes, (found) => entriesAfter(write, found));
}

function entriesAfter(
  { owner, entries, now }: OwnedWrite,
  changes: VersionedChanges,
): readonly ManagedEntry[] {
  const own = changes.get(owner.apiVersion);
  const others = withoutChanges(entries, changes);
  if (own === undefined || isNothing(own.set)) return others;
  // k8s cannot track an object with a list item that lacks its key, and forgets all its managers.
  if (hasUnnamedItem(own.set)) return [];
  const previous = others.find((entry) => ownerId(entry) === ownerId(owner));
  const fields = previous === undefined ? own.set : union(previous.fields, own.set);
  const entry = { time: now, fields, ...owner };
  return capUpdates([...others.filter((each) => each !== previous), entry]);
}

/** An owner's fields that the configuration would change. */
export interface OwnerConflicts {
  readonly owner: Owner;
  readonly fields: FieldSet;
}

/** The live object and the configuration to apply to it. */
export interface ApplyInput {
  /** In the hub version. */
  readonly live: JsonObject;
  /** In the owner's version, already validated. */
  readonly configuration: JsonObject;
  /** Whether to take ownership of conflicting fields. */
  readonly isForced: boolean;
}

/** The result of an apply: the new object and entries, or the conflicts. */
export type ApplyResult =
  | {
      readonly kind: 'applied';
      /** In the hub version, with the configuration's values as they were sent. */
      readonly object: JsonObject;
      readonly entries: readonly ManagedEntry[];
    }
  | { readonly kind: 'conflict'; readonly conflicts: readonly OwnerConflicts[] };

/** Applies a configuration; `form` is the version of both owner and configuration. */
export async function applyConfiguration(
  write: OwnedWrite,
  form: VersionForm,
  { live, configuration, isForced }: ApplyInput,
): Promise<ApplyResult> {
  const { kind, owner, entries } = write;
  const previous = entries.find((entry) => ownerId(entry) === ownerId(owner));
  const others = entries.filter((entry) => entry !== previous);
  const fields = fieldsOf(form.type, appliedPart(configuration, kind));
  const own: ManagedEntry = { ...owner, time: write.now, fields };
  const served = await servedAs(form, live);
  const unconverted = mergeConfiguration(form.type, served, configuration);
  const merged = await form.toHub(unconverted);
  checkConversions(write, merged);
  if (kind.convertsForAllManagers === true) await tryConversions(write, previous, { live, merged });
  const object =
    previous === undefined
      ? merged
      : await withoutDropped(kind, merged, { previous, owners: [...others, own] });
  // k8s compares the configuration as it was sent, with its zero values, unless it converts it.
  const result = sameJson(object, merged) ? unconverted : await form.fromHub(object);
  const changes = await changesFor(write, others, await form.toHub(served), (each, apiVersion) =>
    apiVersion === owner.apiVersion
      ? result
      : convertedAs(each, object, 'failed to convert new object: '),
  );
  const conflicts = isForced ? [] : conflictsOf(others, changes);
  if (conflicts.length > 0) return { kind: 'conflict', conflicts };
  const time = sameJson(served, result) ? previous?.time : write.now;
  const owners = [...withoutChanges(others, changes), { ...own, time }];
  return { kind: 'applied', object, entries: owners };
}

/** Before it compares, Kubernetes converts to every manager's version, needed or not. */
async function tryConversions(
  { kind, entries }: OwnedWrite,
  previous: ManagedEntry | undefined,
  { live, merged }: { readonly live: JsonObject; readonly merged: JsonObject },
): Promise<void> {
  const convert = async (object: JsonObject, apiVersion: string, what: string): Promise<void> => {
    const form = kind.version(apiVersion);
    if (form !== undefined) await convertedAs(form, object, what);
  };
  const versions = new Set(entries.map(({ apiVersion }) => apiVersion));
  for (const each of versions) await convert(live, each, '');
  if (previous === undefined) return;
  const pruning = 'failed to prune fields: failed';
  const last = `${pruning} to convert merged object to last applied version: `;
  await convert(merged, previous.apiVersion, last);
  for (const each of versions) {
    const what = `${pruning} add back owned items: failed to convert merged object at version`;
    await convert(merged, each, `${what} ${each}: `);
  }
}

/** `prefix` is put before the message of a conversion that fails. */
async function convertedAs(
  form: VersionForm,
  object: JsonObject,
  prefix: string,
): Promise<JsonObject> {
  try {
    return await servedAs(form, object);
  } catch (cause) {
    if (!isApiError(cause) || cause.code !== 500) throw cause;
    throw new ApiError({ code: 500, reason: '', message: prefix + cause.message, cause });
  }
}

function conflictsOf(
  entries: readonly ManagedEntry[],
  changes: VersionedChanges,
): readonly OwnerConflicts[] {
  return entries.flatMap((owner) => {
    const fields = changes.get(owner.apiVersion)?.operands.set.sharedWith(owner.fields) ?? {};
    return isNothing(fields) ? [] : [{ owner, fields }];
  });
}
