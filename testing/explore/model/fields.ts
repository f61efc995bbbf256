/** Compares normalized objects by field. */
import { isJsonObject, sameJson } from '../../../apiserver/machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';
import { normalize, type ValueAliases } from './normalize';

/** A kind, and then field names. An item of a list is `[NAME]`, `[TYPE]` or `[INDEX]`. */
export type FieldPath = readonly string[];

/** Fields that are not compared, each as {@link formatPath} writes it. `[*]` is any item. */
export type IgnoredFields = ReadonlySet<string>;

/** A field with two different values. */
export interface FieldDifference {
  readonly path: FieldPath;
  readonly expected: Json | undefined;
  readonly actual: Json | undefined;
}

/** Whether a field may differ in this way. */
export type Tolerance = (field: FieldDifference) => boolean;

const NO_ALIASES: ValueAliases = { text: (text) => text, port: (port) => port };

/** `Site.status.conditions[Ready].reason`. */
export function formatPath(path: FieldPath): string {
  return path.join('.').replaceAll('.[', '[');
}

/** Turns `[type=Ready]` and `["a.io/b"]`, as findings write them, into the form of a report. */
export function plainPath(written: string): string {
  return written.replace(/\[(?:name|type)=/g, '[').replace(/\[(["'])(.*?)\1\]/g, '.$2');
}

/** Whether `path` is one of the ignored fields, or lies below one. */
export function isIgnored(path: string, ignored: IgnoredFields): boolean {
  return [...ignored].some((each) => {
    const parts = each.split('[*]').map((part) => RegExp.escape(part));
    return new RegExp(`^${parts.join('\\[[^\\]]+\\]')}($|[.[])`).test(path);
  });
}

/**
 * The fields below `path` that differ. A map that one side lacks is compared field by field, since
 * all of its fields may be tolerated.
 */
export function differences(
  field: FieldDifference,
  isTolerated: Tolerance,
): readonly FieldDifference[] {
  const { path, expected, actual } = field;
  if (sameJson(expected, actual) || isTolerated(field)) return [];
  const left = expected === undefined ? {} : expected;
  const right = actual === undefined ? {} : actual;
  if (!isJsonObject(left) || !isJsonObject(right)) return [field];
  const keys = keysOf([left, right]);
  if (keys.length === 0) return [field];
  return keys.flatMap((key) =>
    differences({ path: [...path, key], expected: left[key], actual: right[key] }, isTolerated),
  );
}

/** The fields that a write changed, each with its kind in front. */
export function editedFields(
  previous: KubernetesObject,
  current: KubernetesObject,
  options: { readonly ignored?: IgnoredFields; readonly aliases?: ValueAliases },
): readonly FieldPath[] {
  const { ignored = new Set(), aliases = NO_ALIASES } = options;
  const [expected, actual] = [previous, current].map((each) => normalize(each, aliases));
  const fields = differences({ path: [current.kind ?? ''], expected, actual }, ({ path }) =>
    isIgnored(formatPath(path), ignored),
  );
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

/** An expected object, and the object of another run that is most like it. */
export interface Pair {
  readonly expected: JsonObject;
  readonly actual: JsonObject;
  readonly fields: readonly FieldDifference[];
}

/** Pairs two lists of one length, in the order of `expected`. Equal objects are paired first. */
export function pairObjects(
  kind: string,
  objects: { readonly expected: readonly JsonObject[]; readonly actual: readonly JsonObject[] },
  isTolerated: Tolerance,
): readonly Pair[] {
  const unpaired = [...objects.actual];
  const pairOf = (expected: JsonObject, actual: JsonObject): Pair => ({
    expected,
    actual,
    fields: differences({ path: [kind], expected, actual }, isTolerated),
  });
  const take = (pair: Pair): Pair => {
    unpaired.splice(unpaired.indexOf(pair.actual), 1);
    return pair;
  };
  const equal = objects.expected.map((expected) => {
    const actual = unpaired.find((each) => pairOf(expected, each).fields.length === 0);
    return actual && take({ expected, actual, fields: [] });
  });
  return objects.expected.map((expected, index) => {
    if (equal[index] !== undefined) return equal[index];
    const pairs = unpaired.map((actual) => pairOf(expected, actual));
    return take(pairs.reduce((a, b) => (b.fields.length < a.fields.length ? b : a)));
  });
}

/** Every key that one of the maps has. */
export function keysOf(maps: readonly JsonObject[]): readonly string[] {
  return [...new Set(maps.flatMap((map) => Object.keys(map)))];
}
