/** Validation of CustomResourceDefinitions, with Kubernetes' paths and messages (K89). */
import t from 'tap';
import { objectAt } from '../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import { versionWithSpec, widgetDefinition, type VersionParts } from '../test-support/definitions';
import { featureGatesOf } from '../../../features';
import { definitionErrors } from './index';

/** The definition after defaults, which the registry fills in first. */
function complete(definition: KubernetesObject): KubernetesObject {
  const spec = objectAt(definition, 'spec');
  const names = { singular: 'widget', listKind: 'WidgetList', ...objectAt(spec, 'names') };
  return { ...definition, spec: { conversion: { strategy: 'None' }, ...spec, names } };
}

function textsOf(definition: KubernetesObject, old?: KubernetesObject): readonly string[] {
  const errors = definitionErrors(
    featureGatesOf(),
    complete(definition),
    old === undefined ? old : complete(old),
  );
  return errors.map(({ field, message }) => `${field}: ${message}`);
}

const root = 'spec.validation.openAPIV3Schema';
const ofSpec = `${root}.properties[spec]`;

/** Schemas of `spec`, and their expected errors. */
const schemas: readonly (readonly [string, JsonObject, ...string[]])[] = [
  [
    'a field without a type',
    { properties: {} },
    `${ofSpec}.type: Required value: must not be empty for specified object fields`,
  ],
  ['a list without items', { type: 'array' }, `${ofSpec}.items: Required value: must be specified`],
  [
    'an unknown type',
    { type: 'text' },
    `${ofSpec}.type: Unsupported value: "text": supported values: "array", "boolean", "integer", "number", "object", "string"`,
  ],
  [
    'a type inside of a rule',
    { type: 'object', anyOf: [{ type: 'string' }] },
    `${ofSpec}.anyOf[0].type: Forbidden: must be empty to be structural`,
  ],
  [
    'int-or-string in the usual way',
    { 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'integer' }, { type: 'string' }] },
  ],
  [
    'int-or-string with more rules',
    {
      'x-kubernetes-int-or-string': true,
      allOf: [{ anyOf: [{ type: 'integer' }, { type: 'string' }] }, { pattern: '^a' }],
    },
  ],
  [
    'a dialect',
    { type: 'string', $schema: 'x' },
    `${root}: Invalid value: "": OpenAPIV3Schema 'schema' is not supported`,
  ],
  [
    'a default that fails a transition rule',
    { type: 'string', default: 'a', 'x-kubernetes-validations': [{ rule: 'self != oldSelf' }] },
    `${ofSpec}.default: Invalid value: "a": failed rule: self != oldSelf`,
  ],
  ['a reference', { $ref: '#/definitions/a' }, `${ofSpec}.$ref: Forbidden: $ref is not supported`],
  [
    'a broken expression',
    { type: 'string', pattern: 'a(' },
    `${ofSpec}.pattern: Invalid value: "a(": must be a valid regular expression, but isn't: error parsing regexp: missing closing ): \`a(\``,
  ],
  [
    'a default of another type',
    { type: 'integer', default: 'a' },
    `${ofSpec}.default: Invalid value: "string":  in body must be of type integer: "string"`,
  ],
  [
    'a default that breaks a rule',
    {
      type: 'object',
      properties: { a: { type: 'integer' } },
      default: { a: 3 },
      'x-kubernetes-validations': [{ rule: 'self.a < 3', message: 'too many' }, { rule: 'true' }],
    },
    `${ofSpec}.default: Invalid value: too many`,
  ],
  [
    'a default inside of one, with rules of its own',
    {
      type: 'array',
      default: ['b', 'a'],
      items: { type: 'string', 'x-kubernetes-validations': [{ rule: "self == 'a'" }] },
      maxItems: 5,
    },
    `${ofSpec}.default[0]: Invalid value: "b": failed rule: self == 'a'`,
  ],
  [
    'a default with unknown fields',
    { type: 'object', default: { a: 1 } },
    `${ofSpec}.default: Invalid value: {"a":1}: must not have unknown fields`,
  ],
  [
    'a map with named fields',
    { type: 'object', properties: { a: { type: 'string' } }, additionalProperties: false },
    `${ofSpec}.additionalProperties: Forbidden: additionalProperties and properties are mutual exclusive`,
  ],
  [
    'a key that items may leave out',
    {
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['a'],
      items: { type: 'object', properties: { a: { type: 'string' } } },
    },
    `${ofSpec}.items.properties[a].default: Required value: this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property`,
  ],
  [
    'a set of objects that are not atomic',
    { type: 'array', 'x-kubernetes-list-type': 'set', items: { type: 'object' } },
    `${ofSpec}.items.x-kubernetes-map-type: Invalid value: "null": must be atomic as item of a list with x-kubernetes-list-type=set`,
  ],
  [
    'an embedded resource without anything',
    { type: 'object', 'x-kubernetes-embedded-resource': true },
    `${ofSpec}.properties: Required value: must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields`,
  ],
  [
    'a rule without an expression',
    { type: 'object', 'x-kubernetes-validations': [{ message: 'a' }] },
    `${ofSpec}.x-kubernetes-validations[0].rule: Required value: rule is not specified`,
  ],
];

t.test('schemas must be structural, and their defaults valid (K89)', (t) => {
  for (const [name, spec, ...wanted] of schemas) {
    t.same(textsOf(widgetDefinition([versionWithSpec(spec)])), wanted, name);
  }
  t.end();
});

