/**
 * Authorization on a whole server: access reviews, the default roles, escalation prevention, and
 * admission of new objects (K70, K72 to K74).
 */
import t from 'tap';
import { createAuthority } from '../base/node';
import { pemRequest, STAFF_REQUEST } from './test-support/certificate-requests';
import {
  as,
  AUTHORIZATION,
  eventually,
  grant,
  make,
  RBAC,
  reviewed,
  startGuarded,
  type Reviewed,
} from './test-support/guarded-api';
import { MASTER, startTestApi, type TestAnswer } from './test-support/test-api';

t.test('access reviews return the decision that the request itself would get (K70)', async (t) => {
  const api = await startGuarded(t);
  await grant(api, 'jane', {
    rules: [{ verbs: ['get'], apiGroups: [''], resources: ['pods'] }],
    namespace: 'default',
  });
  const review = async (user: string, path: string, spec: object): Promise<TestAnswer> =>
    as(api, user, ['POST', `${AUTHORIZATION}/${path}`], { body: { spec } });
  const pods = { verb: 'get', resource: 'pods', namespace: 'default' };
  const self = await review('jane', 'selfsubjectaccessreviews', { resourceAttributes: pods });
  t.match(self, { status: 201, json: { kind: 'SelfSubjectAccessReview' } });
  t.same(reviewed(self).status, {
    allowed: true,
    reason:
      'RBAC: allowed by RoleBinding "for-jane/default" of ClusterRole "for-jane" to User "jane"',
  });
  const other = { resourceAttributes: { ...pods, verb: 'delete' } };
  t.same(reviewed(await review('jane', 'selfsubjectaccessreviews', other)).status, {
    allowed: false,
  });
  const path = { nonResourceAttributes: { path: '/apis', verb: 'get' } };
  t.ok(reviewed(await review('jane', 'selfsubjectaccessreviews', path)).status.allowed);

  const about = { user: 'jane', resourceAttributes: pods };
  t.ok(reviewed(await review(MASTER, 'subjectaccessreviews', about)).status.allowed);
  t.match((await review('jane', 'subjectaccessreviews', about)).json, { code: 403 });
  const local = 'namespaces/default/localsubjectaccessreviews';
  t.ok(reviewed(await review(MASTER, local, about)).status.allowed);
  const elsewhere = { user: 'jane', resourceAttributes: { ...pods, namespace: 'x' } };
  t.match((await review(MASTER, local, elsewhere)).json, {
    code: 422,
    message: /spec\.resourceAttributes\.namespace.*must match metadata\.namespace/,
  });
  t.match((await review(MASTER, 'subjectaccessreviews', {})).json, {
    code: 422,
    message: /exactly one of .*, spec\.user: .*at least one of user or group must be specified/,
  });
  t.equal((await as(api, MASTER, ['GET', `${AUTHORIZATION}/subjectaccessreviews`])).status, 405);
  const { text } = await as(api, MASTER, ['GET', '/metrics']);
  const decided = 'type="RBAC",name="rbac",decision="allowed"';
  t.match(text, new RegExp(`^apiserver_authorization_decisions_total\\{${decided}\\} [1-9]`, 'm'));
});

t.test('T23: the default roles exist, and auth can-i --list works (K70, K73)', async (t) => {
  const api = await startGuarded(t);
  const { json } = await as(api, MASTER, ['GET', `${RBAC}/clusterroles`]);
  const names = new Set(json.items.map(({ metadata }) => metadata.name));
  for (const name of ['cluster-admin', 'admin', 'edit', 'view', 'system:aggregate-to-edit']) {
    t.ok(names.has(name), name);
  }
  t.ok(names.has('system:controller:deployment-controller'));
  const list = async (user: string): Promise<Reviewed['status']> =>
    reviewed(
      await as(api, user, ['POST', `${AUTHORIZATION}/selfsubjectrulesreviews`], {
        body: { spec: { namespace: 'default' } },
      }),
    ).status;
  const jane = await list('jane');
  t.notOk(jane.incomplete);
  t.same(jane.resourceRules, [
    {
      verbs: ['create'],
      apiGroups: ['authorization.k8s.io'],
      resources: ['selfsubjectaccessreviews', 'selfsubjectrulesreviews'],
    },
    { verbs: ['create'], apiGroups: ['authentication.k8s.io'], resources: ['selfsubjectreviews'] },
  ]);
  t.ok(jane.nonResourceRules.length > 0);
  t.same((await list(MASTER)).resourceRules[0]?.resources, ['*']);
});

