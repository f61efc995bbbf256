/** Values of custom resources: pruning, defaults, validation, formats, lists (K89). */
import t from 'tap';
import type { FieldError } from '../../../machinery/field-error';
import { parseJsonText } from '../../../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import { conform, duplicateItems, embeddedResourceErrors, validateValue } from './index';

const text: StructuralSchema = { type: 'string' };

/** A schema of a whole object with this `spec`. */
function withSpec(spec: StructuralSchema): StructuralSchema {
  return { type: 'object', properties: { spec } };
}

function textsOf(errors: readonly FieldError[]): readonly string[] {
  return errors.map(({ field, message }) => `${field}: ${message}`);
}

t.test('unknown fields are dropped and reported (K50, K89)', (t) => {
  const open: StructuralSchema = {
    type: 'object',
    properties: { known: { type: 'object', properties: { a: text } } },
    'x-kubernetes-preserve-unknown-fields': true,
  };
  const cases: readonly (readonly [string, StructuralSchema, Json, Json, readonly string[]])[] = [
    [
      'in an object',
      { type: 'object', properties: { a: text } },
      { a: 'x', b: 1 },
      { a: 'x' },
      ['b'],
    ],
    [
      'in the items of a list',
      { type: 'array', items: { type: 'object', properties: { a: text } } },
      [{ a: 'x' }, { b: { c: 1 } }],
      [{ a: 'x' }, {}],
      ['[1].b'],
    ],
    [
      'in the values of a map',
      { type: 'object', additionalProperties: { type: 'object', properties: { a: text } } },
      { k: { a: 'x', b: 1 } },
      { k: { a: 'x' } },
      ['.k.b'],
    ],
    ['unless they are to be kept', open, { b: { c: 1 } }, { b: { c: 1 } }, []],
    ['but known fields are looked into', open, { known: { b: 1 } }, { known: {} }, ['.known.b']],
    [
      'scalars of an open map stay',
      { type: 'object', additionalProperties: true },
      { a: 1 },
      { a: 1 },
      [],
    ],
    ['in an object without properties', { type: 'object' }, { a: 1 }, {}, ['.a']],
  ];
  for (const [name, schema, spec, wanted, unknown] of cases) {
    const { object, unknownFields } = conform(withSpec(schema), { kind: 'Foo', spec });
    t.same(object, { kind: 'Foo', spec: wanted }, name);
    const places = unknown.map((place) => `spec${/^[.[]/.test(place) ? '' : '.'}${place}`);
    t.same(
      unknownFields,
      places.map((place) => `unknown field ${JSON.stringify(place)}`),
      name,
    );
  }
  t.end();
});

t.test('nested defaults are applied, and disallowed nulls are removed (K89)', (t) => {
  const spec: StructuralSchema = {
    type: 'object',
    default: {},
    properties: {
      replicas: { type: 'integer', default: 1 },
      mode: { type: 'string', nullable: true, default: 'fast' },
      plain: text,
      port: {
        type: 'object',
        default: { name: 'http' },
        properties: { name: text, number: { type: 'integer', default: 80 } },
      },
      items: {
        type: 'array',
        items: { type: 'object', properties: { n: { type: 'integer', default: 7 } } },
      },
    },
  };
  const port = { name: 'http', number: 80 };
  const cases: readonly (readonly [string, JsonObject, JsonObject])[] = [
    ['nothing given', {}, { spec: { replicas: 1, mode: 'fast', port } }],
    ['null where it may be', { spec: { mode: null } }, { spec: { mode: null, replicas: 1, port } }],
    [
      'null where it may not be',
      { spec: { replicas: null, plain: null } },
      { spec: { replicas: 1, mode: 'fast', port } },
    ],
    [
      'in items',
      { spec: { replicas: 2, mode: 'slow', port, items: [{}, { n: 1 }] } },
      { spec: { replicas: 2, mode: 'slow', port, items: [{ n: 7 }, { n: 1 }] } },
    ],
  ];
  for (const [name, given, wanted] of cases)
    t.same(conform(withSpec(spec), given).object, wanted, name);
  const complete = { spec: { replicas: 1, mode: 'fast', port } };
  t.equal(conform(withSpec(spec), complete).object, complete, 'a complete object is not copied');
  t.end();
});

