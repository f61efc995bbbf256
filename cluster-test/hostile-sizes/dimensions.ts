/** The ways in which a valid object can grow, derived from its schema. */
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { types } from '../../apiserver/registry/resources/validation/test-support/judge';
import type { StructuralSchema } from '../../apiserver/schema';

export type Path = readonly (string | number)[];

/** One place in an object, and a value of any size for it. */
export interface Dimension {
  readonly name: string;
  readonly path: Path;
  /** Whether the sample has this place, so that its surroundings are valid. */
  readonly isInSample: boolean;
  /** The field that identifies the items of a list in a strategic merge patch. */
  readonly mergeKey: string | undefined;
  grow(count: number): Json;
}

/** Separates a field's name from a number that the encoder removes, so that the field repeats. */
export const REPEAT_MARK = '~repeat~';

type Growths = Readonly<Record<string, (count: number) => Json>>;

/** Beyond the parsers' limit, and within what `JSON.stringify` can write. */
const DEPTH_MAX = 1100;

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** The dimensions of each field of a schema, whether or not `value` has the field. */
export function dimensionsOf(
  reference: StructuralSchema,
  value: Json | undefined,
  path: Path = [],
  outer: readonly string[] = [],
): readonly Dimension[] {
  const { $ref = '' } = reference;
  if (value === undefined && outer.includes($ref)) return [];
  const schema = resolved(reference);
  const own = Object.entries(growthsOf(schema, value, $ref)).map(([label, grow]) => ({
    name: `${label} in .${path.join('.')}`,
    path,
    isInSample: value !== undefined,
    mergeKey: schema['x-kubernetes-patch-merge-key'],
    grow,
  }));
  const inner = childrenOf(schema, value).flatMap(([step, each, child]) =>
    dimensionsOf(each, child, [...path, step], $ref === '' ? outer : [...outer, $ref]),
  );
  return [...own, ...inner];
}

function resolved(schema: StructuralSchema): StructuralSchema {
  return schema.$ref === undefined ? schema : { ...types.definition(schema.$ref), ...schema };
}

type Child = readonly [step: string | number, schema: StructuralSchema, value: Json | undefined];

function childrenOf(schema: StructuralSchema, value: Json | undefined): readonly Child[] {
  const { items, properties = {}, additionalProperties: values } = schema;
  if (items !== undefined) {
    return (isJsonArray(value) ? value : [undefined]).map((item, index) => [index, items, item]);
  }
  const object = isJsonObject(value) ? value : { key: undefined };
  return typeof values === 'object'
    ? Object.entries(object).map(([name, field]) => [name, values, field])
    : Object.entries(properties).map(([name, each]) => [name, each, object[name]]);
}

function growthsOf(schema: StructuralSchema, value: Json | undefined, type: string): Growths {
  const { items, properties, additionalProperties: values } = schema;
  if (type.endsWith('.JSONSchemaProps')) return { ...schemaGrowths, ...fieldGrowths(value) };
  if (items !== undefined) return listGrowths(schema, resolved(items), value);
  if (typeof values === 'object') return mapGrowths(resolved(values), value);
  if (properties !== undefined) {
    const together = (count: number): Json => withAllGrown(schema, value ?? {}, count);
    return { ...fieldGrowths(value), ...(value !== undefined && { 'all collections': together }) };
  }
  if (schema.type === 'string' || typeof value === 'string') return textGrowths(value);
  return schema.type === 'object' || schema.type === undefined ? openGrowths : {};
}

function listGrowths(list: StructuralSchema, items: StructuralSchema, value?: Json): Growths {
  const item = (isJsonArray(value) ? value[0] : undefined) ?? exampleOf(items);
  const keys = list['x-kubernetes-list-map-keys'] ?? [];
  const empty = isJsonObject(item) ? {} : typeof item === 'string' ? '' : 0;
  return {
    'distinct items': (count) => times(count, (index) => varied(item, index, keys)),
    'repeated items': (count) => times(count, () => item),
    'one key with distinct contents': (count) =>
      times(count, (index) => withVariedContents(item, index)),
    'empty items': (count) => times(count, () => empty),
    'null items': (count) => times(count, () => null),
    'mistyped items': (count) => times(count, () => (empty === 0 ? '' : 0)),
  };
}

