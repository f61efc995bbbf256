import t from 'tap';
import { featureGatesOf } from '../../../features';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema, ValidationRule } from '../../../schema';
import * as schemaRules from './index';

const gates = featureGatesOf();
const written = new schemaRules.RuleCompiler(gates, () => 'new');
const expressionErrors = (schema: StructuralSchema, at: string, isOld?: boolean) =>
  schemaRules.expressionErrors(schema, at, written, isOld);
const validateRules = (schema: StructuralSchema, value: Json, old?: Json) =>
  schemaRules.validateRules(new schemaRules.RuleCompiler(gates), schema, { value, old });

/** A schema whose spec has these rules. */
function withRules(
  rules: readonly ValidationRule[],
  spec: StructuralSchema = {},
): StructuralSchema {
  const schema: StructuralSchema = {
    type: 'object',
    properties: {
      min: { type: 'integer' },
      max: { type: 'integer' },
      'a-b': { type: 'string' },
      namespace: { type: 'string' },
      ttl: { type: 'string', format: 'duration' },
      port: { 'x-kubernetes-int-or-string': true },
      when: { type: 'string', format: 'date-time' },
      tags: { type: 'array', 'x-kubernetes-list-type': 'set', items: { type: 'string' } },
    },
    ...spec,
    'x-kubernetes-validations': rules,
  };
  return { type: 'object', properties: { spec: schema } };
}

function faults(rule: ValidationRule, spec: JsonObject, old?: JsonObject): readonly string[] {
  const schema = withRules([rule]);
  t.same(expressionErrors(schema, 'schema'), [], rule.rule ?? '');
  const before: Json | undefined = old === undefined ? undefined : { spec: old };
  const errors = validateRules(schema, { spec }, before);
  return errors.map(({ field, message }) => `${field}: ${message}`);
}

t.test('rules are enforced with the messages of Kubernetes (K89)', (t) => {
  const rule = 'self.min <= self.max';
  t.same(faults({ rule }, { min: 1, max: 2 }), []);
  t.same(faults({ rule }, { min: 3, max: 2 }), [`spec: Invalid value: failed rule: ${rule}`]);
  t.same(faults({ rule, message: 'min is too large' }, { min: 3, max: 2 }), [
    'spec: Invalid value: min is too large',
  ]);
  const messageExpression = "'min is over %d'.format([self.max])";
  t.same(faults({ rule, messageExpression }, { min: 3, max: 2 }), [
    'spec: Invalid value: min is over 2',
  ]);
  const reason = 'FieldValueForbidden';
  t.same(faults({ rule, message: 'no', reason, fieldPath: '.min' }, { min: 3, max: 2 }), [
    'spec.min: Forbidden: no',
  ]);
  t.same(faults({ rule }, { min: 3 }), [
    `spec: Invalid value: "object": no such key: max evaluating rule: ${rule}`,
  ]);
  t.end();
});

t.test('values have the types and names that the schema gives them', (t) => {
  const port = "type(self.port) == int ? self.port > 0 : self.port == 'http'";
  t.same(faults({ rule: port }, { port: 80 }), []);
  t.same(faults({ rule: port }, { port: 'http' }), []);
  t.equal(faults({ rule: port }, { port: 'x' }).length, 1);
  t.same(faults({ rule: "self.a__dash__b == 'x'" }, { 'a-b': 'x' }), []);
  t.same(faults({ rule: '!has(self.min)' }, { min: null }), [], 'null is absent');
  t.same(
    faults({ rule: "self.namespace == 'a' && self.__namespace__ == 'a'" }, { namespace: 'a' }),
    [],
  );
  t.same(faults({ rule: "self.ttl == duration('25h')" }, { ttl: '1d 1 hour' }), []);
  const when = 'self.when.getFullYear() == 2026';
  t.same(faults({ rule: when }, { when: '2026-01-31T12:00:00Z' }), []);
  t.end();
});