t.test('metadata of embedded resources is read by the rules of metadata', (t) => {
  const schema = withSpec({
    type: 'object',
    'x-kubernetes-embedded-resource': true,
    'x-kubernetes-preserve-unknown-fields': true,
  });
  const spec = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', zz: 1 }, more: 1 };
  const { object, unknownFields } = conform(schema, { spec }, (metadata, path) => {
    if (typeof metadata === 'string') return { value: metadata, unknownFields: [] };
    t.same([metadata, path], [spec.metadata, ['spec', 'metadata']]);
    return { value: { name: 'a' }, unknownFields: ['unknown field "spec.metadata.zz"'] };
  });
  t.same(object, { spec: { ...spec, metadata: { name: 'a' } } });
  t.same(unknownFields, ['unknown field "spec.metadata.zz"']);
  const errorsOf = (resource: JsonObject): readonly string[] =>
    textsOf(embeddedResourceErrors(schema, { spec: resource }));
  t.same(errorsOf(spec), []);
  t.same(errorsOf({}), ['spec.apiVersion: Required value', 'spec.kind: Required value']);
  t.match(errorsOf({ ...spec, kind: 'a b', metadata: { labels: { 'a b': 'c' } } }), [
    /^spec.kind: Invalid value: "a b": may have mixed case, but should otherwise match: /,
    /^spec.metadata.labels: Invalid value: "a b": name part must consist of/,
  ]);
  t.end();
});

