/** The grammar of field selectors, over the fields that the real server offers or rejects. */
import { isJsonArray, isJsonObject } from '../../../../apiserver/machinery/json';
import type { Json } from '../../../../apiserver/machinery/object';
import type { Random } from '../../../../base/ports/random';
import type { ProbedCollection } from './collections';
import { chance, mistype, several } from './draw';
import { NAMESPACES, type Write } from './fixtures';

/** A collection, and the values that were written to each path of its objects. */
export interface FilledCollection extends ProbedCollection {
  readonly values: ReadonlyMap<string, readonly string[]>;
}

/** What servers fill in, and spellings that resemble it. */
const DEFAULTS = `true false True 0 1 00 Always Pending Active Opaque ClusterIP None default
  default-scheduler round null <nil> 2.1e+07 absent . .. a/b a% One`.split(/\s+/);

const PIECES = [...'= == != ! , ,, \\ \\, \\= \\\\ \\é < ( " é \0'.split(' '), ' '];

function* leavesOf(value: Json | undefined, path: string): Generator<readonly [string, string]> {
  if (isJsonArray(value)) {
    for (const item of value) yield* leavesOf(item, path);
  } else if (isJsonObject(value)) {
    for (const [name, child] of Object.entries(value)) yield* leavesOf(child, `${path}.${name}`);
  } else if (typeof value !== 'object' && value !== undefined) {
    yield [path.slice(1), String(value)];
  }
}

/** Collects the values that `writes` give a collection's objects. */
export function withValues(
  collection: ProbedCollection,
  writes: readonly Write[],
): FilledCollection {
  const values = new Map<string, string[]>([['metadata.namespace', [...NAMESPACES]]]);
  for (const { path, body } of writes.filter(({ resource }) => resource === collection.resource)) {
    const namespace = /\/namespaces\/([^/]+)\/./.exec(path)?.[1] ?? '';
    for (const [field, value] of leavesOf({ ...body, metadata: { namespace } }, ''))
      add(field, value);
    for (const [field, value] of leavesOf(body, '')) add(field, value);
  }
  function add(field: string, value: string): void {
    const known = values.get(field) ?? [];
    if (value.length < 64 && !known.includes(value)) values.set(field, [...known, value]);
  }
  return { ...collection, values };
}

/**
 * The values worth selecting a field by. Those of paths with the same last name cover a renamed
 * parent. A field without any, such as `spec.host`, gets the values of all shallow paths.
 */
export function valuesFor({ values }: FilledCollection, field: string): readonly string[] {
  const last = field.replace(/.*\./, '.');
  const where = (isWanted: (path: string) => boolean): readonly string[] =>
    [...values].flatMap(([path, found]) => (isWanted(path) ? found : []));
  const alike = values.get(field) ?? where((path) => path.endsWith(last));
  return [
    ...new Set(['', ...(alike.length > 0 ? alike : where((path) => path.split('.').length < 3))]),
  ];
}

/** Escapes a value for a selector. */
export function escaped(value: string): string {
  return value.replace(/[\\,=]/g, '\\$&');
}

/** A selector. With `oddPercent` at 0 it is valid. */
export function fieldSelector(
  random: Random,
  collection: FilledCollection,
  oddPercent: number,
): string {
  const term = (): string => {
    if (chance(random, oddPercent / 3)) return random.pick(['', '=', '!=', '==', '=a', ' ']);
    const field = random.pick(
      chance(random, oddPercent) ? collection.rejected : collection.offered,
    );
    const value = random.pick(chance(random, 25) ? DEFAULTS : valuesFor(collection, field));
    return field + random.pick(['=', '=', '==', '!=', '!=']) + escaped(value);
  };
  const text = several(random, 1, random.pick([1, 1, 3]), term).join();
  return chance(random, oddPercent) ? mistype(random, text, PIECES) : text;
}