function mapGrowths(values: StructuralSchema, value: Json | undefined): Growths {
  const [first] = Object.entries(isJsonObject(value) ? value : {});
  const [key = 'example.com/k', field = exampleOf(values)] = first ?? [];
  return {
    'distinct keys': (count) => mapOf(count, (index) => `${key}${index}`, field),
    'short keys': (count) => mapOf(count, (index) => `k${index.toString(36)}`, field),
    'invalid keys': (count) => mapOf(count, (index) => `!${index.toString(36)}`, field),
    'repeated keys': (count) => mapOf(count, (index) => `${key}${REPEAT_MARK}${index}`, field),
    'a long key': (count) => ({ ['k'.repeat(count)]: field }),
    'a long key with many fields': (count) => ({ ['k'.repeat(10 * count)]: unknownFields(count) }),
  };
}

function fieldGrowths(value: Json | undefined): Growths {
  if (!isJsonObject(value)) return {};
  const [name = 'name', field = ''] = Object.entries(value).at(-1) ?? [];
  return {
    'unknown fields': (count) => ({ ...value, ...unknownFields(count) }),
    'repeated fields': (count) => ({
      ...value,
      ...mapOf(count, (index) => `${name}${REPEAT_MARK}${index}`, field),
    }),
  };
}

/** Finds work that is the product of two sizes, such as of containers and volumes. */
function withAllGrown(reference: StructuralSchema, value: Json, count: number): Json {
  const schema = resolved(reference);
  const { properties } = schema;
  if (properties !== undefined && isJsonObject(value)) {
    return mapFields(value, (field, name) => withAllGrown(properties[name] ?? {}, field, count));
  }
  const growths = growthsOf(schema, value, '');
  return (growths['distinct items'] ?? growths['distinct keys'])?.(count) ?? value;
}

function textGrowths(value: Json | undefined): Growths {
  const text = typeof value === 'string' && value !== '' ? value : 'a';
  return {
    'a repeated text': (count) => text.repeat(count),
    'a long first character': (count) => text.charAt(0).repeat(count) + text,
    'a text of many parts': (count) => times(count, () => text).join(',./'.charAt(count % 3)),
  };
}

/** For a place that takes any JSON. */
const openGrowths: Growths = {
  'many fields': unknownFields,
  'many objects': (count) => ({ list: times(count, () => ({})) }),
  nesting: (count) => nested(count, {}, (inner) => ({ a: inner })),
  'nesting around many items': (count) =>
    nested(
      900,
      times(count, () => 0),
      (inner) => ({ a: inner }),
    ),
  'nesting around many fields': (count) =>
    nested(400, unknownFields(count), (inner) => ({ a: inner })),
};

/** For a CRD's schema, which is the only recursive type. */
const schemaGrowths: Growths = {
  'nested properties': (count) =>
    nested(count % 490, { type: 'string' }, (a) => ({ type: 'object', properties: { a } })),
  'nested items around many properties': (count) =>
    nested(400, objectSchema(count, { type: 'string' }), (items) => ({ type: 'array', items })),
  'properties without a type': (count) => objectSchema(count, {}),
  'properties with a default': (count) => objectSchema(count, { type: 'string', default: 'a' }),
  'required properties': (count) => ({
    ...objectSchema(count, { type: 'string' }),
    required: Object.keys(unknownFields(count)),
  }),
  'defaults within defaults': (count) =>
    nested(8, { type: 'string', default: 'a' }, (a) => ({
      type: 'array',
      default: times(count, () => ({})),
      items: { type: 'object', properties: { a } },
    })),
};