/** Schemas and values of `spec`, and their expected errors. */
const validations: readonly (readonly [StructuralSchema, Json, ...string[]])[] = [
  [
    { type: 'object', properties: { n: { type: 'integer', minimum: 1 } } },
    { n: 0 },
    'spec.n: Invalid value: 0: spec.n in body should be greater than or equal to 1',
  ],
  [
    { type: 'object', required: ['a', 'b'], properties: { a: text, b: text } },
    { b: '' },
    'spec.a: Required value',
  ],
  [text, 5, 'spec: Invalid value: "integer": spec in body must be of type string: "integer"'],
  [text, null, 'spec: Invalid value: "null": spec in body must be of type string: "null"'],
  [{ type: 'string', nullable: true }, null],
  [
    { type: 'integer' },
    1.5,
    'spec: Invalid value: "number": spec in body must be of type integer: "number"',
  ],
  [{ type: 'number' }, 1],
  [{ type: 'integer', format: 'int64' }, new JsonNumber('9007199254740993')],
  [
    { type: 'integer', format: 'int32' },
    2_147_483_648,
    '<nil>: Invalid value: "": Checked value must be of type integer with format int32 in spec',
  ],
  [
    { 'x-kubernetes-int-or-string': true },
    true,
    'spec: Invalid value: "boolean": spec in body must be of type integer,string: "boolean"',
  ],
  [{ 'x-kubernetes-int-or-string': true, pattern: '^\\d+%$' }, '5%'],
  [
    { type: 'string', enum: ['a', 'b'] },
    'c',
    'spec: Unsupported value: "c": supported values: "a", "b"',
  ],
  [{ type: 'integer', enum: [1, 2] }, 3, 'spec: Unsupported value: 3: supported values: "1", "2"'],
  [{ type: 'string', maxLength: 2 }, 'äöü', 'spec: Too long: may not be more than 2 bytes'],
  [{ type: 'string', maxLength: 1 }, '😀'],
  [
    { type: 'string', minLength: 2 },
    'a',
    'spec: Invalid value: "a": spec in body should be at least 2 chars long',
  ],
  [
    { type: 'string', pattern: '^a+$' },
    'ab',
    'spec: Invalid value: "ab": spec in body should match \'^a+$\'',
  ],
  [
    { type: 'string', format: 'ipv4' },
    '1.2.3',
    'spec: Invalid value: "1.2.3": spec in body must be of type ipv4: "1.2.3"',
  ],
  [{ type: 'string', format: 'something-else' }, 'x'],
  [
    { type: 'array', items: { type: 'integer' }, minItems: 3 },
    [1, 'a'],
    'spec[1]: Invalid value: "string": spec[1] in body must be of type integer: "string"',
    'spec: Invalid value: 2: spec in body should have at least 3 items',
  ],
  [
    { type: 'array', items: text, maxItems: 1 },
    ['a', 'b'],
    'spec: Too many: 2: must have at most 1 item',
  ],
  [
    { type: 'object', additionalProperties: text, maxProperties: 1 },
    { a: 'x', b: 1 },
    'spec: Too many: 2: must have at most 1 item',
    'spec.b: Invalid value: "integer": spec.b in body must be of type string: "integer"',
  ],
  [
    { type: 'number', multipleOf: 0.1, exclusiveMaximum: true, maximum: 0.3 },
    0.3,
    'spec: Invalid value: 0.3: spec in body should be less than 0.3',
  ],
  [
    { type: 'number', multipleOf: 2.5, minimum: 5.5, exclusiveMaximum: true, maximum: 5.5 },
    5,
    'spec: Invalid value: 5: spec in body should be greater than or equal to 5.5',
  ],
  [
    { type: 'number', multipleOf: 0.1, minimum: 0.5 },
    0,
    'spec: Invalid value: 0: spec in body should be greater than or equal to 0.5',
  ],
  [
    { type: 'number', multipleOf: 2.5, maximum: -4.5 },
    -4,
    'spec: Invalid value: -4: spec in body should be a multiple of 2.5',
    'spec: Invalid value: -4: spec in body should be less than or equal to -4.5',
  ],
  [
    { type: 'integer', multipleOf: 3 },
    4,
    'spec: Invalid value: 4: spec in body should be a multiple of 3',
  ],
  [
    { type: 'object', oneOf: [{ required: ['a'] }, { required: ['b'] }] },
    {},
    '<nil>: Invalid value: "": "spec" must validate one and only one schema (oneOf). Found none valid',
    'spec.a: Required value',
  ],
  [
    { type: 'object', oneOf: [{ required: ['a'] }, { required: ['b'] }] },
    { a: 1, b: 1 },
    '<nil>: Invalid value: "": "spec" must validate one and only one schema (oneOf). ' +
      'Found 2 valid alternatives',
  ],
  [
    { type: 'string', anyOf: [{ pattern: '^a' }, { pattern: '^b' }] },
    'c',
    '<nil>: Invalid value: "": "spec" must validate at least one schema (anyOf)',
    'spec: Invalid value: "c": spec in body should match \'^a\'',
  ],
  [{ type: 'string', anyOf: [{ pattern: '^a' }, { pattern: '^b' }] }, 'b'],
  [
    { type: 'string', allOf: [{ minLength: 1 }, { maxLength: 1 }] },
    'ab',
    'spec: Too long: may not be more than 1 bytes',
    '<nil>: Invalid value: "": "spec" must validate all the schemas (allOf)',
  ],
  [
    { type: 'string', not: { enum: ['a'] } },
    'a',
    '<nil>: Invalid value: "": "spec" must not validate the schema (not)',
  ],
];

t.test('errors have the messages of OpenAPI validation (K89)', (t) => {
  for (const [schema, spec, ...wanted] of validations) {
    const errors = validateValue(withSpec(schema), { spec });
    t.same(textsOf(errors), wanted, JSON.stringify([schema, spec]));
  }
  t.end();
});

t.test('a type mismatch has a reason of its own', (t) => {
  const [error] = validateValue(withSpec(text), { spec: 1 });
  t.equal(error?.reason, 'FieldValueTypeInvalid');
  t.end();
});

