import fc from 'fast-check';
import t from 'tap';
import { readApiFile } from '../../base/node';
import { valueAt } from '../machinery/fields';
import { canonicalJson, parseJsonText, stringifyJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { decodeTyped } from './decode';
import { applyStrategicMergePatch } from './strategic-merge-patch';
import { builtTypes as types } from './test-support/built-types';

const kinds = {
  Pod: { group: '', version: 'v1', kind: 'Pod' },
  Secret: { group: '', version: 'v1', kind: 'Secret' },
  Service: { group: '', version: 'v1', kind: 'Service' },
  ConfigMap: { group: '', version: 'v1', kind: 'ConfigMap' },
  ServiceAccount: { group: '', version: 'v1', kind: 'ServiceAccount' },
  Deployment: { group: 'apps', version: 'v1', kind: 'Deployment' },
  Lease: { group: 'coordination.k8s.io', version: 'v1', kind: 'Lease' },
  Scale: { group: 'autoscaling', version: 'v1', kind: 'Scale' },
  CustomResourceDefinition: {
    group: 'apiextensions.k8s.io',
    version: 'v1',
    kind: 'CustomResourceDefinition',
  },
} as const;

type KindName = keyof typeof kinds;

function parse(text: string): JsonObject {
  const result = parseJsonText(text);
  if (result.kind === 'invalid') throw new Error(result.message);
  return result.value as JsonObject;
}

function decoded(kind: KindName, text: string): { text: string; unknown: readonly string[] } {
  const result = decodeTyped(types, kinds[kind], parse(text));
  if (result.kind === 'invalid') throw new Error(result.message);
  return { text: canonicalJson(result.object), unknown: result.unknownFields };
}

function mistake(kind: KindName, text: string): string {
  const result = decodeTyped(types, kinds[kind], parse(text));
  const head = `${kind} in version "v1" cannot be handled as a ${kind}: `;
  if (result.kind === 'decoded') return 'decoded';
  return result.message.startsWith(head) ? result.message.slice(head.length) : result.message;
}

t.test('type mismatches get the error messages of Go (K30)', (t) => {
  const cases: readonly (readonly [KindName, string, string])[] = [
    [
      'Deployment',
      '{"spec":{"replicas":"3"}}',
      'json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32',
    ],
    [
      'Deployment',
      '{"spec":{"template":{"spec":{"containers":[{"ports":[{"containerPort":1.5}]}]}}}}',
      'json: cannot unmarshal number 1.5 into Go struct field ' +
        'ContainerPort.spec.template.spec.containers.ports.containerPort of type int32',
    ],
    [
      'Deployment',
      '{"metadata":{"labels":{"a":1}}}',
      'json: cannot unmarshal number into Go struct field ObjectMeta.metadata.labels of type string',
    ],
    [
      'Pod',
      '{"spec":[]}',
      'json: cannot unmarshal array into Go struct field Pod.spec of type v1.PodSpec',
    ],
    [
      'Pod',
      '{"spec":{"containers":{}}}',
      'json: cannot unmarshal object into Go struct field PodSpec.spec.containers of type ' +
        '[]v1.Container',
    ],
    [
      'Pod',
      '{"spec":{"hostNetwork":"true"}}',
      'json: cannot unmarshal string into Go struct field PodSpec.spec.hostNetwork of type bool',
    ],
    [
      'Service',
      '{"spec":{"ports":[{"port":3000000000}]}}',
      'json: cannot unmarshal number 3000000000 into Go struct field ServicePort.spec.ports.port ' +
        'of type int32',
    ],
    [
      'Service',
      '{"spec":{"ports":[{"targetPort":true}]}}',
      'json: cannot unmarshal bool into Go struct field ServicePort.spec.ports.targetPort of type int32',
    ],
    [
      'Pod',
      '{"spec":{"containers":[{"resources":{"limits":{"cpu":"1x"}}}]}}',
      "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
    ],
    [
      'Pod',
      '{"metadata":{"deletionTimestamp":"soon"}}',
      'parsing time "soon" as "2006-01-02T15:04:05Z07:00": cannot parse "soon" as "2006"',
    ],
    ['Secret', '{"data":{"a":"a"}}', 'illegal base64 data at input byte 0'],
    ['Secret', '{"data":{"a":"aGk*"}}', 'illegal base64 data at input byte 3'],
  ];
  for (const [kind, text, expected] of cases) t.equal(mistake(kind, text), expected, text);
  t.end();
});

t.test('unknown fields are dropped and listed by path (K50)', (t) => {
  const result = decoded(
    'Deployment',
    '{"spec":{"zz":1,"template":{"spec":{"containers":[{"name":"a","foo":{"bar":1}}]}}},"x":null}',
  );
  t.strictSame(result.unknown, [
    'unknown field "spec.zz"',
    'unknown field "spec.template.spec.containers[0].foo"',
    'unknown field "x"',
  ]);
  t.match(result.text, '"containers":[{"name":"a","resources":{}}]');
  t.notMatch(result.text, /"zz"|"x"/);
  t.strictSame(decoded('ConfigMap', '{"data":{"any.key":"x"}}').unknown, []);
  t.end();
});

t.test('nulls, canonical forms and int64 (K32, K44, K78, T18)', (t) => {
  const pod = (spec: string) => `{"metadata":{},"spec":${spec},"status":{}}`;
  const cases: readonly (readonly [KindName, string, string])[] = [
    ['Pod', '{"metadata":{"creationTimestamp":null}}', pod('{}')],
    ['Pod', pod('{"volumes":[{"emptyDir":{}}]}'), pod('{"volumes":[{"emptyDir":{},"name":""}]}')],
    ['Pod', pod('{"containers":[],"nodeSelector":{},"tolerations":[]}'), pod('{"containers":[]}')],
    ['Pod', pod('{"containers":[null]}'), pod('{"containers":[{"name":"","resources":{}}]}')],
    [
      'Pod',
      pod('{"overhead":{"cpu":0.5,"memory":"1024Mi"}}'),
      pod('{"overhead":{"cpu":"500m","memory":"1Gi"}}'),
    ],
    [
      'Pod',
      pod('{"terminationGracePeriodSeconds":9007199254740993}'),
      pod('{"terminationGracePeriodSeconds":9007199254740993}'),
    ],
    [
      'Lease',
      '{"spec":{"renewTime":"2020-01-01T01:00:00.123456+01:00"}}',
      '{"metadata":{},"spec":{"renewTime":"2020-01-01T00:00:00.123456Z"}}',
    ],
    ['Secret', '{"data":{"a":"YR==","b":[97]}}', '{"data":{"a":"YQ==","b":"YQ=="},"metadata":{}}'],
    ['Scale', '{"spec":{"replicas":0}}', '{"metadata":{},"spec":{},"status":{"replicas":0}}'],
  ];
  for (const [kind, text, expected] of cases) t.equal(decoded(kind, text).text, expected, text);
  t.end();
});

t.test('the tolerance of an autoscaler is a quantity', (t) => {
  const kind = { group: 'autoscaling', version: 'v2', kind: 'HorizontalPodAutoscaler' };
  const withTolerance = (tolerance: Json) => ({ spec: { behavior: { scaleUp: { tolerance } } } });
  t.match(decodeTyped(types, kind, withTolerance(0.05)), { object: withTolerance('50m') });
  t.equal(decodeTyped(types, kind, withTolerance('banana')).kind, 'invalid');
  t.end();
});

t.test('OpenAPI has enums, defaults, merge keys and descriptions (K60)', (t) => {
  const document = parse(readApiFile('openapi/api__v1.json'));
  const cases: readonly (readonly [string, string, object])[] = [
    ['ContainerPort', 'protocol', { enum: ['SCTP', 'TCP', 'UDP'], default: 'TCP' }],
    ['ContainerStatus', 'allocatedResourcesStatus', { 'x-kubernetes-patch-merge-key': 'name' }],
    ['Volume', 'emptyDir', { description: /empty directory/ }],
    ['Container', 'image', { description: /image name/ }],
  ];
  for (const [type, field, expected] of cases) {
    const schema = valueAt(document, 'components', 'schemas', `io.k8s.api.core.v1.${type}`);
    t.match(valueAt(schema, 'properties', field), expected, `${type}.${field}`);
  }
  t.end();
});

t.test('a CRD keeps arbitrary JSON where its schema allows it', (t) => {
  const schema =
    '{"type":"object","properties":{"a":{"type":"array","items":{"type":"string","zz":1},' +
    '"default":{"x":null}},"b":{"additionalProperties":true,"zz":1}}}';
  const text = `{"spec":{"versions":[{"schema":{"openAPIV3Schema":${schema}}}]}}`;
  const result = decoded('CustomResourceDefinition', text);
  t.match(result.text, '"default":{"x":null}');
  t.match(result.text, '"additionalProperties":true');
  t.strictSame(result.unknown, [
    'unknown field "spec.versions[0].schema.openAPIV3Schema.properties.b.zz"',
  ]);
  t.end();
});

t.test('decoding fails for a kind that is not served', (t) => {
  const result = decodeTyped(types, { group: 'x', version: 'v1', kind: 'Y' }, {});
  t.strictSame(result, {
    kind: 'invalid',
    message: 'no kind "Y" is registered for version "x/v1"',
  });
  t.end();
});

function patchedSpec(spec: Json, patch: Json): Json | undefined {
  const pod = { metadata: { name: 'p' }, spec };
  const result = applyStrategicMergePatch(types, kinds.Pod, pod, { spec: patch });
  if (result.kind === 'failed') throw new Error(result.message);
  return result.object['spec'];
}

const a = { name: 'a', image: 'a:1' };
const b = { name: 'b', image: 'b:1' };
const c = { name: 'c', image: 'c:1' };

t.test('strategic merge: lists by key, directives, order (K53)', (t) => {
  const cases: readonly (readonly [string, Json, Json, Json])[] = [
    [
      'an item is found by its key',
      { containers: [a, b] },
      { containers: [{ name: 'b', image: 'b:2' }] },
      { containers: [a, { name: 'b', image: 'b:2' }] },
    ],
    [
      'a new item comes before those the client did not name',
      { containers: [a] },
      { containers: [b] },
      { containers: [b, a] },
    ],
    [
      '$setElementOrder sorts',
      { containers: [a, b] },
      {
        '$setElementOrder/containers': [{ name: 'c' }, { name: 'b' }, { name: 'a' }],
        containers: [c],
      },
      { containers: [c, b, a] },
    ],
    [
      '$setElementOrder alone sorts, what only the server has keeps its place',
      { containers: [a, b, c] },
      { '$setElementOrder/containers': [{ name: 'c' }, { name: 'a' }] },
      { containers: [b, c, a] },
    ],
    [
      '$patch: delete',
      { containers: [a, b] },
      { containers: [{ $patch: 'delete', name: 'a' }] },
      { containers: [b] },
    ],
    [
      'a new item in the place of a deleted one comes behind what only the server has',
      { containers: [a, b, c] },
      {
        '$setElementOrder/containers': [{ name: 'a' }, { name: 'd' }],
        containers: [{ name: 'd' }, { $patch: 'delete', name: 'b' }],
      },
      { containers: [a, c, { name: 'd' }] },
    ],
    [
      '$patch: replace in a list',
      { containers: [a, b] },
      { containers: [c, { $patch: 'replace' }] },
      { containers: [c] },
    ],
    [
      '$patch: replace of a map',
      { nodeSelector: { x: '1' } },
      { nodeSelector: { $patch: 'replace', y: '2' } },
      { nodeSelector: { y: '2' } },
    ],
    ['null deletes', { hostname: 'h', nodeName: 'n' }, { hostname: null }, { nodeName: 'n' }],
    [
      'a list without a strategy is replaced',
      { containers: [{ ...a, args: ['1', '2'] }] },
      { containers: [{ name: 'a', args: ['3'] }] },
      { containers: [{ ...a, args: ['3'] }] },
    ],
    [
      '$retainKeys clears the rest',
      { volumes: [{ name: 'v', emptyDir: {} }] },
      { volumes: [{ $retainKeys: ['name', 'hostPath'], name: 'v', hostPath: { path: '/x' } }] },
      { volumes: [{ name: 'v', hostPath: { path: '/x' } }] },
    ],
    [
      'what is new keeps neither nulls nor directives',
      {},
      { securityContext: { runAsUser: 1, fsGroup: null } },
      { securityContext: { runAsUser: 1 } },
    ],
  ];
  for (const [name, spec, patch, expected] of cases) {
    const before = stringifyJson(spec);
    t.strictSame(patchedSpec(spec, patch), expected, name);
    t.equal(stringifyJson(spec), before, `${name}: the object is not changed`);
  }
  t.end();
});

t.test('strategic merge: lists of scalars support merge and delete; errors are reported', (t) => {
  const pod = { metadata: { finalizers: ['a', 'b'] } };
  const finalizers = (patch: JsonObject): unknown => {
    const result = applyStrategicMergePatch(types, kinds.Pod, pod, { metadata: patch });
    return result.kind === 'patched' ? result.object['metadata'] : result.message;
  };
  t.strictSame(finalizers({ finalizers: ['c'] }), { finalizers: ['c', 'a', 'b'] });
  t.strictSame(finalizers({ '$deleteFromPrimitiveList/finalizers': ['a'] }), { finalizers: ['b'] });
  t.equal(finalizers({ $patch: 'no' }), 'unknown patch type ""no"" in map');
  const noKey = applyStrategicMergePatch(
    types,
    kinds.Pod,
    { spec: { containers: [{ name: 'a' }] } },
    {
      spec: { containers: [{ image: 'x' }] },
    },
  );
  t.match(noKey, { kind: 'failed', message: /does not contain declared merge key: name/ });
  t.end();
});

// Arbitrary strategic merge patches: each is applied or rejected (K53).

const pod = { group: '', version: 'v1', kind: 'Pod' };

const scalar = fc.constantFrom<Json>('a', 'b', 1, null);
/** Lists that are merged by key, as a set and not at all, and a map. */
const fields = ['containers', 'ports', 'env', 'name', 'finalizers', 'tolerations', 'nodeSelector'];
const directives = [
  '$patch',
  '$retainKeys',
  '$setElementOrder/containers',
  '$setElementOrder/finalizers',
  '$deleteFromPrimitiveList/finalizers',
  '$deleteFromPrimitiveList/containers',
  '$other',
];

function valueOf(names: readonly string[], words: fc.Arbitrary<Json>): fc.Arbitrary<JsonObject> {
  const name = fc.constantFrom(...names);
  const { map } = fc.letrec<{ map: JsonObject; value: Json }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      words,
      tie('map'),
      fc.array(
        tie('map').map((each) => ({ name: 'a', ...each })),
        { maxLength: 3 },
      ),
      fc.array(words, { maxLength: 3 }),
    ),
    map: fc.dictionary(name, tie('value'), { maxKeys: 3 }),
  }));
  return map;
}

t.test('every strategic merge patch is applied or rejected, and changes no argument (K53)', (t) => {
  const document = valueOf(fields, scalar);
  const words = fc.oneof(scalar, fc.constantFrom('replace', 'delete', 'merge'));
  const patch = valueOf([...fields, ...fields, ...directives], words);
  let patched = 0;
  fc.assert(
    fc.property(document, patch, (spec, change) => {
      const before = { metadata: spec, spec };
      const asked = { metadata: change, spec: change };
      const sent = JSON.stringify([before, asked]);
      const result = applyStrategicMergePatch(types, pod, before, asked);
      if (JSON.stringify([before, asked]) !== sent) throw new Error('An argument was changed');
      if (result.kind === 'patched' && JSON.stringify(result.object) !== JSON.stringify(before)) {
        patched++;
      }
    }),
    { numRuns: 3_000 },
  );
  t.ok(patched > 200, `${String(patched)} patches changed something`);
  t.end();
});