t.test(
  'full permissions in a namespace cover no other, nor the namespaces (K26, K72)',
  async (t) => {
    const api = await startGuarded(t);
    for (const name of ['own', 'other']) {
      await make(api, '/api/v1/namespaces', { metadata: { name } });
    }
    const everything = { verbs: ['*'], apiGroups: ['*'], resources: ['*'] };
    await grant(api, 'mallory', { rules: [everything], namespace: 'own' });
    const below = '/api/v1/namespaces/own/namespaces';
    const body = { metadata: { name: 'new' } };
    const paths = ['', '/other', '/own', '/other/status', '/other/finalize'];
    for (const url of [
      ...paths.map((path) => below + path),
      '/api/v1/watch/namespaces/own/namespaces',
    ])
      for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']) {
        const sent = method === 'GET' || method === 'DELETE' ? {} : { body };
        const { status } = await as(api, 'mallory', [method, url], sent);
        t.equal(status, 404, `${method} ${url}`);
      }
    t.equal((await as(api, 'mallory', ['GET', '/api/v1/namespaces/other'])).status, 403);
    t.equal((await as(api, 'mallory', ['GET', '/api/v1/namespaces/own/status'])).status, 200);
    const { json } = await as(api, MASTER, ['GET', '/api/v1/namespaces/other']);
    t.same(json.status, { phase: 'Active' });
    t.equal((await as(api, 'mallory', ['DELETE', '/api/v1/namespaces/own'])).status, 200);
  },
);

t.test(
  'users cannot grant permissions they lack, unless they may escalate or bind (K72)',
  async (t) => {
    const api = await startGuarded(t);
    const write = {
      apiGroups: ['rbac.authorization.k8s.io'],
      verbs: ['create', 'update', 'patch'],
    };
    const own = { verbs: ['get', 'list'], apiGroups: [''], resources: ['pods'] };
    const rights = { ...write, resources: ['roles', 'rolebindings'] };
    await grant(api, 'lead', { rules: [own, rights], namespace: 'default' });
    const roles = `${RBAC}/namespaces/default/roles`;
    const bindings = `${RBAC}/namespaces/default/rolebindings`;
    const post = (url: string, body: object): Promise<TestAnswer> =>
      as(api, 'lead', ['POST', url], { body });
    t.equal((await post(roles, { metadata: { name: 'fine' }, rules: [own] })).status, 201);
    const more = { verbs: ['list', 'delete', 'create'], apiGroups: [''], resources: ['pods'] };
    t.match((await post(roles, { metadata: { name: 'more' }, rules: [more] })).json, {
      code: 403,
      message:
        'roles.rbac.authorization.k8s.io "more" is forbidden: user "lead" ' +
        '(groups=["system:authenticated"]) is attempting to grant RBAC permissions not currently ' +
        'held:\n{APIGroups:[""], Resources:["pods"], Verbs:["delete" "create"]}',
    });
    const bind = (name: string, role: string): Promise<TestAnswer> =>
      post(bindings, {
        metadata: { name },
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role },
        subjects: [],
      });
    t.match((await bind('root', 'cluster-admin')).json, {
      code: 403,
      message: /not currently held:\n\{APIGroups:\["\*"\], Resources:\["\*"\], Verbs:\["\*"\]\}\n/,
    });
    t.match((await bind('none', 'nothing')).json, {
      code: 404,
      message: 'rolebindings.rbac.authorization.k8s.io "nothing" not found',
    });
    const updated = await as(api, 'lead', ['PUT', `${roles}/fine`], {
      body: { metadata: { name: 'fine' }, rules: [more] },
    });
    t.equal(updated.status, 403, 'an update is looked at too');

    const mayBind = { verbs: ['bind'], resources: ['clusterroles'], resourceNames: ['view'] };
    const mayEscalate = { verbs: ['escalate', 'create'], resources: ['clusterroles'] };
    const { apiGroups } = write;
    await grant(api, 'chief', {
      rules: [rights, { ...mayBind, apiGroups }, { ...mayEscalate, apiGroups }],
    });
    const chief = (url: string, body: object): Promise<TestAnswer> =>
      as(api, 'chief', ['POST', url], { body });
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' };
    t.equal((await chief(bindings, { metadata: { name: 'v' }, roleRef })).status, 201);
    const gathering = { metadata: { name: 'g' }, aggregationRule: { clusterRoleSelectors: [{}] } };
    t.equal((await chief(`${RBAC}/clusterroles`, gathering)).status, 201);
  },
);