t.test('existing errors in unchanged values do not block an update', (t) => {
  const schema = withSpec({
    type: 'object',
    properties: {
      a: { type: 'string', maxLength: 1 },
      list: { type: 'array', items: { type: 'string', maxLength: 1 } },
      map: {
        type: 'array',
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': ['k'],
        items: { type: 'object', properties: { k: text, v: { type: 'string', maxLength: 1 } } },
      },
      any: { type: 'object', anyOf: [{ properties: { k: { enum: ['x'] } } }] },
      not: { type: 'object', not: { properties: { k: { enum: ['x'] } } } },
    },
  });
  const errors = (spec: Json, old: Json): readonly string[] =>
    validateValue(schema, { spec }, { old: { spec: old } }).map(({ field }) => field);
  t.same(errors({ a: 'xx', b: 1 }, { a: 'xx' }), [], 'the field is the same');
  t.same(errors({ a: 'xy' }, { a: 'xx' }), ['spec.a'], 'another wrong value is not forgiven');
  t.same(errors({ list: ['xx', 'y'] }, { list: ['xx'] }), ['spec.list[0]'], 'a list is one value');
  const old = { k: 'y' };
  const now = { k: 'y', v: 1 };
  t.same(errors({ not: now }, { not: old }), [], 'a field that was right is no fault of `not`');
  t.match(errors({ any: now }, { any: old }), ['<nil>', /k/], 'alternatives forgive nothing');
  const first = { k: '1', v: 'xx' };
  const second = { k: '2', v: 'yy' };
  t.same(
    errors({ map: [second, first] }, { map: [first] }),
    ['spec.map[0].v'],
    'items by their key',
  );
  // A quadratic search for each item would take a minute.
  const long = Array.from({ length: 50_000 }, (_, i) => ({ k: String(i), v: 'xx' }));
  t.same(errors({ map: long }, { map: long.toReversed() }), [], 'also in a long list');
  t.end();
});

t.test('sets and maps have no item twice', (t) => {
  const set: StructuralSchema = { type: 'array', items: text, 'x-kubernetes-list-type': 'set' };
  t.same(textsOf(duplicateItems(withSpec(set), { spec: ['a', 'b', 'a', 'a'] })), [
    'spec[2]: Duplicate value: "a"',
  ]);
  const map: StructuralSchema = {
    type: 'array',
    items: { type: 'object' },
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['port', 'protocol'],
  };
  const items = [{ port: 1, protocol: 'TCP', a: 1 }, { port: 1 }, { protocol: 'TCP', port: 1 }];
  t.same(textsOf(duplicateItems(withSpec(map), { spec: items })), [
    'spec[2]: Duplicate value: {"port":1,"protocol":"TCP"}',
  ]);
  t.same(textsOf(duplicateItems(withSpec(map), { spec: ['a'] })), [
    'spec[0]: Invalid value: "a": must be an object for an array of list-type map',
  ]);
  t.end();
});

t.test('a pattern that makes backtracking engines hang is matched quickly', (t) => {
  const schema = withSpec({ type: 'string', pattern: '^(a+)+$' });
  const { errors } = { errors: validateValue(schema, { spec: `${'a'.repeat(50_000)}!` }) };
  t.equal(errors.length, 1);
  t.end();
});

t.test('a string that would take minutes to match is always rejected', (t) => {
  const pattern = '(a|b)*a(a|b){200}c';
  const hash = (i: number): number => Math.imul(i ^ (i >>> 15), 0x85ebca6b) >>> 13;
  const spec = Array.from({ length: 100_000 }, (_, i) => 'ab'[hash(i) & 1]).join('');
  for (const rule of [{ pattern }, { not: { pattern } }, { anyOf: [{ pattern }, {}] }]) {
    const [error] = validateValue(withSpec({ type: 'string', ...rule }), { spec });
    const message = `Forbidden: keelson cannot tell in a reasonable time whether it matches '${pattern}'`;
    t.same(error, { reason: 'FieldValueForbidden', field: 'spec', message });
  }
  t.end();
});

t.test("names of JavaScript's built-in properties are ordinary field names", (t) => {
  const parsed = parseJsonText('{"spec":{"__proto__":{"a":1},"constructor":"x"}}');
  const object = parsed.kind === 'parsed' ? (parsed.value as JsonObject) : {};
  const schema = withSpec({ type: 'object', properties: { a: text } });
  t.same(Object.keys(conform(schema, object).object['spec'] as JsonObject), []);
  t.same(validateValue(schema, object), []);
  t.end();
});
