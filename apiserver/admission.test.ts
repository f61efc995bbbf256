/** The admission plugins of a whole server, and the exact responses that clients get (K74). */
import t from 'tap';
import { make, pod, refusal } from './test-support/admission';
import { MASTERS_REQUEST, pemRequest, STAFF_REQUEST } from './test-support/certificate-requests';
import { allPlugins } from './test-support/guarded-api';
import { startTestApi, type TestAnswer, type TestApi } from './test-support/test-api';

const NS = '/api/v1/namespaces/default';
const PODS = `${NS}/pods`;

const start = (test: Parameters<typeof startTestApi>[0]): Promise<TestApi> =>
  startTestApi(test, { admissionPlugins: allPlugins });

t.test('K74: pods must meet the Pod Security Standard of their namespace', async (t) => {
  const api = await start(t);
  await make(api, PODS, pod('old', { securityContext: { privileged: true } }));
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
  const labelled = await api.patch(NS, 'merge', { metadata: { labels } });
  t.equal(labelled.status, 200);
  t.same(labelled.headers['warning'], [
    '299 - "existing pods in namespace \\"default\\" violate the new PodSecurity enforce level ' +
      '\\"baseline:latest\\""',
    '299 - "old: privileged"',
  ]);
  await api.get(`${NS}?resourceVersion=${labelled.json.metadata.resourceVersion}`);

  const text = 'host namespaces (hostNetwork=true), ' + 'hostPort (container "c" uses hostPort 80)';
  const ports = [{ containerPort: 80, hostPort: 80 }];
  const bad = pod('bad', { ports }, { hostNetwork: true });
  const refused = await api.post(PODS, bad);
  t.same(refused.json, refusal('pods', 'bad', `violates PodSecurity "baseline:latest": ${text}`));
  t.equal((await api.post(PODS, pod('good'))).status, 201);

  const template = { ...bad, metadata: { labels: { a: 'b' } } };
  const spec = { selector: { matchLabels: { a: 'b' } }, template };
  const workload = await api.post('/apis/apps/v1/namespaces/default/deployments', {
    metadata: { name: 'd' },
    spec,
  });
  t.equal(workload.status, 201, 'a workload is stored');
  t.match(
    String(workload.headers['warning']).replaceAll('\\"', '"'),
    `would violate PodSecurity "baseline:latest": ${text}`,
  );

  const wrong = { 'pod-security.kubernetes.io/enforce': 'strict' };
  t.match((await api.patch(NS, 'merge', { metadata: { labels: wrong } })).json, {
    code: 422,
    message:
      'Namespace "default" is invalid: metadata.labels[pod-security.kubernetes.io/enforce]: ' +
      'Invalid value: "strict": must be one of privileged, baseline, restricted',
  });
});

t.test('K74: LimitRanges default and bound the resources of pods', async (t) => {
  const api = await start(t);
  const limits = [{ type: 'Container', default: { cpu: '1' }, max: { cpu: '2' } }];
  await make(api, `${NS}/limitranges`, { metadata: { name: 'l' }, spec: { limits } });
  const { json } = await make(api, PODS, pod('small'));
  t.match(json.spec, {
    containers: [{ resources: { limits: { cpu: '1' }, requests: { cpu: '1' } } }],
  });
  const large = pod('large', { resources: { limits: { cpu: '3' } } });
  const why = 'maximum cpu usage per Container is 2, but limit is 3';
  t.same((await api.post(PODS, large)).json, refusal('pods', 'large', why));
});

t.test('K74: objects without a class get the default one', async (t) => {
  const api = await start(t);
  const network = '/apis/networking.k8s.io/v1';
  const url = `${network}/namespaces/default/ingresses`;
  const ingress = (name: string, spec: object = {}): object => ({
    metadata: { name },
    spec: { defaultBackend: { service: { name: 's', port: { number: 80 } } }, ...spec },
  });
  t.notOk((await make(api, url, ingress('before'))).json.spec['ingressClassName']);
  const annotations = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
  await make(api, `${network}/ingressclasses`, {
    metadata: { name: 'main', annotations },
    spec: { controller: 'example.com/main' },
  });
  t.equal((await make(api, url, ingress('after'))).json.spec['ingressClassName'], 'main');
  const other = await make(api, url, ingress('own', { ingressClassName: 'own' }));
  t.equal(other.json.spec['ingressClassName'], 'own');
});

