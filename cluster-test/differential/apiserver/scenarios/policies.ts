/** Mutating and validating admission policies. Each case has a policy of its own. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { ADMISSION_API, ruleFor } from '../../../../apiserver/test-support/admission-webhooks';
import type { Step, Suite } from '../cases/case';
import { EXPENSIVE, repeated } from './policy-limits';
import {
  CONFIG_MAPS,
  labelled,
  NAMESPACE,
  only,
  OWN_NAMESPACE,
  patch,
  POD_SPEC,
  PODS,
  post,
  thing,
  THING_CRD,
  things,
  untilRejected,
} from './steps';

type PolicyType = 'mutating' | 'validating';

/** A policy's spec, the outcome of creating an object, and fields of the binding. */
type Rows = Readonly<Record<string, readonly [JsonObject, RegExp, JsonObject?]>>;

function mutations(...expressions: string[]): JsonObject {
  return {
    mutations: expressions.map((expression) =>
      expression.startsWith('Object')
        ? { patchType: 'ApplyConfiguration', applyConfiguration: { expression } }
        : { patchType: 'JSONPatch', jsonPatch: { expression } },
    ),
  };
}

const validation = (expression: string): JsonObject => ({ validations: [{ expression }] });
const add = (path: string, value: string): string =>
  `JSONPatch{op: 'add', path: '${path}', value: ${value}}`;
const variable = (expression: string): JsonObject => ({ variables: [{ name: 'v', expression }] });
const condition = (expression: string): JsonObject => ({
  matchConditions: [{ name: 'c', expression }],
});
const paramRef = (name: string): JsonObject => ({
  paramRef: { name, parameterNotFoundAction: 'Deny' },
});
const sidecar = (fields: string): string =>
  `Object{spec: Object.spec{containers: [Object.spec.containers{name: 'side', ${fields}}]}}`;

const APPEND = "Object{data: {'log': object.?data.log.orValue('') + 'x'}}";
const BROKEN = 'Object{data: object.absent}';
const PARAMS = { paramKind: { apiVersion: 'v1', kind: 'ConfigMap' } };
/** kube-apiserver 1.34 misses new ConfigMaps after the mutating suite has used that kind. */
const SECRET_PARAMS = { paramKind: { apiVersion: 'v1', kind: 'Secret' } };
const NO_KIND = { paramKind: { apiVersion: 'absent.example.com/v1', kind: 'Absent' } };
const CHECK = "authorizer.group('apps').resource('deployments').check('delete').allowed()";
const IGNORE = { failurePolicy: 'Ignore' };
const AUDIT = { validationActions: ['Audit'] };
const IN_NAMESPACE = condition("namespaceObject.metadata.name == '$NS'");
const annotation = (valueExpression: string): JsonObject => ({
  auditAnnotations: [{ key: 'k', valueExpression }],
});
const message = (messageExpression: string): JsonObject => ({
  validations: [{ expression: 'false', message: 'static', messageExpression }],
});
const textOfLength = (length: number): string =>
  `'${'x'.repeat(length % 64)}' + '${'a'.repeat(64)}'.replace('a', '${'x'.repeat(length >> 6)}')`;
const expensive = (count: number): JsonObject[] =>
  repeated(count, () => ({ expression: EXPENSIVE }));

