/** Arbitrary CRDs, objects and expressions: each gets a result or an error, never a crash. */
import fc from 'fast-check';
import t from 'tap';
import {
  compileExpression,
  CostExceeded,
  estimateCost,
  EvaluationError,
  Evaluator,
  ExpressionError,
  typeNamed,
  type CelValue,
} from '../../cel';
import { sameJson } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import type { StructuralSchema } from '../../schema';
import { featureGatesOf } from '../../features';
import {
  conform,
  definitionErrors,
  duplicateItems,
  RuleCompiler,
  validateRules,
  validateValue,
} from './index';
import { parseJsonPath } from './json-path';

const names = fc.constantFrom('a', 'b', 'metadata', 'spec', '__proto__', 'a.b', 'kind', '');
const { json } = fc.letrec<{ json: Json }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 4, withCrossShrink: true },
    fc.constantFrom<Json>(null, true, 0, -1, 1.5, '', 'a', '10Gi', '2026-01-01T00:00:00Z'),
    fc.array(tie('json'), { maxLength: 3 }),
    fc.dictionary(names, tie('json'), { maxKeys: 4 }),
  ),
}));

const rule = fc.constantFrom(
  'self == self',
  'has(self.a) && self.a == self.a',
  'self.all(x, x == x)',
  'self.size() < 3',
  'oldSelf == self',
  'self.a + self.b > 0',
  'self.?a.orValue(1) == 1',
  'self + self == self',
);
const bound = fc.constantFrom(0, 1, 2, -1, 1e9);
/** Optional schema keywords, with mostly plausible values. */
const words: fc.Arbitrary<StructuralSchema> = fc.record(
  {
    nullable: fc.constant(true),
    enum: fc.array(json, { minLength: 1, maxLength: 2 }),
    default: json,
    required: fc.array(names, { maxLength: 1 }),
    maxLength: bound,
    maxItems: bound,
    minProperties: bound,
    multipleOf: fc.constantFrom(0, 2, 0.1),
    format: fc.constantFrom('date-time', 'byte', 'duration', 'int32', 'x'),
    pattern: fc.constantFrom('^a+$', '(', '(a+)+$'),
    'x-kubernetes-preserve-unknown-fields': fc.constant(true),
    'x-kubernetes-embedded-resource': fc.constant(true),
    'x-kubernetes-list-type': fc.constantFrom('set', 'map', 'atomic'),
    'x-kubernetes-list-map-keys': fc.array(names, { maxLength: 2 }),
    'x-kubernetes-validations': fc.array(fc.record({ rule }), { maxLength: 2 }),
  },
  { requiredKeys: [] },
);
const someWords = fc.tuple(words, fc.nat(9)).map(([given, at]): StructuralSchema => {
  // Two at a time: with more, hardly any schema would pass validation.
  return Object.fromEntries(Object.entries(given).slice(at, at + 2));
});

/** A schema that decodes as part of a CRD, whether or not it is valid. */
const { schema } = fc.letrec<{ schema: StructuralSchema }>((tie) => {
  const scalar = fc.constantFrom<StructuralSchema>(
    { type: 'string' },
    { type: 'integer' },
    { type: 'number' },
    { type: 'boolean' },
    { 'x-kubernetes-int-or-string': true },
  );
  const list = tie('schema').map((items): StructuralSchema => ({ type: 'array', items }));
  const map = tie('schema').map((values): StructuralSchema => {
    return { type: 'object', additionalProperties: values };
  });
  const object = fc
    .dictionary(names, tie('schema'), { maxKeys: 3 })
    .map((properties): StructuralSchema => ({ type: 'object', properties }));
  const plain = fc.oneof({ maxDepth: 3 }, scalar, list, map, object);
  return { schema: fc.tuple(plain, someWords).map(([each, more]) => ({ ...more, ...each })) };
});

const gates = featureGatesOf();

function definitionOf(spec: StructuralSchema): Parameters<typeof definitionErrors>[1] {
  const openAPIV3Schema = { type: 'object', properties: { spec } } as unknown as Json;
  const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } };
  return {
    metadata: { name: 'as.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      conversion: { strategy: 'None' },
      names: { plural: 'as', singular: 'a', kind: 'A', listKind: 'AList' },
      versions: [version],
    },
  };
}

t.test('any schema can be validated, and an accepted one can be used (K89)', (t) => {
  let used = 0;
  fc.assert(
    fc.property(schema, json, json, (spec, value, old) => {
      if (definitionErrors(gates, definitionOf(spec)).length > 0) return;
      used++;
      const whole: StructuralSchema = { type: 'object', properties: { spec } };
      const { object } = conform(whole, { spec: value });
      const again = conform(whole, object).object;
      if (!sameJson(again, object)) throw new Error('An object that conforms must stay as it is');
      const before: JsonObject = { spec: old };
      const isValid = validateValue(whole, object, { old: before }).length === 0;
      duplicateItems(whole, object);
      if (isValid) validateRules(new RuleCompiler(gates), whole, { value: object, old: before });
    }),
    { numRuns: 1_000 },
  );
  t.ok(used > 100, `${String(used)} schemas were used`);
  t.end();
});