t.test('K74: claims can be expanded only if their StorageClass allows it', async (t) => {
  const api = await start(t);
  const classes = '/apis/storage.k8s.io/v1/storageclasses';
  await make(api, classes, { metadata: { name: 'fixed' }, provisioner: 'p' });
  await make(api, classes, {
    metadata: { name: 'growing' },
    provisioner: 'p',
    allowVolumeExpansion: true,
  });
  const claims = `${NS}/persistentvolumeclaims`;
  const grow = async (storageClassName: string): Promise<TestAnswer> => {
    const url = `${claims}/${storageClassName}`;
    const accessModes = ['ReadWriteOnce'];
    const resources = { requests: { storage: '1Gi' } };
    const metadata = { name: storageClassName };
    await make(api, claims, { metadata, spec: { storageClassName, accessModes, resources } });
    await api.patch(`${url}/status`, 'merge', { status: { phase: 'Bound' } });
    return api.patch(url, 'merge', { spec: { resources: { requests: { storage: '2Gi' } } } });
  };
  t.equal((await grow('growing')).status, 200);
  const why =
    'only dynamically provisioned pvc can be resized and the storageclass that provisions the ' +
    'pvc must support resize';
  t.same((await grow('fixed')).json, refusal('persistentvolumeclaims', 'fixed', why));
});

t.test('K74: a RuntimeClass sets the overhead and scheduling of its pods', async (t) => {
  const api = await start(t);
  await make(api, '/apis/node.k8s.io/v1/runtimeclasses', {
    metadata: { name: 'vm' },
    handler: 'vm',
    overhead: { podFixed: { memory: '100Mi' } },
    scheduling: { nodeSelector: { vm: 'yes' }, tolerations: [{ key: 'vm', operator: 'Exists' }] },
  });
  const { json } = await make(api, PODS, pod('in-vm', {}, { runtimeClassName: 'vm' }));
  t.match(json.spec, {
    overhead: { memory: '100Mi' },
    nodeSelector: { vm: 'yes' },
    tolerations: [Object, Object, { key: 'vm' }],
  });
  const tolerations = [{ operator: 'Exists' }];
  const broad = await make(api, PODS, pod('broad', {}, { runtimeClassName: 'vm', tolerations }));
  t.same(broad.json.spec['tolerations'], tolerations, 'a covered toleration is left out');
  const cases: readonly (readonly [object, string])[] = [
    [{ runtimeClassName: 'none' }, 'pod rejected: RuntimeClass "none" not found'],
    [
      { overhead: { cpu: '1' } },
      'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead',
    ],
    [
      { runtimeClassName: 'vm', overhead: { cpu: '1' } },
      "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
    ],
    [
      { runtimeClassName: 'vm', nodeSelector: { vm: 'no' } },
      'conflict: runtimeClass.scheduling.nodeSelector[vm] = yes; pod.spec.nodeSelector[vm] = no',
    ],
  ];
  for (const [spec, why] of cases) {
    t.same((await api.post(PODS, pod('p', {}, spec))).json, refusal('pods', 'p', why));
  }
});

t.test('K74: of two tolerations, one that the other covers is left out', async (t) => {
  const api = await start(t);
  const timed = (key: string, tolerationSeconds: number): object => ({
    key,
    effect: 'NoExecute',
    tolerationSeconds,
  });
  const added = [
    { key: 'any-value', operator: 'Exists' },
    { key: 'any-effect', value: 'v' },
    { key: 'other-value', value: 'v' },
    timed('longer', 2),
    timed('shorter', 2),
  ];
  const own = [
    { key: 'any-value', value: 'v' },
    { key: 'any-effect', value: 'v', effect: 'NoSchedule' },
    { key: 'other-value', value: 'w' },
    timed('longer', 1),
    timed('shorter', 3),
    timed('shorter', 1),
  ];
  await make(api, '/apis/node.k8s.io/v1/runtimeclasses', {
    metadata: { name: 'vm' },
    handler: 'vm',
    scheduling: { tolerations: added },
  });
  const { json } = await make(
    api,
    PODS,
    pod('a', {}, { runtimeClassName: 'vm', tolerations: own }),
  );
  t.same(
    (json.spec['tolerations'] as { key: string }[]).filter(({ key }) => !key.startsWith('node.')),
    [own[2], own[4], own[5], ...added.slice(0, 4)],
  );
});

