/** Brings objects into a form that can be compared across runs, and compares them by field. */
import { isJsonArray, isJsonObject, sameJson } from '../../../apiserver/machinery/json';
import { objectAt, textAt, withoutFields } from '../../../apiserver/machinery/fields';
import type { Aliases } from './aliases';
import type { Json, JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';

/** A kind, and then field names. An item of a list is `[NAME]`, `[TYPE]` or `[INDEX]`. */
export type FieldPath = readonly string[];

/** Fields that are not compared, each as {@link formatPath} writes it. */
export type IgnoredFields = ReadonlySet<string>;

/** A field with two different values. */
export interface FieldDifference {
  readonly path: FieldPath;
  readonly expected: Json | undefined;
  readonly actual: Json | undefined;
}

type TextAliases = Pick<Aliases, 'text'>;

const NO_ALIASES: TextAliases = { text: (text) => text };

/** They identify the object, or count its writes. */
const METADATA_DROPPED = ['name', 'generateName', 'uid', 'generation', 'managedFields'];

/** At any depth. They depend on the order of writes, or the cluster is free to choose them. */
const FIELDS_DROPPED = new Set([
  'resourceVersion',
  'observedGeneration',
  'nodeName',
  'nodePort',
  'zone',
  'containerID',
  'volume.kubernetes.io/selected-node',
  'endpoints.kubernetes.io/last-change-trigger-time',
]);

/** Replaces what varies by nature, and makes the order of lists irrelevant. */
export function normalize(object: KubernetesObject, aliases: TextAliases): JsonObject {
  const metadata = withoutFields(object.metadata, ...METADATA_DROPPED);
  const normal = normalizeMap({ ...object, metadata }, aliases);
  const observed = objectAt(object, 'status')['observedGeneration'];
  if (observed === undefined) return normal;
  const observedGeneration = observed === object.metadata.generation ? '<current>' : '<outdated>';
  return { ...normal, status: { ...objectAt(normal, 'status'), observedGeneration } };
}

function normalizeValue(value: Json, aliases: TextAliases): Json {
  if (typeof value === 'string') return aliases.text(value);
  if (isJsonObject(value)) return normalizeMap(value, aliases);
  if (!isJsonArray(value)) return value;
  const items = sortedByText(value.map((item) => normalizeValue(item, aliases)));
  if (items.length === 0 || !items.every(isJsonObject)) return items;
  const keys = ['name', 'type']
    .map((field) => items.map((item) => textAt(item, field)))
    .find((each) => !each.includes('') && new Set(each).size === items.length);
  return Object.fromEntries(items.map((item, index) => [`[${keys?.[index] ?? index}]`, item]));
}

/** Clients differ in whether they write an empty value or leave it out. */
function normalizeMap(map: JsonObject, aliases: TextAliases): JsonObject {
  const entries = Object.keys(map)
    .filter((key) => !FIELDS_DROPPED.has(key))
    .sort()
    .map((key) => [aliases.text(key), normalizeValue(map[key] ?? null, aliases)] as const);
  return Object.fromEntries(entries.filter(([, value]) => !isEmpty(value)));
}

function isEmpty(value: Json): boolean {
  if (isJsonArray(value)) return value.length === 0;
  return value === null || (isJsonObject(value) && Object.keys(value).length === 0);
}

function sortedByText(items: readonly Json[]): readonly Json[] {
  return items
    .map((item) => ({ item, text: JSON.stringify(item) }))
    .sort((a, b) => Number(a.text > b.text) - Number(a.text < b.text))
    .map(({ item }) => item);
}

/** `Site.status.conditions[Ready].reason`. */
export function formatPath(path: FieldPath): string {
  return path.join('.').replaceAll('.[', '[');
}

/** The fields below `path` that differ. A map that one side lacks is compared as an empty one. */
export function differences(
  { path, expected, actual }: FieldDifference,
  ignored: IgnoredFields,
): readonly FieldDifference[] {
  if (sameJson(expected, actual) || ignored.has(formatPath(path))) return [];
  const [left = {}, right = {}] = [expected, actual];
  if (!isJsonObject(left) || !isJsonObject(right)) return [{ path, expected, actual }];
  return keysOf([left, right]).flatMap((key) =>
    differences({ path: [...path, key], expected: left[key], actual: right[key] }, ignored),
  );
}

/** The fields that a write changed, each with its kind in front. */
export function editedFields(
  previous: KubernetesObject,
  current: KubernetesObject,
  { ignored = new Set(), aliases = NO_ALIASES }: { ignored?: IgnoredFields; aliases?: TextAliases },
): readonly FieldPath[] {
  const [expected, actual] = [previous, current].map((each) => normalize(each, aliases));
  const fields = differences({ path: [current.kind ?? ''], expected, actual }, ignored);
  return fields.map(({ path }) => path);
}

/** Whether a write changed ignored fields and no others, as a heartbeat does. */
export function changesOnly(
  ignored: IgnoredFields,
  previous: KubernetesObject,
  current: KubernetesObject,
): boolean {
  return ignored.size > 0 && editedFields(previous, current, { ignored }).length === 0;
}

/** The fields below `path` in which several samples of one value disagree. */
export function varyingFields(
  path: FieldPath,
  samples: readonly (Json | undefined)[],
): readonly string[] {
  if (samples.every((each) => sameJson(each, samples[0]))) return [];
  const maps = samples.map((each) => each ?? {});
  if (!maps.every(isJsonObject) || hasRandomKeys(maps)) return [formatPath(path)];
  return keysOf(maps).flatMap((key) =>
    varyingFields(
      [...path, key],
      maps.map((map) => map[key]),
    ),
  );
}

/** If each sample has a key of its own, the next one will too. */
function hasRandomKeys(maps: readonly JsonObject[]): boolean {
  const isOwn = (key: string): boolean => maps.filter((map) => key in map).length === 1;
  return maps.every((map) => Object.keys(map).some(isOwn));
}

function keysOf(maps: readonly JsonObject[]): readonly string[] {
  return [...new Set(maps.flatMap((map) => Object.keys(map)))];
}