t.test('the root of a schema describes an object whose metadata is known', (t) => {
  const errorsOf = (openAPIV3Schema: JsonObject, more: VersionParts = {}): readonly string[] =>
    textsOf(widgetDefinition([{ schema: { openAPIV3Schema }, ...more }]));
  const metadata = `${root}.properties[metadata]`;
  t.same(errorsOf({ type: 'string' }), [
    `${root}.type: Invalid value: "string": must be object at the root`,
  ]);
  t.same(errorsOf({ type: 'object', additionalProperties: { type: 'string' } }), [
    `${root}.additionalProperties: Forbidden: must not be used at the root`,
  ]);
  const named = { type: 'object', properties: { name: { type: 'string', maxLength: 10 } } };
  t.same(errorsOf({ type: 'object', properties: { metadata: named } }), []);
  t.same(errorsOf({ type: 'object', properties: { metadata: { ...named, nullable: true } } }), [
    `${metadata}: Forbidden: must not specify anything other than name and generateName, but metadata is implicitly specified`,
  ]);
  t.same(errorsOf({ type: 'object', properties: { kind: { type: 'string', default: 'a' } } }), [
    `${root}.properties[kind].default: Forbidden: must not be set in top-level kind`,
  ]);
  t.match(errorsOf({ type: 'object', oneOf: [] }, { subresources: { status: {} } }), [
    /^spec.validation.openAPIV3Schema: .*: only \[Description Type .* XValidations\] fields are allowed at the root/,
  ]);
  const rule = { required: ['spec'], properties: { spec: { required: ['a'] } } };
  t.same(errorsOf({ type: 'object', anyOf: [rule] }), [
    `${root}.properties[spec]: Required value: because it is defined in ${root}.anyOf[0].properties[spec]`,
  ]);
  t.end();
});

/** CRDs, and their expected errors. */
const definitions: readonly (readonly [string, KubernetesObject, ...string[]])[] = [
  ['a good one', widgetDefinition([{}, {}])],
  [
    'a group without a dot',
    widgetDefinition([{}], { group: 'example' }),
    'metadata.name: Invalid value: "widgets.example.com": must be spec.names.plural+"."+spec.group',
    'spec.group: Invalid value: "example": should be a domain with at least one dot',
  ],
  [
    'another scope',
    widgetDefinition([{}], { scope: 'Global' }),
    'spec.scope: Unsupported value: "Global": supported values: "Cluster", "Namespaced"',
  ],
  [
    'no stored version',
    widgetDefinition([{ storage: false }]),
    'spec.versions: Invalid value: [{"name":"v1","served":true,"storage":false}]: must have exactly one version marked as storage version',
  ],
  [
    'no schema',
    widgetDefinition([{ schema: {} }]),
    'spec.versions[0].schema.openAPIV3Schema: Required value',
  ],
  [
    'schemas that differ are found in their versions',
    widgetDefinition([{}, versionWithSpec({ type: 'array' })]),
    'spec.versions[1].schema.openAPIV3Schema.properties[spec].items: Required value: must be specified',
  ],
  [
    'a column without a path',
    widgetDefinition([{ additionalPrinterColumns: [{ name: 'A', type: 'text', jsonPath: 'a' }] }]),
    'spec.additionalPrinterColumns[0].type: Invalid value: "text": must be one of boolean,date,integer,number,string',
    'spec.additionalPrinterColumns[0].JSONPath: Invalid value: "a": must be a simple json path starting with .',
  ],
  [
    'a scale outside of spec',
    widgetDefinition([
      { subresources: { scale: { specReplicasPath: '.a', statusReplicasPath: '.status.n' } } },
    ]),
    'spec.subresources.scale.specReplicasPath: Invalid value: ".a": should be a json path under .spec',
  ],
  [
    'a selectable field that is an object',
    widgetDefinition([
      versionWithSpec(
        { type: 'object' },
        { selectableFields: [{ jsonPath: '.spec' }, { jsonPath: '.x' }] },
      ),
    ]),
    'spec.selectableFields[0].jsonPath: Invalid value: ".spec": must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.',
    'spec.selectableFields[1].jsonPath: Invalid value: ".x": is an invalid path: does not refer to a valid field',
  ],
  [
    'a conversion webhook without an address',
    widgetDefinition([{}, {}], { conversion: { strategy: 'Webhook' } }),
    'spec.conversion.webhookClientConfig: Required value: required when strategy is set to Webhook',
  ],
];

t.test('the fields of a CRD outside its schema are validated (K89)', (t) => {
  for (const [name, definition, ...wanted] of definitions) {
    t.same(textsOf(definition), wanted, name);
  }
  t.end();
});

t.test('fields that stored objects depend on cannot change', (t) => {
  const conditions = [{ type: 'Established', status: 'True' }];
  const status = { conditions, storedVersions: ['v1', 'v2'] };
  const old = { ...widgetDefinition([{}, {}]), status };
  const changed = { ...widgetDefinition([{ name: 'v2' }], { scope: 'Cluster' }), status };
  t.match(textsOf(changed, old), [
    'spec.scope: Invalid value: "Cluster": field is immutable',
    /^status.storedVersions\[0\]: Invalid value: "v1": missing from spec.versions; v1 was previously/,
  ]);
  t.end();
});

t.test('groups of Kubernetes need an approval', (t) => {
  const approved = (value?: string): readonly string[] => {
    const definition = widgetDefinition([{}], { group: 'x.k8s.io' });
    const annotations = value === undefined ? {} : { 'api-approved.kubernetes.io': value };
    return textsOf({ ...definition, metadata: { name: 'widgets.x.k8s.io', annotations } });
  };
  t.match(approved(), [
    /^metadata.annotations\[api-approved.kubernetes.io\]: Required value: protected/,
  ]);
  t.match(approved('yes'), [/with either a URL or a reason starting with "unapproved"/]);
  t.same(approved('unapproved, a test'), []);
  t.same(approved('https://github.com/kubernetes/enhancements/pull/1'), []);
  t.end();
});