t.test('rules can compare with the old value, and unchanged values are ratcheted', (t) => {
  const fixed = { rule: 'self.tags == oldSelf.tags', message: 'tags are fixed' };
  t.same(faults(fixed, { tags: ['a', 'b'] }), [], 'nothing to compare with');
  t.same(faults(fixed, { tags: ['a', 'b'] }, { tags: ['b', 'a'] }), [], 'a set has no order');
  t.same(faults(fixed, { tags: ['a'] }, { tags: ['b'] }), ['spec: Invalid value: tags are fixed']);
  const sum = { rule: "self.tags + ['b', 'c', 'c'] == ['a', 'b', 'c']" };
  t.same(faults(sum, { tags: ['a', 'b'] }), [], 'to a set only what is new is added');
  const ports = {
    type: 'array',
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['name'],
    items: { type: 'object', properties: { name: { type: 'string' }, n: { type: 'integer' } } },
  } as const;
  const merged = [{ rule: '(self.old + self.ports).map(p, p.n) == [1, 5, 3]' }];
  const schema = withRules(merged, { properties: { old: ports, ports } });
  const a = { name: 'a', n: 1 };
  const b = { name: 'b', n: 2 };
  const spec = {
    old: [a, b],
    ports: [
      { name: 'b', n: 5 },
      { name: 'c', n: 3 },
    ],
  };
  t.same(validateRules(schema, { spec }), [], 'items with the same keys are replaced');
  const optional = { rule: 'oldSelf.hasValue() || self.min == 0', optionalOldSelf: true };
  t.equal(faults(optional, { min: 1 }).length, 1);
  t.same(faults(optional, { min: 1 }, { min: 0 }), []);
  const rule = { rule: 'self.min < 5' };
  t.same(faults(rule, { min: 7 }, { min: 7 }), []);
  t.equal(faults(rule, { min: 8 }, { min: 7 }).length, 1);
  t.end();
});

t.test('a CRD with an invalid rule is rejected', (t) => {
  const cases: readonly [ValidationRule, string][] = [
    [{ rule: 'self.nothing == 1' }, "rule: .*compilation failed: ERROR: <input>:1:.*'nothing'"],
    [{ rule: 'self.min' }, 'rule: .*cel expression must evaluate to a bool'],
    [{ rule: 'self.port' }, 'rule: .*cel expression must evaluate to a bool'],
    [{ rule: 'self.min > 0 &&' }, 'rule: .*compilation failed: .*Syntax error'],
    [
      { rule: 'true', messageExpression: 'self.min' },
      'messageExpression: .*messageExpression must evaluate to a string',
    ],
    [{ rule: 'true', optionalOldSelf: true }, 'optionalOldSelf: .*may not be set if oldSelf'],
  ];
  for (const [rule, text] of cases) {
    const errors = expressionErrors(withRules([rule]), 'schema');
    const shown = errors.map(({ field, message }) => `${field}: ${message}`);
    t.equal(shown.length, 1, rule.rule ?? '');
    t.match(
      shown[0],
      new RegExp(`^schema.properties\\[spec\\].x-kubernetes-validations\\[0\\].${text}`),
    );
  }
  const items = {
    type: 'object',
    'x-kubernetes-validations': [{ rule: 'self == oldSelf' }],
  } as const;
  const list = { type: 'object', properties: { list: { type: 'array', items } } } as const;
  t.match(expressionErrors(list, 's')[0]?.message, /uncorrelatable portion of the schema within s/);
  const atomic = withRules([], { 'x-kubernetes-map-type': 'atomic', properties: { a: items } });
  t.same(expressionErrors(atomic, 's'), [], 'the fields of an atomic map can be correlated');
  t.end();
});

t.test('the estimated cost of a rule equals that in Kubernetes', (t) => {
  const text = { type: 'string' } as const;
  const list = (items: StructuralSchema, maxItems?: number): StructuralSchema => ({
    type: 'array',
    items,
    ...(maxItems === undefined ? {} : { maxItems }),
  });
  const map = (values: StructuralSchema): StructuralSchema => ({
    type: 'object',
    additionalProperties: values,
  });
  const named = { type: 'object', properties: { a: text, b: text }, required: ['a'] } as const;
  const number = { type: 'number' } as const;
  const cases: readonly (readonly [StructuralSchema, string, number])[] = [
    [list(number), 'self.all(x, true)', 4_718_591],
    [list(number, 10), 'self.all(x, true)', 32],
    [list(number, 10), 'self.all(x, self.all(y, true))', 352],
    [list({ type: 'string', format: 'date-time' }), 'self.all(x, true)', 428_963],
    [
      list({ type: 'object', properties: { required: text }, required: ['required'] }),
      'self.all(x, true)',
      555_128,
    ],
    [map(text), 'self.all(x, x.contains(self[x]))', 2_752_507],
    [map({ type: 'string', format: 'duration' }), "self['c'] == self['d']", 8],
    [text, "self.contains('test')", 314_574],
    [{ ...text, maxLength: 10 }, "self.contains('test')", 5],
    [{ ...text, enum: ['A', 'LongValue'] }, "self.contains('A')", 2],
    [text, "size(self + 'hello') > size('hello')", 314_578],
    [{ ...text, maxLength: 50 }, "self.matches('x')", 22],
    [text, "self.find('[0-9]+') == ''", 629_147],
    [list({ ...text, maxLength: 10 }, 10), "self.join(' ') == 'aa bb'", 43],
    [list({ ...text, maxLength: 10 }, 10), 'self.isSorted() == true', 52],
    [{ 'x-kubernetes-int-or-string': true }, 'isQuantity(self)', 314_574],
    [named, 'self.a.split(self.b) == []', 629_160],
  ];
  for (const [schema, rule, cost] of cases) {
    const [compiled] = written.rulesOf(
      { ...schema, 'x-kubernetes-validations': [{ rule }] },
      false,
    );
    t.equal(compiled?.cost, cost, `${rule} of ${JSON.stringify(schema)}`);
  }
  t.end();
});