t.test('K74: a certificate request must be well-formed and not for system:masters', async (t) => {
  const api = await start(t);
  const url = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
  const requestOf = (name: string, content: string, signer: string): object => {
    const request = pemRequest(content);
    const signerName = `kubernetes.io/${signer}`;
    return { metadata: { name }, spec: { request, signerName, usages: ['client auth'] } };
  };
  const client = 'kube-apiserver-client';
  t.equal((await api.post(url, requestOf('staff', STAFF_REQUEST, client))).status, 201);
  t.equal((await api.post(url, requestOf('other', MASTERS_REQUEST, 'x'))).status, 201);
  const why = `use of kubernetes.io/${client} signer with system:masters group is not allowed`;
  t.same(
    (await api.post(url, requestOf('eve', MASTERS_REQUEST, client))).json,
    refusal('certificatesigningrequests', 'eve', why, 'certificates.k8s.io'),
  );
  const changed = STAFF_REQUEST.replace('BXN0YWZm', 'BXN0YWZn');
  for (const content of ['AAAA', changed]) {
    t.match((await api.post(url, requestOf('bad', content, client))).json, {
      code: 422,
      message:
        'CertificateSigningRequest.certificates.k8s.io "bad" is invalid: spec.request: Invalid ' +
        'value: "<certificate data>": cannot be read as a signed PKCS #10 request',
    });
  }
  const certificate = btoa('-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
  t.match((await api.patch(`${url}/staff/status`, 'merge', { status: { certificate } })).json, {
    code: 422,
    message: /status\.certificate: .*x509: malformed certificate/,
  });
});

const POLICIES = '/apis/admissionregistration.k8s.io/v1';

/** A policy about ConfigMaps that is bound everywhere. */
async function bindPolicy(
  api: TestApi,
  name: string,
  { spec = {}, binding = {} }: { readonly spec?: object; readonly binding?: object },
): Promise<void> {
  const rule = { apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'] };
  const resourceRules = [{ ...rule, operations: ['CREATE', 'UPDATE'] }];
  await make(api, `${POLICIES}/validatingadmissionpolicies`, {
    metadata: { name },
    spec: { matchConstraints: { resourceRules }, ...spec },
  });
  await make(api, `${POLICIES}/validatingadmissionpolicybindings`, {
    metadata: { name: `${name}-everywhere` },
    spec: { policyName: name, validationActions: ['Deny'], ...binding },
  });
}

t.test('K74: a write that violates a bound policy is rejected with its message', async (t) => {
  const api = await start(t);
  const maps = `${NS}/configmaps`;
  await make(api, maps, { metadata: { name: 'limit' }, data: { most: '2' } });
  await bindPolicy(api, 'few', {
    spec: {
      paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
      matchConditions: [
        { name: 'fails-without-data', expression: 'size(object.data) > 0' },
        { name: 'has-data', expression: 'has(object.data)' },
      ],
      variables: [{ name: 'most', expression: 'int(params.data.most)' }],
      validations: [
        {
          expression: 'size(object.data) <= variables.most',
          messageExpression: "'at most ' + string(variables.most) + ' in ' + request.namespace",
        },
        { expression: "!('secret' in object.data)", reason: 'Forbidden' },
      ],
    },
    binding: {
      paramRef: { name: 'limit', namespace: 'default', parameterNotFoundAction: 'Deny' },
    },
  });
  const denied = (name: string, why: string): object => {
    const text = `ValidatingAdmissionPolicy 'few' with binding 'few-everywhere' denied request: ${why}`;
    const { details, ...status } = refusal('configmaps', name, text) as { details: object };
    return { ...status, details: { ...details, causes: [{ message: text }] } };
  };
  const post = (name: string, data?: object): Promise<TestAnswer> =>
    api.post(maps, { metadata: { name }, data });
  t.equal((await post('good', { a: '1', b: '2' })).status, 201);
  t.equal((await post('empty')).status, 201, 'its conditions are not met');
  const many = { ...denied('many', 'at most 2 in default'), reason: 'Invalid', code: 422 };
  t.same((await post('many', { a: '1', b: '2', c: '3' })).json, many);
  const secret = denied('odd', "failed expression: !('secret' in object.data)");
  t.same((await post('odd', { secret: '1' })).json, secret);
  t.equal((await api.patch(`${maps}/good`, 'merge', { data: { c: '3' } })).status, 422);
  t.equal((await api.delete(`${maps}/limit`)).status, 200, 'a deletion is not what it is about');
  const lost = 'no params found for policy binding with `Deny` parameterNotFoundAction';
  t.match((await post('late', { a: '1' })).json.message, lost);
});

t.test('K74: a policy can warn, and can select the objects it applies to', async (t) => {
  const api = await start(t);
  const spec = { validations: [{ expression: 'object.data.x == "1"', message: 'x is 1' }] };
  const matchResources = { objectSelector: { matchLabels: { watched: 'yes' } } };
  await bindPolicy(api, 'told', { spec, binding: { validationActions: ['Warn'], matchResources } });
  const post = async (name: string, labels: object, data: object): Promise<string> => {
    const answer = await api.post(`${NS}/configmaps`, { metadata: { name, labels }, data });
    t.equal(answer.status, 201);
    return String(answer.headers['warning'] ?? '');
  };
  const watched = { watched: 'yes' };
  const about =
    "Validation failed for ValidatingAdmissionPolicy 'told' with binding 'told-everywhere'";
  t.equal(await post('a', {}, { x: '2' }), '');
  t.equal(await post('b', watched, { x: '1' }), '');
  t.equal(await post('c', watched, { x: '2' }), `299 - "${about}: x is 1"`);
  t.match(await post('d', watched, { y: '2' }), /resulted in error: no such key: x/);
  const broken = await api.post(`${POLICIES}/validatingadmissionpolicies`, {
    metadata: { name: 'broken' },
    spec: {
      matchConstraints: { resourceRules: [] },
      validations: [{ expression: 'objekt.x' }],
    },
  });
  t.match(
    broken.json.message,
    /spec.validations\[0\].expression: .*undeclared reference to 'objekt'/,
  );
});

t.test('K74: a policy sees each token request, eviction and binding once, as sent', async (t) => {
  const api = await start(t);
  await make(api, `${NS}/serviceaccounts`, { metadata: { name: 'a' } });
  for (const name of ['a', 'b']) await make(api, PODS, pod(name));
  const resources = ['serviceaccounts/token', 'pods', 'pods/*', 'bindings'];
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources };
  const expressions = [
    "request.operation == 'CREATE' && object.kind == request.kind.kind",
    "request.name == object.metadata.name && object.metadata.namespace == 'default'",
    '!has(object.spec) || object.spec.expirationSeconds == 3600',
    '!has(object.metadata.labels)',
  ];
  await bindPolicy(api, 'plain', {
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validations: expressions.map((expression) => ({ expression })),
    },
  });
  const target = { kind: 'Node', name: 'n' };
  const wanted: readonly (readonly [url: string, name: string, body: object])[] = [
    [`${NS}/serviceaccounts/a/token`, 'a', { spec: {} }],
    [`${PODS}/a/binding`, 'a', { target }],
    [`${NS}/bindings`, 'b', { target }],
    [`${PODS}/a/eviction`, 'a', {}],
  ];
  for (const [url, name, body] of wanted) {
    const labels = { x: 'y' };
    const denied = await api.post(url, { metadata: { name, labels }, ...body });
    t.match(denied.json, { code: 422, message: /denied request: failed expression: !has\(/ }, url);
    t.equal((await api.post(url, { metadata: { name }, ...body })).status, 201, url);
  }
});