t.test('a change to garbage collection fields alone is not an escalation (K72)', async (t) => {
  const api = await startGuarded(t);
  const apiGroups = ['rbac.authorization.k8s.io'];
  const rule = { apiGroups, resources: ['rolebindings'], verbs: ['patch'] };
  await grant(api, 'collector', { rules: [rule], namespace: 'default' });
  const bindings = `${RBAC}/namespaces/default/rolebindings`;
  const roleRef = { apiGroup: apiGroups[0], kind: 'ClusterRole', name: 'cluster-admin' };
  await make(api, bindings, { metadata: { name: 'b' }, roleRef });
  const patch = async (body: object): Promise<number> => {
    const headers = { 'content-type': 'application/merge-patch+json' };
    const { status } = await as(api, 'collector', ['PATCH', `${bindings}/b`], { body, headers });
    return status;
  };
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'o', uid: 'u' };
  t.equal(await patch({ metadata: { ownerReferences: [owner], finalizers: ['a.b/c'] } }), 200);
  t.equal(await patch({ metadata: { labels: { a: 'b' } } }), 403);
});

t.test('writing an aggregated role requires all permissions (K72)', async (t) => {
  const api = await startGuarded(t);
  const apiGroups = ['rbac.authorization.k8s.io'];
  await grant(api, 'jane', {
    rules: [{ verbs: ['create'], apiGroups, resources: ['clusterroles'] }],
  });
  const body = { metadata: { name: 'all' }, aggregationRule: { clusterRoleSelectors: [{}] } };
  t.match((await as(api, 'jane', ['POST', `${RBAC}/clusterroles`], { body })).json, {
    code: 403,
    message: /must have cluster-admin privileges to use the aggregationRule/,
  });
});

t.test('default roles regain missing rules, unless autoupdate is off (K73)', async (t) => {
  const first = await startGuarded(t);
  const patch = async (name: string, body: object): Promise<void> => {
    const headers = { 'content-type': 'application/merge-patch+json' };
    const url = `${RBAC}/clusterroles/${name}`;
    t.equal((await as(first, MASTER, ['PATCH', url], { body, headers })).status, 200);
  };
  const extra = { verbs: ['get'], apiGroups: ['acme.com'], resources: ['things'] };
  const annotations = { 'rbac.authorization.kubernetes.io/autoupdate': 'false' };
  await patch('system:basic-user', { rules: [extra] });
  await patch('system:kube-dns', { rules: [], metadata: { annotations } });
  const bindings = `${RBAC}/clusterrolebindings`;
  await as(first, MASTER, ['DELETE', `${bindings}/system:discovery`]);
  await as(first, MASTER, ['DELETE', `${bindings}/system:monitoring`]);
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' };
  await make(first, bindings, { metadata: { name: 'system:monitoring' }, roleRef });

  const second = await startTestApi(t, { kv: first.kv });
  const read = async (path: string): Promise<Record<string, unknown>> =>
    (await second.get(`${RBAC}/${path}`)).json as unknown as Record<string, unknown>;
  const basic = (await read('clusterroles/system:basic-user'))['rules'] as readonly unknown[];
  t.equal(basic.length, 3, 'its own rules are back, the other one stays');
  t.same(basic[0], extra);
  t.notOk((await read('clusterroles/system:kube-dns'))['rules'], 'this one was not to be touched');
  t.match(await read('clusterrolebindings/system:discovery'), { subjects: [{ kind: 'Group' }] });
  t.match(await read('clusterrolebindings/system:monitoring'), {
    roleRef: { name: 'system:monitoring' },
  });
});