/** The object is a ConfigMap, unless the case's name starts with `pod` or `thing`. */
const MUTATING: Rows = {
  sequence: [mutations(APPEND, APPEND), /"log":"xx"/],
  reinvoked: [{ ...mutations(APPEND), reinvocationPolicy: 'IfNeeded' }, /"log":"xx"/],
  'fresh-variables': [
    {
      ...mutations(...Array<string>(2).fill("Object{data: {'log': variables.v}}")),
      ...variable("object.?data.log.orValue('') + 'x'"),
    },
    /"log":"xx"/,
  ],
  optional: [
    mutations('Object{?data: object.?data, ?immutable: optional.of(true)}'),
    /"immutable":true/,
  ],
  escaped: [
    mutations(
      "[JSONPatch{op: 'copy', from: '/kind', path: '/metadata/labels/' + jsonpatch.escapeKey('a.b/c')}]",
    ),
    /"a.b\/c":"ConfigMap"/,
  ],
  'failed-test': [
    mutations(`[${add('/immutable', 'true')}, JSONPatch{op: 'test', path: '/kind', value: 'Pod'}]`),
    /^201(?!.*immutable)/,
  ],
  'missing-path': [mutations(`[${add('/a/b', '1')}]`), /^403.*JSON Patch: add operation/],
  'patch-type': [mutations(`[${add('/data', '1')}]`), /^500.*cannot unmarshal number/],
  'patch-unknown': [mutations(`[${add('/surplus', '1')}]`), /^500.*unknown field "surplus"/],
  'apply-unknown': [mutations('Object{surplus: 1}'), /^403.*field not declared in schema/],
  'null-value': [mutations("Object{data: {'a': null}}"), /^403.*\.data\.a: expected string/],
  'null-map': [mutations('Object{data: null}'), /^403.*\.data: expected map/],
  'null-boolean': [mutations('Object{immutable: null}'), /^403.*expected boolean/],
  'null-number': [
    mutations('Object{metadata: Object.metadata{generation: null}}'),
    /^403.*expected numeric/,
  ],
  'null-list': [
    mutations('Object{metadata: Object.metadata{finalizers: null}}'),
    /^403.*expected list/,
  ],
  'type-name': [mutations('Object{metadata: Object.spec{}}'), /^403.*unexpected type name/],
  error: [mutations(BROKEN), /^403.*no such key: absent","reason":"Invalid"/],
  ignored: [{ ...mutations(BROKEN, APPEND), failurePolicy: 'Ignore' }, /"log":"x"/],
  unmet: [{ ...mutations(BROKEN), ...condition(`!${CHECK}`) }, /^201/],
  'condition-error': [{ ...mutations(APPEND), ...condition('object.absent == 1') }, /^403/],
  namespace: [mutations("Object{data: {'phase': namespaceObject.status.phase}}"), /"Active"/],
  params: [
    { ...mutations('Object{data: params.data}'), ...PARAMS },
    /"from":"params"/,
    paramRef('settings'),
  ],
  'no-params': [{ ...mutations(APPEND), ...PARAMS }, /^403.*no params found/, paramRef('absent')],
  'no-kind': [{ ...mutations(APPEND), ...NO_KIND }, /^403.*failed to configure policy/],
  'namespace-condition': [{ ...mutations(APPEND), ...IN_NAMESPACE, ...IGNORE }, /^201(?!.*"log")/],
  'params-type': [
    { ...mutations("Object{data: {'log': string(has(params.kind))}}"), ...PARAMS },
    /"log":"false"/,
    paramRef('settings'),
  ],
  'second-condition': [
    { ...mutations(APPEND), ...condition('!has(object.data) || object.absent == 1') },
    /^403.*no such key: absent/,
  ],
  'pod-merge': [mutations(sidecar("image: 'side'")), /"main:1".*"side".*kube-api-access.*"Always"/],
  'pod-atomic': [mutations(sidecar("args: ['a']")), /^403.*structs: .spec.containers\[0\].args/],
  'pod-patch': [
    mutations(`[${add('/spec/tolerations/-', "Object.spec.tolerations{operator: 'Exists'}")}]`),
    /\{"operator":"Exists"\}/,
  ],
  thing: [
    mutations('Object{spec: Object.spec{part: Object.spec.part{size: 3}}}'),
    /"colour":"red"/,
  ],
};

const VALIDATING: Rows = {
  authorized: [
    { ...validation(`variables.v && ${CHECK} && ${CHECK}`), ...variable(CHECK) },
    /^201/,
  ],
  unauthorized: [
    validation("authorizer.serviceAccount('a', 'b').path('/x').check('get').allowed()"),
    /^422/,
  ],
  'variable-error': [
    { ...validation('variables.v == 1'), ...variable('object.absent') },
    /^422.*composited variable "v"/,
  ],
  'no-params': [
    { ...validation('true'), ...PARAMS },
    /^422.*no params found/,
    { ...paramRef('absent'), validationActions: ['Warn'] },
  ],
  'no-kind': [{ ...validation('true'), ...NO_KIND }, /^422.*failed to configure policy/],
  'no-version': [
    { ...validation('true'), paramKind: { apiVersion: 'apps/v9', kind: 'Deployment' } },
    /^422.*failed to find resource referenced by paramKind/,
  ],
  'params-type': [
    { ...validation("params.kind + params.apiVersion == 'Secretv1'"), ...SECRET_PARAMS },
    /^201/,
    paramRef('settings'),
  ],
  'params-managers': [
    { ...validation('!has(params.metadata.managedFields)'), ...SECRET_PARAMS },
    /^201/,
    paramRef('settings'),
  ],
  'params-selector': [
    { ...message('string(params.metadata.name)'), ...SECRET_PARAMS },
    /^422.*denied request: settings"/,
    {
      paramRef: {
        selector: { matchLabels: { case: 'settings' } },
        parameterNotFoundAction: 'Deny',
      },
    },
  ],
  'params-scope': [
    { ...validation('true'), paramKind: { apiVersion: 'v1', kind: 'Namespace' } },
    /^422.*paramRef.namespace must not be provided/,
    { paramRef: { name: '$NS', namespace: '$NS', parameterNotFoundAction: 'Allow' } },
  ],
  'namespace-condition': [{ ...validation('true'), ...IN_NAMESPACE }, /^422/],
  'namespace-ignored': [{ ...validation('false'), ...IN_NAMESPACE, ...IGNORE }, /^201/],
  'namespace-fields': [
    validation(
      '!has(dyn(namespaceObject).kind) && !has(dyn(namespaceObject).metadata.managedFields)',
    ),
    /^201/,
  ],
  escaped: [validation("object.metadata.__namespace__ != ''"), /^422.*no such key/],
  'annotation-error': [annotation('string(object.absent)'), /^422.*no such key/, AUDIT],
  'annotation-ignored': [{ ...annotation('string(object.absent)'), ...IGNORE }, /^201/],
  'annotation-type': [
    { ...annotation("(['a'] + dyn([1]))[1]"), ...IGNORE },
    /^422.*unsupported return type: int/,
  ],
  'annotation-authorizer': [annotation(`string(${CHECK})`), /^422.*no such attribute/],
  'message-authorizer': [
    { ...message('string(variables.v)'), ...variable(CHECK) },
    /^422.*denied request: static/,
  ],
  'message-longest': [message(textOfLength(5120)), /denied request: x{5120}"/],
  'message-too-long': [message(textOfLength(5121)), /denied request: static/],
  'budget-validations': [
    { validations: [{ expression: 'false' }, ...expensive(12)], ...IGNORE },
    /^201/,
  ],
  'budget-messages': [
    {
      validations: repeated(6, () => ({
        expression: EXPENSIVE,
        messageExpression: `string(${EXPENSIVE})`,
      })),
    },
    /^422.*failed messageExpression: validation failed due to running out/,
  ],
  'budget-annotations': [
    { validations: expensive(11), ...annotation('string(variables.v)'), ...variable(EXPENSIVE) },
    /^201/,
  ],
  'budget-conditions': [
    {
      ...validation('true'),
      matchConditions: [
        { name: 'unmet', expression: 'false' },
        ...repeated(3, (name) => ({ name, expression: EXPENSIVE })),
      ],
    },
    /^422.*running out of cost budget/,
  ],
  'thing-condition': [
    { ...validation('false'), ...condition('request.resource == request.requestResource') },
    /^422/,
  ],
  'pod-empty-struct': [validation('has(object.spec.containers[0].resources)'), /^201/],
  thing: [
    validation("!object.apiVersion.endsWith('/v1') || request.requestKind.version != 'v2'"),
    /^422/,
  ],
};

function policyOf(type: PolicyType, name: string, spec: JsonObject): JsonObject {
  const matchConstraints = {
    resourceRules: [ruleFor('*', { operations: ['CREATE'], apiVersions: ['v1'] })],
    namespaceSelector: OWN_NAMESPACE,
    ...only(name),
  };
  const required = type === 'mutating' ? { reinvocationPolicy: 'Never' } : {};
  return { metadata: { name }, spec: { matchConstraints, ...required, ...spec } };
}

function bind(type: PolicyType, name: string, spec: JsonObject, binding: JsonObject = {}): Step[] {
  const required = type === 'validating' ? { validationActions: ['Deny'] } : {};
  return [
    post(`${ADMISSION_API}/${type}admissionpolicies`, policyOf(type, name, spec)),
    post(`${ADMISSION_API}/${type}admissionpolicybindings`, {
      metadata: { name },
      spec: { policyName: name, ...required, ...binding },
    }),
  ];
}

function create(name: string, expected: RegExp): Step {
  if (name.startsWith('pod')) return post(PODS, labelled(name, { spec: POD_SPEC }), expected);
  if (name.startsWith('thing')) return post(things('v2'), thing('v2', name), expected);
  return post(CONFIG_MAPS, labelled(name), expected);
}

function suiteOf(type: PolicyType, rows: Rows, rejecting: JsonObject): Suite {
  const entries = Object.entries(rows);
  return {
    name: `admission ${type} policy`,
    exactWording: true,
    setup: [
      ...THING_CRD,
      post(CONFIG_MAPS, labelled('settings', { data: { from: 'params' } })),
      post(`${NAMESPACE}/secrets`, labelled('settings', { type: 'Opaque' })),
      ...entries.flatMap(([name, [spec, , binding]]) => bind(type, name, spec, binding)),
      ...bind(type, 'probe', rejecting),
      untilRejected('probe'),
    ],
    cases: entries.map(([name, [, expected]]) => ({
      name: `admission ${type} policy: ${name}`,
      // kube-apiserver responds with 503 until it has loaded the schema.
      steps: [{ ...create(name, expected), until: '^(?!503)' }],
    })),
  };
}

const COMPILED: readonly (readonly [PolicyType, JsonObject, RegExp])[] = [
  ['mutating', mutations('Object.spec{}'), /must evaluate to Object/],
  ['mutating', mutations('[Object{}]'), /must evaluate to list\(JSONPatch\)/],
  ['mutating', mutations("true ? [] : [JSONPatch{op: 'add',}]"), /^201/],
  ['mutating', mutations("[JSONPatch{other: 'a'}]"), /undefined field 'other'/],
  ['mutating', mutations('[JSONPatch{op: 1}]'), /expected type of field 'op'/],
  ['mutating', mutations('Object{a: Other{}}'), /undeclared reference to 'Other'/],
  ['mutating', mutations('Object{a: variables.absent}'), /undefined field 'absent'/],
  ['mutating', { ...mutations(APPEND), ...variable('Object{}') }, /^422/],
  ['mutating', { ...mutations(APPEND), ...variable("jsonpatch.escapeKey('a')") }, /^422/],
  ['validating', validation('Object{} == Object{}'), /undeclared reference to 'Object'/],
  ['validating', validation("authorizer.check('get').allowed()"), /no matching overload/],
  [
    'validating',
    { validations: [{ expression: 'true', messageExpression: `string(${CHECK})` }] },
    /undeclared reference to 'authorizer'/,
  ],
];

const compilation: Suite = {
  name: 'admission expressions',
  setup: [],
  cases: COMPILED.map(([type, spec, expected], index) => ({
    name: `admission expressions: ${index}`,
    steps: [
      post(
        `${ADMISSION_API}/${type}admissionpolicies?dryRun=All`,
        policyOf(type, 'a', spec),
        expected,
      ),
    ],
  })),
};

/** Policies want v2 of an object, and the conversion webhook's Service does not exist. */
function unconvertible(type: PolicyType, spec: JsonObject, denied: RegExp): Suite {
  const matching = (name: string): JsonObject => ({
    matchConstraints: {
      resourceRules: [ruleFor('things', { operations: ['CREATE'], apiVersions: ['v2'] })],
      namespaceSelector: OWN_NAMESPACE,
      ...only(name),
    },
  });
  const clientConfig = { service: { namespace: '$NS', name: 'absent' } };
  const webhook = { conversionReviewVersions: ['v1'], clientConfig };
  const name = `admission ${type} policy: failed conversion`;
  const create = (name: string, expected: RegExp): Step =>
    post(`${things('v1')}?dryRun=All`, thing('v1', name), expected);
  return {
    name,
    setup: [
      ...THING_CRD,
      patch('/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.$NS.example.com', {
        spec: { conversion: { strategy: 'Webhook', webhook } },
      }),
      ...bind(type, 'lenient', { ...spec, ...matching('lenient'), ...IGNORE }),
      ...bind(type, 'strict', { ...spec, ...matching('strict') }),
    ],
    cases: [
      {
        name,
        steps: [
          { ...create('strict', denied), until: 'failed to configure' },
          create('lenient', /^201/),
        ],
      },
    ],
  };
}

export const POLICY_SUITES: readonly Suite[] = [
  suiteOf('mutating', MUTATING, mutations(BROKEN)),
  suiteOf('validating', VALIDATING, validation('false')),
  unconvertible('mutating', mutations('Object{}'), /^403.*failed to configure policy/),
  unconvertible('validating', validation('true'), /^422.*failed to convert object version/),
  compilation,
];
