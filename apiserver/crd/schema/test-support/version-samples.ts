/** Expressions and schemas that the versions of Kubernetes treat differently. */
import type { KubernetesVersion } from '../../../features';
import type { JsonObject } from '../../../machinery/object';

const INTEGER = { type: 'integer' };
const TEXT = { type: 'string', maxLength: 10 };

/** The schema of an object with these rules. */
export const objectOf = (properties: JsonObject, ...rules: string[]): JsonObject => ({
  type: 'object',
  properties,
  'x-kubernetes-validations': rules.map((rule) => ({ rule })),
});
const ruled = (schema: JsonObject, rule: string) => ({
  ...schema,
  'x-kubernetes-validations': [{ rule }],
});

/** Expressions, each with the first version that accepts it as new, and older versions' error. */
export const EXPRESSIONS: readonly (readonly [KubernetesVersion, string, RegExp?])[] = [
  ['1.32', "!format.dns1123Subdomain().validate('a').hasValue()"],
  ['1.32', '[1].exists_one(v, v == 1) && sets.contains([1], [1])'],
  ['1.33', '[1].all(i, v, i < v)', /undeclared reference to 'all'/],
  ['1.33', '[1].transformList(i, v, v) == [1]', /undeclared reference to 'transformList'/],
  ['1.33', '[1].first().hasValue()', /undeclared reference to 'first'/],
  ['1.33', 'optional.unwrap([optional.of(1)]) == [1]', /undeclared reference to 'optional'/],
  ['1.34', "isSemver('1.0.0')", /undeclared reference to 'isSemver'/],
  ['1.35', '[1].slice(-100000000, 0) == []', /undeclared reference to 'slice'/],
  ['1.35', '[2, 1].sort() == [1, 2]', /undeclared reference to 'sort'/],
  ['1.35', '[1].sortBy(v, v) == [1]', /undeclared reference to 'sortBy'/],
  ['1.35', 'lists.range(1) == [0]', /undeclared reference to 'lists'/],
  ['1.38', "[1].includes(1) && 'a'.includes('a')", /undeclared reference to 'includes'/],
];

const QUANTITY = {
  'x-kubernetes-int-or-string': true,
  maxLength: 32,
  'x-kubernetes-validations': [{ rule: 'isQuantity(self) && quantity(self).isInteger()' }],
};
const LONG = { type: 'array', maxItems: 9950, items: INTEGER };

/** Schemas of `spec`, each with the first version that accepts it, and the error before. */
export const SCHEMAS: readonly (readonly [KubernetesVersion, JsonObject, RegExp?])[] = [
  ['1.32', objectOf({ namespace: TEXT }, 'has(self.namespace)')],
  ['1.33', objectOf({ n: INTEGER }, 'self.?n == oldSelf.?n'), /factor of more than 100x/],
  ['1.33', objectOf({ text: TEXT }, "dyn(self.text).contains('a')"), /factor of more than 100x/],
  [
    '1.33',
    {
      type: 'array',
      maxItems: 100,
      items: objectOf({ list: LONG }, 'self.list.all(x, x > 0) == self.list.all(x, x > 1)'),
    },
    /factor of 1\.005010x/,
  ],
  ['1.34', { type: 'array', maxItems: 16, items: QUANTITY }, /factor of 1\.006638x/],
  [
    '1.38',
    objectOf({ text: TEXT }, "url(self.text).getHost().contains('a')"),
    /factor of more than 100x/,
  ],
];

/** Each field has values that only some versions accept. */
export const VERSIONED_SPEC = objectOf({
  name: { type: 'string', format: 'k8s-short-name' },
  small: { ...INTEGER, format: 'int32' },
  text: ruled(TEXT, "self.lastIndexOf('a') == -1"),
  few: { type: 'array', minItems: 1, items: INTEGER },
  short: { ...TEXT, minLength: 2 },
  ratio: ruled({ type: 'number' }, "'%e'.format([self]) == '2.000000×10⁰⁰'"),
  pair: objectOf({ n: { ...INTEGER, nullable: true } }, 'self == self'),
});

/** A status before and after its schema became stricter. */
export const LOOSE_STATUS = objectOf({ a: INTEGER, b: INTEGER, c: INTEGER });
/** See {@link LOOSE_STATUS}. */
export const STRICT_STATUS = objectOf({
  a: { ...INTEGER, maximum: 0 },
  b: ruled(INTEGER, 'self < 1'),
  c: INTEGER,
});