t.test('a pod needs an existing service account, and gets its defaults (K74)', async (t) => {
  const api = await startGuarded(t);
  const pods = '/api/v1/namespaces/default/pods';
  const pod = (name: string, spec = {}): object => ({
    metadata: { name },
    spec: { containers: [{ name: 'c', image: 'i' }], ...spec },
  });
  const create = (body: object): Promise<TestAnswer> => as(api, MASTER, ['POST', pods], { body });
  t.match((await create(pod('a', { serviceAccountName: 'robot' }))).json, {
    code: 403,
    message:
      'pods "a" is forbidden: error looking up service account default/robot: ' +
      'serviceaccount "robot" not found',
  });
  // No controller runs here, so a new namespace has no account until the test creates it.
  await make(api, '/api/v1/namespaces', { metadata: { name: 'new' } });
  const inNew = '/api/v1/namespaces/new';
  const waiting = as(api, MASTER, ['POST', `${inNew}/pods`], { body: pod('early') });
  const secrets = { imagePullSecrets: [{ name: 'registry' }] };
  const account = { metadata: { name: 'default' }, ...secrets };
  await make(api, `${inNew}/serviceaccounts`, account);
  t.match((await waiting).json, {
    spec: {
      serviceAccountName: 'default',
      serviceAccount: 'default',
      ...secrets,
      priority: 0,
      preemptionPolicy: 'PreemptLowerPriority',
      tolerations: [
        { key: 'node.kubernetes.io/not-ready', effect: 'NoExecute', tolerationSeconds: 300 },
        { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute', tolerationSeconds: 300 },
      ],
    },
  });
  t.match((await create(pod('b', { priorityClassName: 'high' }))).json, {
    code: 403,
    message: 'pods "b" is forbidden: no PriorityClass with name high was found',
  });
  const classes = '/apis/scheduling.k8s.io/v1/priorityclasses';
  await make(api, classes, { metadata: { name: 'high' }, value: 7, globalDefault: true });
  t.match((await create(pod('c', { priorityClassName: 'high' }))).json.spec, { priority: 7 });
  t.match((await create(pod('d', { priority: 8, priorityClassName: 'high' }))).json, {
    code: 403,
    message: /the integer value of priority \(8\) must not be provided in pod spec/,
  });
  const second = { metadata: { name: 'low' }, value: 1, globalDefault: true };
  await eventually('a second default is refused', async () => {
    const { status } = await as(api, MASTER, ['POST', `${classes}?dryRun=All`], { body: second });
    return status === 403;
  });
  const claims = '/api/v1/namespaces/default/persistentvolumeclaims';
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  const standard = { metadata: { name: 'standard', annotations }, provisioner: 'p' };
  await make(api, '/apis/storage.k8s.io/v1/storageclasses', standard);
  await eventually('a claim gets the default class', async () => {
    const resources = { requests: { storage: '1Gi' } };
    const spec = { accessModes: ['ReadWriteOnce'], resources };
    const body = { metadata: { name: 'claim' }, spec };
    const { json } = await as(api, MASTER, ['POST', `${claims}?dryRun=All`], { body });
    return json.spec['storageClassName'] === 'standard';
  });
});

t.test('approving and signing a certificate request need permissions (K46, K74)', async (t) => {
  const api = await startGuarded(t);
  const requests = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
  const pem = (type: string): string => btoa(`-----BEGIN ${type}-----`);
  const request = pemRequest(STAFF_REQUEST);
  const spec = { request, signerName: 'a.io/b', usages: ['any'] };
  for (const name of ['a', 'b']) await make(api, requests, { metadata: { name }, spec });
  const write = { verbs: ['patch'], apiGroups: ['certificates.k8s.io'] };
  const signers = { apiGroups: ['certificates.k8s.io'], resources: ['signers'] };
  const parts = ['certificatesigningrequests/approval', 'certificatesigningrequests/status'];
  const all = { ...write, resources: parts };
  await grant(api, 'clerk', { rules: [all] });
  const approver = { ...signers, verbs: ['approve'], resourceNames: ['a.io/*'] };
  await grant(api, 'approver', { rules: [all, approver] });
  await grant(api, 'signer', { rules: [all, { ...signers, verbs: ['sign'] }] });
  const patch = async (user: string, path: string, status: object): Promise<TestAnswer['json']> => {
    const headers = { 'content-type': 'application/merge-patch+json' };
    const body = { status, spec: { signerName: 'other.io/x' } };
    return (await as(api, user, ['PATCH', `${requests}/${path}`], { headers, body })).json;
  };
  const decided = (type: string): object => ({ conditions: [{ type, status: 'True' }] });
  const nowMs = Date.UTC(2026, 0);
  const authority = await createAuthority({ commonName: 'ca', validDays: 1, nowMs });
  const certificate = btoa(authority.certificate);
  t.match(await patch('clerk', 'a/approval', decided('Approved')), {
    code: 403,
    message:
      'certificatesigningrequests.certificates.k8s.io "a" is forbidden: ' +
      'user not permitted to approve requests with signerName "a.io/b"',
  });
  t.match(await patch('approver', 'a/approval', { ...decided('Approved'), certificate }), {
    spec: { signerName: 'a.io/b' },
    status: {
      certificate: undefined,
      conditions: [{ type: 'Approved', lastUpdateTime: /Z$/, lastTransitionTime: /Z$/ }],
    },
  });
  t.match(await patch('approver', 'a/status', { certificate }), {
    code: 403,
    message: /user not permitted to sign requests with signerName "a.io\/b"/,
  });
  const signed = await patch('signer', 'a/status', { certificate });
  t.match(signed.status, { certificate, conditions: [{ type: 'Approved' }] });
  const refusals: readonly (readonly [user: string, path: string, status: object, RegExp])[] = [
    ['approver', 'a/approval', decided('Denied'), /may not remove a condition of type "Approved"/],
    [
      'approver',
      'b/approval',
      { conditions: [{ type: 'Denied', status: 'False' }] },
      /Unsupported/,
    ],
    ['signer', 'a/status', { certificate: pem('X') }, /may not modify existing certificate/],
    ['signer', 'b/status', { certificate: pem('X') }, /only CERTIFICATE PEM blocks are allowed/],
    ['signer', 'b/status', decided('Approved'), /may not add a condition of type "Approved"/],
  ];
  for (const [user, path, status, message] of refusals) {
    t.match(await patch(user, path, status), { code: 422, message });
  }
});

t.test('a GET enters a Pod only with the right to create', async (t) => {
  const api = await startGuarded(t);
  for (const [user, verbs, status] of [
    ['reader', ['get'], 403],
    ['writer', ['get', 'create'], 404],
  ] as const) {
    await grant(api, user, { rules: [{ verbs, apiGroups: [''], resources: ['pods/exec'] }] });
    const answer = await as(api, user, ['GET', '/api/v1/namespaces/default/pods/p/exec']);
    t.equal(answer.status, status, user);
  }
});
