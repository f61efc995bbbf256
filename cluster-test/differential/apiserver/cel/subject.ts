/** The custom resource that generated expressions read: a field of each kind that a schema has. */
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';

interface Field {
  /** The field's type in a CRD's rules, if the generator may use it wherever that type fits. */
  readonly type?: string;
  readonly schema: JsonObject;
  /** The field's values when the object is created, and after the update. */
  readonly values: readonly [Json | undefined, Json | undefined];
}

const integer = { type: 'integer' };
const text = (format?: string): JsonObject => ({ type: 'string', maxLength: 40, format });
const list = (items: JsonObject, more: JsonObject = {}): JsonObject => ({
  type: 'array',
  maxItems: 5,
  items,
  ...more,
});
const map = (values: JsonObject): JsonObject => ({
  type: 'object',
  maxProperties: 5,
  additionalProperties: values,
});
const record = { type: 'object', required: ['name'], properties: { name: text(), n: integer } };
const a = { name: 'a', n: 1 };
const b = { name: 'b', n: 2 };

const field = (type: string, schema: JsonObject, ...values: [Json, Json]): Field => ({
  type,
  schema,
  values,
});

/** The fields of `spec`. */
export const FIELDS: Readonly<Record<string, Field>> = {
  int: field('int', integer, 2, -3),
  ratio: field('double', { type: 'number' }, 2, 0.25),
  flag: field('bool', { type: 'boolean' }, true, false),
  text: field('string', text(), 'abc', 'é😀, b'),
  data: field('bytes', text('byte'), 'YWI=', 'gA=='),
  wait: field('duration', text('duration'), '90m', '1.000000001s'),
  at: field(
    'timestamp',
    text('date-time'),
    '2031-02-03T04:05:06-05:00',
    '2026-01-31T12:00:00.123456789Z',
  ),
  day: field('timestamp', text('date'), '2024-02-29', '1969-12-31'),
  ints: field('list<int>', list(integer), [1, 2, 2], []),
  ratios: field('list<double>', list({ type: 'number' }), [], [0.5, 3]),
  texts: field('list<string>', list(text()), ['b', 'a'], ['a', '', 'k']),
  waits: field('list<duration>', list(text('duration')), [], ['1s', '1h']),
  set: field(
    'list<string>',
    list(text(), { 'x-kubernetes-list-type': 'set' }),
    ['a', 'b'],
    ['b', 'a'],
  ),
  counts: field('map<int>', map(integer), { k: 1 }, {}),
  labels: field('map<string>', map(text()), { a: 'b' }, { k: '' }),
  port: { schema: { 'x-kubernetes-int-or-string': true, maxLength: 9 }, values: [80, 'http'] },
  object: { schema: record, values: [a, { name: 'a' }] },
  keyed: {
    schema: list(record, {
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name'],
    }),
    values: [
      [a, b],
      [b, a],
    ],
  },
  nulls: { schema: list({ ...record, nullable: true }), values: [[null, a], [b]] },
  free: {
    schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    values: [{ k: [1] }, { k: [2] }],
  },
  nothing: { schema: { ...integer, nullable: true }, values: [null, 1] },
  absent: { schema: integer, values: [undefined, undefined] },
  namespace: { schema: text(), values: ['a', 'b'] },
  'a-b': { schema: text(), values: ['a', 'b'] },
};

/** An object with its schema, when it is created and after its update. */
export interface Subject {
  readonly schema: JsonObject;
  readonly created: Json;
  readonly updated: Json;
}

function column(pick: (each: Field) => Json | undefined): JsonObject {
  return Object.fromEntries(Object.entries(FIELDS).map(([name, each]) => [name, pick(each)]));
}

/** The `spec` of {@link FIELDS}. Mutations write to its `out`. */
export const SUBJECT: Subject = {
  schema: {
    type: 'object',
    properties: {
      ...column(({ schema }) => schema),
      out: { 'x-kubernetes-preserve-unknown-fields': true, nullable: true },
    },
  },
  created: column(({ values }) => values[0]),
  updated: column(({ values }) => values[1]),
};