t.test('rules that can cost too much are rejected when they are written (K89)', (t) => {
  const each = { rule: 'self.all(x, self.all(y, x == y))' };
  const tags = (maxItems?: number): StructuralSchema => ({
    type: 'array',
    items: { type: 'string', maxLength: 100 },
    ...(maxItems === undefined ? {} : { maxItems }),
    'x-kubernetes-validations': [each],
  });
  const errorsOf = (schema: StructuralSchema, isOld?: boolean): readonly string[] =>
    expressionErrors(
      { type: 'object', properties: schema.properties ?? { tags: schema } },
      's',
      isOld,
    ).map(({ field, message }) => `${field}: ${message}`);
  const advice =
    '(try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, ' +
    'maps, and strings are declared)';
  const at = 's.properties[tags].x-kubernetes-validations[0].rule';
  t.same(errorsOf(tags(10)), []);
  t.same(errorsOf(tags(600)), [
    `${at}: Forbidden: estimated rule cost exceeds budget by factor of 1.6x ${advice}`,
  ]);
  const whole = 'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema';
  t.same(errorsOf(tags()), [
    `${at}: Forbidden: estimated rule cost exceeds budget by factor of more than 100x ${advice}`,
    `${at}: Forbidden: contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema`,
    `s: Forbidden: ${whole} exceeds budget by factor of more than 100x ${advice}`,
  ]);
  t.same(errorsOf(tags(600), true), [], 'what is there may stay');
  const many = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`t${i}`, tags(450)]));
  const errors = errorsOf({ properties: many });
  t.equal(errors.length, 5, 'the four most expensive, and the schema');
  t.match(errors.at(-1), /^s: Forbidden: x-kubernetes-validations estimated rule cost total/);
  const messageExpression = "self.map(x, self.join(',')).join(',')";
  const dear = { ...tags(500), 'x-kubernetes-validations': [{ rule: 'true', messageExpression }] };
  t.match(
    errorsOf(dear)[0],
    /messageExpression: Forbidden: estimated messageExpression cost exceeds/,
  );
  t.end();
});

t.test('a rule can access a long list or map once for each of its items', (t) => {
  const schema: StructuralSchema = {
    type: 'object',
    properties: {
      list: { type: 'array', items: { type: 'integer' } },
      map: { type: 'object', additionalProperties: { type: 'integer' } },
    },
    'x-kubernetes-validations': [
      { rule: 'self.list.all(i, x, self.list[i] == x && self.list.size() == 40000)' },
      { rule: 'self.map.all(k, self.map.size() == 40000)' },
    ],
  };
  const list = Array.from({ length: 40_000 }, (_, i) => i);
  const map = Object.fromEntries(list.map((i) => [`k${i}`, i]));
  t.same(validateRules(schema, { list, map }), []);
  t.end();
});

const SHORT: StructuralSchema = { type: 'string', maxLength: 9 };
const NAMES = { name: SHORT, generateName: SHORT };
const LABELS: StructuralSchema = { type: 'object', maxProperties: 5, additionalProperties: SHORT };
const embedded = (properties: StructuralSchema['properties'] & object): StructuralSchema => ({
  type: 'object',
  'x-kubernetes-embedded-resource': true,
  properties,
});
const SHAPES: StructuralSchema = {
  properties: {
    text: SHORT,
    namespace: SHORT,
    labels: LABELS,
    ratio: { type: 'number' },
    port: { 'x-kubernetes-int-or-string': true },
    at: { type: 'string', format: 'date-time' },
    waits: { type: 'array', maxItems: 5, items: { type: 'string', format: 'duration' } },
    items: {
      type: 'array',
      maxItems: 5,
      items: { type: 'object', nullable: true, properties: NAMES },
    },
    one: { type: 'object', properties: NAMES },
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    full: embedded({
      apiVersion: SHORT,
      kind: SHORT,
      metadata: { type: 'object', properties: { ...NAMES, labels: LABELS } },
    }),
    partial: embedded({ metadata: { type: 'object', properties: { labels: LABELS } } }),
  },
};

