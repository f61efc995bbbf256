/**
 * Who owns a field after a write (K54, K55; k8s: merge.Updater and the managers around it). A plain
 * write takes what it changes. An applied configuration owns what it says, may not change what
 * others own unless it is forced to, and takes back what it no longer says.
 *
 * Objects are given as they are stored; each entry is judged in the version it was made in.
 */
import { sameJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { compareObjects, type Changes } from './compare';
import { fieldsOf } from './configuration';
import { withoutDropped } from './dropped-fields';
import { difference, intersection, isNothing, union, type FieldSet } from './field-set';
import { hasUnnamedItem } from './list-items';
import { capUpdates, ownerId, type ManagedEntry, type Owner } from './managed-fields';
import { mergeConfiguration } from './merge';
import { ownedPart, type OwnedKind, type VersionForm } from './owned-kind';

/** A write: by whom, when, and what owners there were. */
export interface OwnedWrite {
  readonly kind: OwnedKind;
  readonly owner: Owner;
  /** RFC 3339, whole seconds. */
  readonly now: string | undefined;
  readonly entries: readonly ManagedEntry[];
}

/** The changes of a write in each version that is asked for, computed once. */
class VersionedChanges {
  readonly #kind: OwnedKind;
  readonly #old: JsonObject;
  readonly #now: (form: VersionForm) => JsonObject;
  readonly #known = new Map<string, Changes | undefined>();

  constructor(kind: OwnedKind, old: JsonObject, now: (form: VersionForm) => JsonObject) {
    this.#kind = kind;
    this.#old = old;
    this.#now = now;
  }

  in(apiVersion: string): Changes | undefined {
    if (!this.#known.has(apiVersion)) this.#known.set(apiVersion, this.#compare(apiVersion));
    return this.#known.get(apiVersion);
  }

  #compare(apiVersion: string): Changes | undefined {
    const form = this.#kind.version(apiVersion);
    if (form === undefined) return undefined;
    const [old, now] = [servedAs(form, this.#old), this.#now(form)];
    return compareObjects(form.type, ownedPart(old, this.#kind), ownedPart(now, this.#kind));
  }
}

/** A stored object as clients see it. One that does not exist yet is its type's zero value. */
function servedAs(form: VersionForm, stored: JsonObject): JsonObject {
  return form.marshal(form.fromStored(stored));
}

/** The entries with what a write changed or removed taken from them. */
function withoutChanges(
  entries: readonly ManagedEntry[],
  changes: VersionedChanges,
): readonly ManagedEntry[] {
  return entries.flatMap((entry) => {
    const found = changes.in(entry.apiVersion);
    if (found === undefined) return [];
    const fields = difference(difference(entry.fields, found.set), found.removed);
    return isNothing(fields) ? [] : [{ ...entry, fields }];
  });
}

/** The entries after a plain write, which made `now` out of `old`. */
export function trackUpdate(
  write: OwnedWrite,
  { old, now }: { readonly old: JsonObject; readonly now: JsonObject },
): readonly ManagedEntry[] {
  const { kind, owner, entries } = write;
  // k8s reads the old object in the request's version, so what that version drops is no change.
  const version = kind.version(owner.apiVersion);
  const seen = version?.toStored(version.fromStored(old)) ?? old;
  const changes = new VersionedChanges(kind, seen, (form) => servedAs(form, now));
  const own = changes.in(owner.apiVersion);
  const others = withoutChanges(entries, changes);
  if (own === undefined || isNothing(own.set)) return others;
  // k8s cannot track an object with a list item that lacks its key, and forgets all its managers.
  if (hasUnnamedItem(own.set)) return [];
  const previous = others.find((entry) => ownerId(entry) === ownerId(owner));
  const fields = previous === undefined ? own.set : union(previous.fields, own.set);
  const entry = { ...owner, time: write.now, fields };
  return capUpdates([...others.filter((each) => each !== previous), entry]);
}

/** A field that the configuration wants otherwise than its owner. */
export interface OwnerConflicts {
  readonly owner: Owner;
  readonly fields: FieldSet;
}

/** What is applied to what. */
export interface ApplyInput {
  /** As it is stored. */
  readonly live: JsonObject;
  /** In the owner's version, checked. */
  readonly configuration: JsonObject;
  /** Whether to take what others own. */
  readonly isForced: boolean;
}

/** What applying a configuration came to. */
export type ApplyOutcome =
  | {
      readonly kind: 'applied';
      /** In stored form; what the configuration said is in it as it was sent. */
      readonly object: JsonObject;
      readonly entries: readonly ManagedEntry[];
    }
  | { readonly kind: 'conflict'; readonly conflicts: readonly OwnerConflicts[] };

/** Applies a configuration; `form` is the version of both owner and configuration. */
export function applyConfiguration(
  write: OwnedWrite,
  form: VersionForm,
  { live, configuration, isForced }: ApplyInput,
): ApplyOutcome {
  const { kind, owner, entries } = write;
  const previous = entries.find((entry) => ownerId(entry) === ownerId(owner));
  const others = entries.filter((entry) => entry !== previous);
  const fields = fieldsOf(form.type, ownedPart(configuration, kind));
  const own: ManagedEntry = { ...owner, time: write.now, fields };
  const served = servedAs(form, live);
  const unconverted = mergeConfiguration(form.type, served, configuration);
  const merged = form.toStored(unconverted);
  const object =
    previous === undefined
      ? merged
      : withoutDropped(kind, merged, { previous, owners: [...others, own] });
  // k8s compares the configuration as it was sent, with its zero values, unless it converts it.
  const result = sameJson(object, merged) ? unconverted : form.fromStored(object);
  const resultIn = (each: VersionForm): JsonObject =>
    each === form ? result : servedAs(each, object);
  const changes = new VersionedChanges(kind, form.toStored(served), resultIn);
  const conflicts = isForced ? [] : conflictsOf(others, changes);
  if (conflicts.length > 0) return { kind: 'conflict', conflicts };
  const time = sameJson(served, result) ? previous?.time : write.now;
  const owners = [...withoutChanges(others, changes), { ...own, time }];
  return { kind: 'applied', object, entries: owners };
}

function conflictsOf(
  entries: readonly ManagedEntry[],
  changes: VersionedChanges,
): readonly OwnerConflicts[] {
  return entries.flatMap((owner) => {
    const fields = intersection(owner.fields, changes.in(owner.apiVersion)?.set ?? {});
    return isNothing(fields) ? [] : [{ owner, fields }];
  });
}
