/** The maps that expressions build, and the lists that a schema describes. */
import { isInt64 } from './library/ranges';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  type CelList,
  type CelMap,
  type CelValue,
  type SchemaView,
} from './values';

/** What a schema says about a list. */
export interface ListSchema extends SchemaView {
  /** In a set or a map list, order is not significant. */
  readonly listType: 'atomic' | 'set' | 'map';
  /** The fields that identify the items of a map. */
  readonly keyFields: readonly string[];
}

const listSchemas = new WeakMap<CelList, ListSchema>();

/** Marks a list as described by a schema. */
export function withSchema(list: CelList, schema: ListSchema): CelList {
  listSchemas.set(list, schema);
  return list;
}

/** The schema of a list, if it has one. */
export function listSchemaOf(list: CelList): ListSchema | undefined {
  return listSchemas.get(list);
}

/** The schema of a list or map, if it has one. */
export function schemaOf(value: CelValue): SchemaView | undefined {
  return isList(value) ? listSchemas.get(value) : isMap(value) ? value.schema : undefined;
}

/** What identifies an item of a set or map. */
export function itemKey({ listType, keyFields }: ListSchema, item: CelValue): unknown {
  if (listType === 'map' && isMap(item)) {
    const keys = keyFields.map((field) => identityOf(item.get(field) ?? null));
    return JSON.stringify(keys.map((key) => (typeof key === 'object' ? null : String(key))));
  }
  if (item instanceof Uint8Array) return `bytes ${Buffer.from(item).toString('latin1')}`;
  if (!isList(item) && !isMap(item)) return identityOf(item);
  throw new EvaluationError('listSet operations are only supported on lists of scalar values');
}

/**
 * Concatenates two lists. In a set or map list only new items are appended, and an item of the
 * second replaces the one with the same key.
 */
export function joinLists(first: CelList, second: CelList): CelList {
  const schema = listSchemas.get(first);
  if (schema === undefined) return first.length === 0 ? second : first.concat(second);
  const all = first.concat(second);
  const joined =
    schema.listType === 'atomic'
      ? all
      : [...new Map(all.map((item) => [itemKey(schema, item), item])).values()];
  return withSchema(joined, { ...schema, plain: () => [...joined] });
}

/** A map entry, with its key as a CEL value. */
export type CelEntry = readonly [key: CelValue, value: CelValue];

/** Builds a map. As in Go, `1` and `1u` are two keys, though either finds the other. */
export class MapBuilder {
  readonly #entries = new Map<unknown, CelEntry>();

  /** Sets the value of a key, or with undefined removes it. */
  set(key: CelValue, value: CelValue | undefined): void {
    if (value === undefined) this.#entries.delete(identityOf(key));
    else this.#entries.set(identityOf(key), [key, value]);
  }

  get(key: CelValue): CelValue | undefined {
    if (this.#entries.size === 0) return undefined;
    const exact = this.#entries.get(identityOf(key));
    const integer = exact === undefined ? integerOf(key) : undefined;
    if (integer === undefined) return exact?.[1];
    const signed = isInt64(integer) ? this.#entries.get(integer) : undefined;
    return (signed ?? this.#entries.get(identityOf({ kind: 'uint', value: integer })))?.[1];
  }

  build(): CelMap {
    const keys = Array.from(this.#entries.values(), ([key]) => key);
    return { kind: 'map', keys, get: (key) => this.get(key) };
  }
}

/** A map of these entries; of two values for one key the last one counts. */
export function mapOf(entries: Iterable<CelEntry>): CelMap {
  const builder = new MapBuilder();
  for (const [key, value] of entries) builder.set(key, value);
  return builder.build();
}

/** The integer that a number of any type equals exactly; undefined if there is none. */
export function integerOf(value: CelValue): bigint | undefined {
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : undefined;
  if (isKind(value, 'uint')) return value.value;
  return typeof value === 'bigint' ? value : undefined;
}

type Identity = string | bigint | number | boolean | object | null;

/** What a JavaScript Map can tell keys apart by. A list or a map equals only itself, as in Go. */
function identityOf(key: CelValue): Identity {
  if (typeof key === 'string') return `string ${key}`;
  if (typeof key !== 'object' || key === null || isList(key)) return key;
  if (key instanceof Uint8Array || !isHashable(key)) throw unhashable(key);
  if (key.kind === 'uint') return `uint ${key.value}`;
  if (key.kind === 'type') return `type ${key.name}`;
  if (key.kind === 'timestamp' || key.kind === 'duration') return `${key.kind} ${key.nanos}`;
  return key.kind === 'ip' || key.kind === 'cidr' ? `${key.kind} ${key.text}` : key;
}

/** Whether Go can use a value as the key of a map. */
export function isHashable(value: CelValue): boolean {
  return !['bytes', 'format', 'semver'].includes(kindOf(value));
}

/** The error for a key that is not {@link isHashable}. */
export function unhashable(key: CelValue): EvaluationError {
  return new EvaluationError(`internal error: hash of unhashable type ${kindOf(key)}`);
}
