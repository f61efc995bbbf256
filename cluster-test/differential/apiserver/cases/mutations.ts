/** Single-field changes of a valid object: absent, null, zero, malformed and boundary values. */
import { isJsonArray, isJsonObject } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';

type Path = readonly (string | number)[];

/** Replaces the value at `path`, or removes it if there is no `value`. */
export interface Mutation {
  readonly path: Path;
  readonly value?: Json | undefined;
}

/** A mutation with its part of a case's name. */
export interface NamedMutation extends Mutation {
  readonly name: string;
}

type Replacements = Readonly<Record<string, Json | undefined>>;

/** Every mutation of every field below `value`. */
export function mutationsOf(value: Json | undefined, parent: Path = []): readonly NamedMutation[] {
  return childrenOf(value).flatMap(([key, child]) => {
    const path = [...parent, key];
    const replacements: Replacements = { dropped: undefined, null: null, ...replacementsOf(child) };
    const own = Object.entries(replacements)
      .filter(([, replacement]) => replacement !== child)
      .map(([label, replacement]) => ({
        name: `${path.join('.')} ${label}`,
        path,
        value: replacement,
      }));
    return [...own, ...mutationsOf(child, path)];
  });
}

function childrenOf(value: Json | undefined): readonly [string | number, Json | undefined][] {
  if (isJsonArray(value)) return [...value.entries()];
  return isJsonObject(value) ? Object.entries(value) : [];
}

function replacementsOf(value: Json | undefined): Replacements {
  if (typeof value === 'string') return stringReplacements(value);
  if (typeof value === 'boolean') return { changed: !value };
  if (typeof value === 'number') {
    return { zero: 0, negative: -1, changed: value + 1, huge: 2 ** 31 - 1, string: 'x' };
  }
  if (isJsonArray(value)) return { empty: [], twice: [...value, ...value.slice(0, 1)] };
  if (!isJsonObject(value)) return {};
  return { empty: {}, 'bad key': { ...value, 'Bad key!': Object.values(value)[0] ?? 'x' } };
}

function stringReplacements(value: string): Replacements {
  const common = { empty: '', wrong: 'Not/valid/%!' };
  if (/^\d{4}-\d\d-\d\dT/.test(value)) return { ...common, changed: `2001${value.slice(4)}` };
  if (/^\d+(\.\d+)?([mkMG%]|[KMG]i)?$/.test(value)) {
    return { ...common, zero: '0', negative: '-1', fraction: '1500m', changed: `1${value}` };
  }
  if (/^\d+\.\d+\.\d+\.\d+/.test(value)) {
    return {
      ...common,
      changed: value.replace(/^\d+/, '198'),
      'leading zero': `0${value}`,
      ipv6: value.includes('/') ? '2001:DB8:1::/64' : '2001:DB8::7',
    };
  }
  return {
    ...common,
    changed: `${value}x`,
    capital: 'Other',
    dotted: '1a.b',
    wildcard: '*',
    '64 long': 'a'.repeat(64),
    '1025 long': 'a'.repeat(1025),
  };
}

/** A copy of `root` with the mutation; missing parents are created. */
export function mutate(root: Json | undefined, { path, value }: Mutation): Json | undefined {
  const [key, ...rest] = path;
  if (key === undefined) return value;
  if (typeof key === 'string') {
    const object = isJsonObject(root) ? root : {};
    return { ...object, [key]: mutate(object[key], { path: rest, value }) };
  }
  const list = isJsonArray(root) ? root : [];
  const item = mutate(list[key], { path: rest, value });
  return [...list.slice(0, key), ...(item === undefined ? [] : [item]), ...list.slice(key + 1)];
}

/** The mutation as a merge patch, which has to repeat the outermost list on the path. */
export function asMergePatch(root: Json | undefined, { path, value }: Mutation): Json {
  const [key, ...rest] = path;
  if (typeof key !== 'string' || !isJsonObject(root)) return mutate(root, { path, value }) ?? null;
  return { [key]: asMergePatch(root[key], { path: rest, value }) };
}

/** The mutation as a JSON patch. */
export function asJsonPatch({ path, value }: Mutation): readonly JsonObject[] {
  const tokens = path.map((key) => String(key).replaceAll('~', '~0').replaceAll('/', '~1'));
  return [{ op: value === undefined ? 'remove' : 'replace', path: `/${tokens.join('/')}`, value }];
}
