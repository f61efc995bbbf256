/** What responses do not show of policies: reads, audit annotations and metrics. */
import t from 'tap';
import { ADMISSION_API, ruleFor } from '../../test-support/admission-webhooks';
import { allPlugins } from '../../test-support/guarded-api';
import { startTestApi, type TestApi } from '../../test-support/test-api';

const MAPS = '/api/v1/namespaces/default/configmaps';
const SECRETS = '/api/v1/namespaces/default/secrets';
const paramKind = { apiVersion: 'v1', kind: 'ConfigMap' };

async function start(test: Parameters<typeof startTestApi>[0]) {
  const read: string[][] = [];
  const annotations: Record<string, string> = {};
  const api = await startTestApi(test, {
    admissionPlugins: (parts) =>
      allPlugins({
        ...parts,
        async readParameters(...args) {
          const found = await parts.readParameters(...args);
          read.push(found!.map(({ metadata }) => metadata.name!));
          return found;
        },
      })
        .filter(({ name }) => name === 'ValidatingAdmissionPolicy')
        .map((plugin) => ({
          name: plugin.name,
          validate: (attributes) =>
            plugin.validate!({ ...attributes, annotate: (key, text) => (annotations[key] = text) }),
        })),
  });
  for (const name of ['a', 'b', 'c']) {
    const { metadata } = (await api.post(MAPS, { metadata: { name, labels: { name } } })).json;
    await api.get(`${MAPS}/${name}?resourceVersion=${metadata.resourceVersion}`);
  }
  return { api, read, annotations };
}

async function bind(api: TestApi, name: string, spec: object, ...bindings: object[]) {
  await api.post(`${ADMISSION_API}/validatingadmissionpolicies`, {
    metadata: { name },
    spec: { matchConstraints: { resourceRules: [ruleFor('secrets')] }, ...spec },
  });
  for (const [index, binding] of bindings.entries()) {
    await api.post(`${ADMISSION_API}/validatingadmissionpolicybindings`, {
      metadata: { name: `${name}${index}` },
      spec: { policyName: name, validationActions: ['Deny'], ...binding },
    });
  }
}

const refer = (fields: object) => ({ paramRef: { parameterNotFoundAction: 'Deny', ...fields } });
const write = async (api: TestApi) => (await api.post(SECRETS, { metadata: { name: 's' } })).status;

t.test('a write reads only the parameters that bindings ask for, each once', async (t) => {
  const { api, read } = await start(t);
  const matchExpressions = [
    { key: 'name', operator: 'NotIn', values: ['a', 'b'] },
    { key: 'name', operator: 'Exists' },
    { key: 'other', operator: 'DoesNotExist' },
  ];
  await bind(
    api,
    'p',
    { paramKind, validations: [{ expression: 'true' }] },
    refer({ name: 'a' }),
    refer({ name: 'a' }),
    refer({ selector: { matchLabels: { name: 'b' } } }),
    refer({ selector: { matchExpressions } }),
    refer({ selector: { matchLabels: { name: '' } }, parameterNotFoundAction: 'Allow' }),
  );
  t.equal(await write(api), 201);
  t.same(read, [['a'], ['b'], ['c'], []]);
});

t.test('audit annotations are joined and cut, and name the first violation', async (t) => {
  const { api, annotations } = await start(t);
  const spec = {
    paramKind,
    validations: ['true', '2 < 1', 'false'].map((expression) => ({ expression })),
    auditAnnotations: [
      { key: 'names', valueExpression: 'string(params.metadata.name)' },
      { key: 'same', valueExpression: "' one '" },
      { key: 'long', valueExpression: `'${'x'.repeat(200)}'.replace('x', '${'y'.repeat(60)}')` },
      { key: 'none', valueExpression: 'null' },
    ],
  };
  const audited = (name: string) => ({ ...refer({ name }), validationActions: ['Audit'] });
  await bind(api, 'p', spec, audited('a'), audited('b'), audited('a'));
  t.equal(await write(api), 201);
  t.same(annotations, {
    'p/names': 'a, b',
    'p/same': 'one',
    'p/long': 'y'.repeat(10240),
    'validation.policy.admission.k8s.io/validation_failure':
      '[{"message":"failed expression: 2 \\u003c 1","policy":"p","binding":"p0",' +
      '"expressionIndex":1,"validationActions":["Audit"]}]',
  });
});

t.test('metrics count each action on a violation, and ignored errors', async (t) => {
  const { api } = await start(t);
  const validations = ['true', 'false', 'object.absent == 1'].map((expression) => ({ expression }));
  const lenient = { validationActions: ['Warn', 'Audit'] };
  await bind(api, 'p', { validations, failurePolicy: 'Ignore' }, {}, lenient);
  t.equal(await write(api), 422);
  const { text } = await api.get('/metrics');
  for (const metric of ['total', 'duration_seconds_count']) {
    const name = `apiserver_validating_admission_policy_check_${metric}{`;
    const series = text
      .split('\n')
      .filter((line) => line.startsWith(name))
      .map((line) =>
        [/policy_binding="(\w+)"/, /error_type="(\w+)"/, /action="(\w+)"/, / (\d+)$/]
          .map((part) => part.exec(line)?.[1])
          .join(' '),
      );
    t.same(series.sort(), [
      'p0 invalid_error allow 1',
      'p0 invalid_error deny 1',
      'p1 invalid_error allow 1',
      'p1 invalid_error audit 1',
      'p1 invalid_error warn 1',
    ]);
  }
});
