import t from 'tap';
import { ADMISSION_API } from '../../test-support/admission-webhooks';
import { startTestApi } from '../../test-support/test-api';

const POLICIES = `${ADMISSION_API}/validatingadmissionpolicies`;

interface Status {
  observedGeneration?: number;
  typeChecking?: { expressionWarnings?: { fieldRef: string; warning: string }[] };
}

const objectOf = (properties: object) => ({ type: 'object', properties });
const CRD = {
  metadata: { name: 'things.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'things', kind: 'Thing' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: objectOf({ spec: objectOf({ size: { type: 'integer' } }) }) },
      },
    ],
  },
};

function specOf(target: string, expression: string, fields: object = {}) {
  const [group, version, resources = ''] = target.split(':');
  const rule = { apiGroups: [group], apiVersions: [version], resources: resources.split(',') };
  return {
    matchConstraints: { resourceRules: [{ ...rule, operations: ['CREATE'] }] },
    validations: [{ expression }],
    ...fields,
  };
}

const THING = { paramKind: { apiVersion: 'example.com/v1', kind: 'Thing' } };
const VARIABLE = { variables: [{ name: 'v', expression: 'object.spec.replicas' }] };

/** Kinds, expression, the warning if there is one, and other fields of the spec. */
const ROWS: [string, string, RegExp | undefined, object?][] = [
  ['apps:v1:deployments', 'object.spec.replicas > oldObject.spec.replicas', undefined],
  ['apps:v1:deployments', "object.spec.replicas > '1'", /no matching overload.*\(int, string\)/],
  ['apps:v1:deployments', "variables.v == '1'", /\(int, string\)/, VARIABLE],
  [':v1:deployments', 'has(object.data)', /^apps\/v1, Kind=Deployment: /],
  [':v1:services', "object.spec.ports.all(p, p.targetPort == 1 || p.targetPort == 'a')", undefined],
  [':v1:pods', 'object.spec.containers.all(c, has(c.resources.limits))', /field 'limits'/],
  [':v1:secrets,configmaps', 'has(object.x)', /Kind=ConfigMap: [^]*\^\n\n\/v1, Kind=Secret: /],
  [':v1:*', 'has(object.x)', undefined],
  [':*:pods', 'has(object.x)', undefined],
  [':v1:pods/status', 'has(object.x)', undefined],
  ['absent.example.com:v1:things', 'has(object.x)', undefined],
  ['apiextensions.k8s.io:v1:customresourcedefinitions', 'has(object.spec.x)', /field 'x'/],
  ['example.com:v1:things', "object.spec.size > 1 && object.metadata.labels.a == 'b'", undefined],
  ['example.com:v1:things', 'object.spec.sise > 1', /^example.com\/v1, Kind=Thing: .*'sise'/],
  [':v1:pods', 'params.spec.size > 1', undefined, THING],
  [':v1:pods', 'params.spec.sise > 1', /undefined field 'sise'/, THING],
  [':v1:pods', 'params.x > 1', undefined, { paramKind: { apiVersion: 'a.b/v1', kind: 'C' } }],
];

t.test('a policy is type-checked once for each generation', async (t) => {
  const api = await startTestApi(t, { controllers: ['definition-names', 'policy-status'] });
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', CRD);
  await api.until(async () => (await api.get('/apis/example.com/v1/things')).status === 200);
  const statusOf = async (name: string, generation: number) => {
    const read = async () => (await api.get(`${POLICIES}/${name}`)).json.status as Status;
    await api.until(async () => (await read()).observedGeneration === generation);
    return read();
  };

  const expression = '!object.hostNetwork';
  const validations = [{ expression }, { expression: 'true', messageExpression: "'' + object.x" }];
  const spec = specOf(':v1:secrets', '', { validations });
  await api.post(POLICIES, { metadata: { name: 'a' }, spec });
  t.match((await statusOf('a', 1)).typeChecking?.expressionWarnings, [
    {
      fieldRef: 'spec.validations[0].expression',
      warning:
        "/v1, Kind=Secret: ERROR: <input>:1:8: undefined field 'hostNetwork'\n" +
        ` | ${expression}\n | .......^\n`,
    },
    { fieldRef: 'spec.validations[1].messageExpression', warning: /undefined field 'x'/ },
  ]);
  await api.patch(`${POLICIES}/a`, 'merge', { spec: { validations: [{ expression: 'true' }] } });
  t.same((await statusOf('a', 2)).typeChecking?.expressionWarnings, undefined);

  for (const [index, [target, text, expected, fields]] of ROWS.entries()) {
    const name = `p${index}`;
    await api.post(POLICIES, { metadata: { name }, spec: specOf(target, text, fields) });
    const { typeChecking } = await statusOf(name, 1);
    if (expected === undefined) t.strictSame(typeChecking, {}, `${target} ${text}`);
    else t.match(typeChecking?.expressionWarnings?.[0]?.warning, expected, `${target} ${text}`);
  }
});