t.test('rules see the values of a schema as Kubernetes shows them', (t) => {
  const cases: readonly (readonly [string, JsonObject])[] = [
    ["self.waits.sum() < duration('1h')", { waits: [] }],
    ['optional.ofNonZeroValue(self.waits).hasValue()', { waits: [] }],
    ["string(self.at).endsWith('.123456789-05:00')", { at: '2031-02-03T04:05:06.123456789-05:00' }],
    ["self.items.all(i, !has(i.name) || i.name != 'bad')", { items: [null] }],
    ["self.full.metadata.labels.a == 'b'", { full: { metadata: { labels: { a: 'b' } } } }],
    ["!('a__dash__b' in self.labels)", { labels: { 'a-b': 'c' } }],
    ['!has(dyn(self.free).a)', { free: { a: 1 } }],
    ["dyn(self.text.split('')).join() == 'x'", { text: 'x' }],
    ["strings.quote(self.text).contains('x')", { text: 'x' }],
    ['type(self.ratio) == double && type(optional.of(self).ratio.value()) == int', { ratio: 2 }],
  ];
  for (const [rule, spec] of cases) {
    const schema = withRules([{ rule }], SHAPES);
    t.same([...expressionErrors(schema, 's'), ...validateRules(schema, { spec })], [], rule);
  }
  const fixed = withRules([{ rule: 'self.free == oldSelf.free' }], SHAPES);
  const errors = validateRules(fixed, { spec: { free: { a: 1 } } }, { spec: { free: { a: 2 } } });
  t.equal(errors.length, 1, 'preserved fields are compared');
  const rule = { rule: 'type(oldSelf.value().at) == string', optionalOldSelf: true };
  const spec = { at: '2026-01-31T12:00:00Z' };
  const plain = validateRules(withRules([rule], SHAPES), { spec }, { spec: { ...spec, ratio: 1 } });
  t.same(plain, [], 'an optional oldSelf has no schema');
  t.end();
});

t.test('a CRD is rejected for the rules that Kubernetes rejects', (t) => {
  const cases = [
    ["[self.port, 'x'].size() == 2", "expected type 'dyn' but found 'string'"],
    ['self.one == self.items[0]', "applied to '(selfType.one, selfType.items.@idx)'"],
    ['has(self.partial.metadata.labels)', "undefined field 'labels'"],
    ['self.?port.orValue(true)', 'cel expression must evaluate to a bool'],
    ["self.ratio > double('x')", 'program instantiation failed: type conversion error'],
    ["self.namespace.contains('a')", 'estimated rule cost exceeds budget'],
  ] as const;
  for (const [rule, message] of cases) {
    t.match(expressionErrors(withRules([{ rule }], SHAPES), 's')[0]?.message, message, rule);
  }
  const [stored] = cases[0];
  t.same(validateRules(withRules([{ rule: stored }], SHAPES), { spec: { port: 1 } }), [], 'stored');
  t.end();
});

t.test('the rules of one write share a budget of ten million', (t) => {
  // Each costs 1,000 * 900 + 4.
  const rules = (count: number) =>
    withRules(
      Array.from({ length: count }, () => ({ rule: 'self.text.contains(self.namespace)' })),
      SHAPES,
    );
  const spec = { text: 'a'.repeat(10_000), namespace: 'a'.repeat(9_000) };
  t.same(validateRules(rules(11), { spec }), []);
  const errors = validateRules(rules(13), { spec });
  t.match(errors, [{ message: /validation failed due to running out of cost budget, no further/ }]);
  t.equal(errors.length, 1);
  t.end();
});

t.test('one rule has a budget of its own', (t) => {
  const all = 'self.tags.all(a, self.tags.all(b, self.tags.all(c, a + b + c != "")))';
  const tags = Array.from({ length: 300 }, (_, i) => String(i));
  const [error] = validateRules(withRules([{ rule: all }]), { spec: { tags } });
  t.match(error?.message, /actual cost limit exceeded.*no further validation rules will be run/);
  t.end();
});
