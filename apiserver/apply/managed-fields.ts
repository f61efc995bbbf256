/**
 * The entries of `metadata.managedFields` (K54): which manager owns which fields, in which version
 * and through which subresource. They are parsed only on writes, and serialized in a canonical
 * order so that equal ownership yields equal bytes (K44).
 */
import { textAt } from '../machinery/fields';
import { isJsonArray, isJsonObject, sameJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { parseTime } from '../machinery/time';
import { isNothing, readFieldSet, unionOfAll, type FieldSet } from './field-set';

/** The identity of an entry: its manager, and how that manager wrote. */
export interface Owner {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  /** The version in which the fields are named. */
  readonly apiVersion: string;
  /** Empty for the object itself. */
  readonly subresource: string;
}

/** One owner with its fields. */
export interface ManagedEntry extends Owner {
  /** When the owner last changed something; undefined if unknown. */
  readonly time: string | undefined;
  readonly fields: FieldSet;
}

/** k8s: entries of `Update` beyond this number are merged, oldest first. */
const updateEntriesMax = 10;
const oldUpdates = 'ancient-changes';

/** A key that identifies an owner. An applier has the same key in all versions. */
export function ownerId({ manager, operation, apiVersion, subresource }: Owner): string {
  const version = operation === 'Apply' ? '' : apiVersion;
  return JSON.stringify([manager, operation, subresource, version]);
}

/** Parses an object's entries. On failure, `invalid` holds Kubernetes' error message. */
export function readManagedFields(
  value: Json | undefined,
): readonly ManagedEntry[] | { readonly invalid: string } {
  if (value === undefined || value === null) return [];
  if (!isJsonArray(value)) return { invalid: 'it is no list' };
  const entries = new Map<string, ManagedEntry>();
  for (const [index, item] of value.entries()) {
    const entry = readEntry(item, index);
    if (typeof entry === 'string') return { invalid: entry };
    entries.set(ownerId(entry), entry);
  }
  return [...entries.values()];
}

function readEntry(item: Json, index: number): ManagedEntry | string {
  const entry = isJsonObject(item) ? item : {};
  const { operation, fieldsType, fieldsV1, time } = entry;
  if (operation !== 'Apply' && operation !== 'Update') {
    return 'operation must be `Apply` or `Update`';
  }
  const apiVersion = textAt(entry, 'apiVersion');
  if (apiVersion === '') return 'apiVersion must not be empty';
  if (fieldsType !== 'FieldsV1') {
    const place = `in managed fields entry ${String(index)}`;
    const type = textAt(fieldsType);
    if (type === '') return `missing fieldsType ${place}`;
    return `invalid fieldsType ${JSON.stringify(type)} ${place}`;
  }
  const fields = fieldsV1 === undefined ? {} : readFieldSet(fieldsV1);
  if (fields === undefined) return 'error decoding set: fieldsV1 is no set of fields';
  return {
    manager: textAt(entry, 'manager'),
    operation,
    apiVersion,
    subresource: textAt(entry, 'subresource'),
    time: typeof time === 'string' ? time : undefined,
    fields,
  };
}

/** k8s: an empty list, or a list of one empty entry, resets ownership. */
export function isReset(value: Json | undefined): boolean {
  if (!isJsonArray(value) || value.length > 1) return false;
  const [entry] = value;
  return entry === undefined || (isJsonObject(entry) && Object.keys(entry).length === 0);
}

/** Serializes the entries, omitting those that own nothing. Returns undefined if none is left. */
export function writeManagedFields(
  entries: readonly ManagedEntry[],
): readonly JsonObject[] | undefined {
  const owning = entries.filter(({ fields }) => !isNothing(fields));
  if (owning.length === 0) return undefined;
  return owning.toSorted(byAge).map((entry) => ({
    manager: entry.manager,
    operation: entry.operation,
    apiVersion: entry.apiVersion,
    ...(entry.time === undefined ? {} : { time: entry.time }),
    fieldsType: 'FieldsV1',
    fieldsV1: entry.fields,
    ...(entry.subresource === '' ? {} : { subresource: entry.subresource }),
  }));
}

function byAge(a: ManagedEntry, b: ManagedEntry): number {
  if (a.operation !== b.operation) return a.operation < b.operation ? -1 : 1;
  const timeA = secondsOf(a);
  const timeB = secondsOf(b);
  return timeA === timeB ? byName(a, b) : timeA - timeB;
}

function byName(a: Owner, b: Owner): number {
  for (const name of ['manager', 'apiVersion', 'subresource'] as const) {
    if (a[name] !== b[name]) return a[name] < b[name] ? -1 : 1;
  }
  return 0;
}

function secondsOf({ time }: ManagedEntry): number {
  return time === undefined ? 0 : Math.floor((parseTime(time) ?? 0) / 1000);
}

/** Merges the oldest entries of `Update`, version by version, until there are few enough. */
export function capUpdates(entries: readonly ManagedEntry[]): readonly ManagedEntry[] {
  const updates = entries.filter(({ operation }) => operation === 'Update');
  let surplus = updates.length - updateEntriesMax;
  if (surplus <= 0) return entries;
  updates.sort(byAge);
  const isOld = ({ manager }: Owner): boolean => manager === oldUpdates;
  const groups = new Map(updates.filter(isOld).map((each) => [each.apiVersion, [each]]));
  for (const entry of updates) {
    if (surplus === 0) break;
    if (isOld(entry)) continue;
    const group = groups.get(entry.apiVersion);
    if (group === undefined) groups.set(entry.apiVersion, [entry]);
    else {
      group.push(entry);
      surplus--;
    }
  }
  const merged = [...groups.values()].filter((group) => group.length > 1);
  const gone = new Set(merged.flat());
  return [...entries.filter((entry) => !gone.has(entry)), ...merged.map(asOne)];
}

function asOne(group: readonly ManagedEntry[]): ManagedEntry {
  const newest = group.at(-1);
  return {
    manager: oldUpdates,
    operation: 'Update',
    apiVersion: newest?.apiVersion ?? '',
    subresource: '',
    time: newest?.time,
    fields: unionOfAll(group.map(({ fields }) => fields)),
  };
}

/** Whether two lists of entries differ only in their timestamps and the resulting order. */
export function isSameButForTimes(a: Json | undefined, b: Json | undefined): boolean {
  const left = readManagedFields(a);
  const right = readManagedFields(b);
  if ('invalid' in left || 'invalid' in right || left.length !== right.length) return false;
  const known = new Map(right.map((entry) => [ownerId(entry), entry]));
  return left.every((entry) => {
    const other = known.get(ownerId(entry));
    return other?.apiVersion === entry.apiVersion && sameJson(other.fields, entry.fields);
  });
}