function objectSchema(count: number, property: JsonObject): JsonObject {
  return { type: 'object', properties: mapOf(count, (index) => `u${index}`, property) };
}

function nested(depth: number, leaf: Json, wrap: (inner: Json) => Json): Json {
  return times(Math.min(depth, DEPTH_MAX), () => wrap).reduce((inner, each) => each(inner), leaf);
}

function unknownFields(count: number): JsonObject {
  return mapOf(count, (index) => `u${index}`, 0);
}

function mapOf(count: number, keyOf: (index: number) => string, value: Json): JsonObject {
  return Object.fromEntries(times(count, (index) => [keyOf(index), value]));
}

/** A small value of a schema's type. */
function exampleOf(reference: StructuralSchema): Json {
  const { type, items, properties = {}, required = [], enum: allowed } = resolved(reference);
  if (allowed?.[0] !== undefined) return allowed[0];
  if (items !== undefined) return [exampleOf(items)];
  if (type === 'boolean') return true;
  if (type === 'integer' || type === 'number') return 1;
  if (type !== 'object') return '1';
  const fields = Object.entries(properties).filter(
    ([name]) => name === 'name' || required.includes(name),
  );
  return Object.fromEntries(fields.map(([name, each]) => [name, exampleOf(each)]));
}

const IDENTIFYING = /^(name|key|ip|uid|path|type|port|nodePort)$/;

/** A value that differs for each index. An object differs in the fields that identify it. */
function varied(value: Json, index: number, keys: readonly string[] = []): Json {
  if (typeof value === 'number') return 1 + (index % 65_535);
  if (isJsonArray(value)) return value.slice(0, 1).map((item) => varied(item, index));
  if (isJsonObject(value)) {
    const isVaried = (name: string): boolean =>
      name !== 'protocol' && (keys.includes(name) || IDENTIFYING.test(name));
    return mapFields(value, (field, name) => (isVaried(name) ? varied(field, index) : field));
  }
  if (typeof value !== 'string') return value;
  const address = `10.${(index >> 16) & 255}.${(index >> 8) & 255}.${index & 255}`;
  return /^\d+\.\d+\.\d+\.\d+/.test(value) ? value.replace(/^[\d.]+/, address) : `${value}${index}`;
}

/** A copy of the item, with other items in its lists and other keys in its maps. */
function withVariedContents(item: Json, index: number): Json {
  if (!isJsonObject(item)) return item;
  const lists = mapFields(item, (field) => (isJsonArray(field) ? varied(field, index) : field));
  return { ...lists, [`u${index}`]: 0 };
}

function mapFields(object: JsonObject, map: (field: Json, name: string) => Json): JsonObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, field]) => [name, map(field ?? null, name)]),
  );
}

/** The entries of `metadata.managedFields`, which the schema describes only as JSON. */
export function managerDimensions(apiVersion: string): readonly Dimension[] {
  const entry = (index: number, operation: string, fields: JsonObject): JsonObject => ({
    manager: `m${index}`,
    operation,
    apiVersion,
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:metadata': { 'f:labels': fields } },
  });
  const growths = ['Update', 'Apply'].flatMap((operation): [string, Dimension['grow']][] => [
    [
      `${operation} managers`,
      (count) => times(count, (index) => entry(index, operation, { [`f:k${index}`]: {} })),
    ],
    [
      `fields of one ${operation} manager`,
      (count) => [
        entry(
          0,
          operation,
          mapOf(count, (index) => `f:k${index}`, {}),
        ),
      ],
    ],
    [
      `versions of ${operation} managers`,
      (count) => times(count, (i) => ({ ...entry(i, operation, {}), apiVersion: `v${i}` })),
    ],
  ]);
  const path = ['metadata', 'managedFields'];
  return growths.map(([name, grow]) => ({
    name,
    path,
    isInSample: true,
    mergeKey: undefined,
    grow,
  }));
}