t.test('any column path is either parsed or rejected', (t) => {
  const whole = ['.a', '.b', '.spec', '..', '[*]', '[0]', '[-1:]', "['a','b']", '[?(@.a)]'];
  const broken = ['.', '[', ']', '*', ':', "'", '?(', '@.a', ')', '==', '[?(@.a>0)]', '[::0]'];
  const text = fc.oneof(
    fc.array(fc.constantFrom(...whole), { minLength: 1, maxLength: 4 }),
    fc.array(fc.constantFrom(...whole, ...broken), { maxLength: 12 }),
    fc.array(fc.string(), { maxLength: 1 }),
  );
  let selected = 0;
  fc.assert(
    fc.property(text, json, (parts, value) => {
      const found = parseJsonPath(parts.join(''))?.(value) ?? [];
      if (!Array.isArray(found)) throw new Error('A path must give a list');
      if (found.length > 0) selected++;
    }),
    { numRuns: 5_000 },
  );
  t.ok(selected > 200, `${String(selected)} paths selected something`);
  t.end();
});

t.test('an overlong path, or one with nested filters, is rejected', (t) => {
  const filters = (depth: number): string => '[?(@'.repeat(depth) + '.a' + ')]'.repeat(depth);
  t.same(parseJsonPath(`.list${filters(1)}`)?.({ list: [{ a: 1 }, {}] }), [{ a: 1 }]);
  for (const path of [filters(2), filters(100_000), `.a[${'0,'.repeat(500_000)}0]`]) {
    t.equal(parseJsonPath(path), undefined, path.slice(0, 20));
  }
  t.end();
});

const tokens = [
  'self',
  'x',
  '1',
  '-1',
  '1.5',
  "'a'",
  "'[a'",
  'true',
  'null',
  'b',
  '[',
  ']',
  '{',
  '}',
  '(',
  ')',
  '.',
  '.?',
  ',',
  ':',
  '?',
  '+',
  '-',
  '*',
  '/',
  '%',
  '==',
  '!=',
  '<',
  '&&',
  '||',
  '!',
  'in',
  '.all(x, ',
  '.map(x, ',
  '.sortBy(x, ',
  '.size()',
  '.matches(',
  '.format([',
  'size(',
  'has(',
  'cel.bind(x, ',
  'ip(',
  'cidr(',
  'semver(',
  'quantity(',
  'url(',
  'duration(',
  'optional.of(',
  'lists.range(',
  '.flatten()',
  '.distinct()',
  '.replace(',
  '.split(',
  'dyn(',
  'type(',
  'self.a',
];
const calls = [
  "self.a.split('').map(x, x + x)",
  'self.b.sortBy(x, -x)',
  "'%s %d'.format([self.a, 1])",
  'self.b.all(x, self.b.exists(y, y == x))',
  "self.a.replace('', self.a).size()",
];

t.test('every expression is rejected, or evaluates within its budget', (t) => {
  const self = typeNamed('dyn');
  const fields: Readonly<Record<string, CelValue>> = { a: 'abc', b: [3n, 1n, 2n] };
  const value: CelValue = { kind: 'map', keys: ['a', 'b'], get: (key) => fields[key as string] };
  const fragment = fc.constantFrom(...tokens, ...calls);
  let used = 0;
  fc.assert(
    fc.property(fc.array(fragment, { minLength: 1, maxLength: 7 }), (parts) => {
      try {
        const checked = compileExpression(parts.join(''), new Map([['self', self]]), 'stored', {
          gates,
        });
        if (checked instanceof Error) throw checked;
        if (!(estimateCost(checked, self, gates) >= 0)) throw new Error('A cost must be a number');
        used++;
        new Evaluator(10_000).evaluate(checked, new Map([['self', value]]));
      } catch (error) {
        const isExpected =
          error instanceof ExpressionError ||
          error instanceof EvaluationError ||
          error instanceof CostExceeded;
        if (!isExpected) throw error;
      }
    }),
    { numRuns: 20_000 },
  );
  t.ok(used > 200, `${String(used)} expressions were used`);
  for (const long of ['1' + ' + 1'.repeat(50_000), '('.repeat(5_000), '!('.repeat(5_000)]) {
    t.type(
      compileExpression(long, new Map(), 'new', { gates }),
      ExpressionError,
      long.slice(0, 10),
    );
  }
  t.end();
});
