/** RBAC rule evaluation and the messages of denials (K39, K72). */
import t from 'tap';
import type { KubernetesObject } from '../machinery/object';
import {
  BOOTSTRAP_CLUSTER_ROLE_BINDINGS,
  BOOTSTRAP_CLUSTER_ROLES,
  describeRules,
  mastersAuthorizer,
  missingRules,
  RbacAuthorizer,
  RbacPolicy,
  refusalText,
  unionAuthorizer,
  type AuthorizationAttributes,
  type PolicyRule,
  type UserInfo,
} from '.';

function user(name: string, groups: readonly string[] = []): UserInfo {
  return { name, uid: '', groups, extra: {} };
}

function ask(
  who: UserInfo,
  verb: string,
  resource: string,
  where: { namespace?: string; name?: string; group?: string } = {},
): AuthorizationAttributes {
  const [main = '', subresource = ''] = resource.split('/');
  return {
    user: who,
    verb,
    target: {
      kind: 'resource',
      group: where.group ?? '',
      version: 'v1',
      resource: main,
      subresource,
      namespace: where.namespace ?? '',
      name: where.name ?? '',
    },
  };
}

function role(name: string, namespace: string | undefined, rules: object[]): KubernetesObject {
  return {
    kind: namespace === undefined ? 'ClusterRole' : 'Role',
    metadata: namespace === undefined ? { name } : { name, namespace },
    rules: rules as never,
  };
}

function binding(
  name: string,
  namespace: string | undefined,
  roleRef: { kind: string; name: string },
  subjects: object[],
): KubernetesObject {
  return {
    metadata: namespace === undefined ? { name } : { name, namespace },
    roleRef,
    subjects: subjects as never,
  };
}

/** An authorizer over these objects. */
function rbacOf(objects: {
  readonly roles?: readonly KubernetesObject[];
  readonly bindings?: readonly KubernetesObject[];
}): RbacAuthorizer {
  const policy = new RbacPolicy();
  for (const each of objects.roles ?? []) policy.setRole(pathOf(each), each);
  for (const each of objects.bindings ?? []) policy.setBinding(pathOf(each), each);
  return new RbacAuthorizer(policy);
}

function pathOf({ metadata: { namespace, name = '' } }: KubernetesObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

t.test('K72: rules by verb, group, resource, subresource and name; default deny', async (t) => {
  const rbac = rbacOf({
    roles: [
      role('reader', undefined, [
        { verbs: ['get', 'list'], apiGroups: [''], resources: ['pods', 'pods/log'] },
        { verbs: ['update'], apiGroups: ['apps'], resources: ['*/scale'] },
        { verbs: ['get'], apiGroups: [''], resources: ['secrets'], resourceNames: ['mine'] },
        { verbs: ['*'], apiGroups: ['batch'], resources: ['*'] },
      ]),
    ],
    bindings: [
      binding('b', undefined, { kind: 'ClusterRole', name: 'reader' }, [
        { kind: 'User', name: 'alice' },
      ]),
    ],
  });
  const alice = user('alice');
  const rows: [AuthorizationAttributes, boolean][] = [
    [ask(alice, 'get', 'pods', { namespace: 'd' }), true],
    [ask(alice, 'list', 'pods'), true],
    [ask(alice, 'delete', 'pods', { namespace: 'd' }), false],
    [ask(alice, 'get', 'pods/log', { namespace: 'd', name: 'p' }), true],
    [ask(alice, 'get', 'pods/exec', { namespace: 'd', name: 'p' }), false],
    [ask(alice, 'get', 'pods', { group: 'apps' }), false],
    [ask(alice, 'update', 'deployments/scale', { group: 'apps', name: 'x' }), true],
    [ask(alice, 'update', 'deployments', { group: 'apps', name: 'x' }), false],
    [ask(alice, 'get', 'secrets', { namespace: 'd', name: 'mine' }), true],
    [ask(alice, 'get', 'secrets', { namespace: 'd', name: 'other' }), false],
    [ask(alice, 'get', 'secrets', { namespace: 'd' }), false],
    [ask(alice, 'deletecollection', 'jobs/status', { group: 'batch' }), true],
    [ask(user('mallory'), 'get', 'pods'), false],
  ];
  for (const [attributes, expected] of rows) {
    const decision = await rbac.authorize(attributes);
    t.equal(decision.isAllowed, expected, JSON.stringify(attributes));
  }
});

t.test('K72: a RoleBinding grants in its own namespace only, a ClusterRole too', async (t) => {
  const everything = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }];
  const rbac = rbacOf({
    roles: [role('all', undefined, everything), role('all-here', 'a', everything)],
    bindings: [
      binding('one', 'a', { kind: 'ClusterRole', name: 'all' }, [{ kind: 'Group', name: 'g' }]),
      binding('two', 'a', { kind: 'Role', name: 'all-here' }, [
        { kind: 'ServiceAccount', name: 'robot' },
      ]),
      binding('three', 'b', { kind: 'Role', name: 'all-here' }, [{ kind: 'Group', name: 'g' }]),
    ],
  });
  const member = user('m', ['g']);
  const robot = user('system:serviceaccount:a:robot');
  const allowed = async (attributes: AuthorizationAttributes) =>
    (await rbac.authorize(attributes)).isAllowed;
  t.ok(await allowed(ask(member, 'get', 'pods', { namespace: 'a' })));
  t.notOk(await allowed(ask(member, 'get', 'pods', { namespace: 'b' })), 'the role is of a');
  t.notOk(await allowed(ask(member, 'get', 'nodes')), 'cluster scope needs a cluster binding');
  t.ok(await allowed(ask(robot, 'get', 'pods', { namespace: 'a' })));
  t.notOk(await allowed(ask(user('system:serviceaccount:b:robot'), 'get', 'pods')));
  const refusal = await rbac.authorize(ask(member, 'get', 'pods', { namespace: 'b' }));
  t.equal(refusal.reason, 'RBAC: role.rbac.authorization.k8s.io "all-here" not found');
});

t.test('K73: the bootstrap roles let every authenticated user read discovery', async (t) => {
  const rbac = unionAuthorizer(
    mastersAuthorizer,
    rbacOf({ roles: BOOTSTRAP_CLUSTER_ROLES, bindings: BOOTSTRAP_CLUSTER_ROLE_BINDINGS }),
  );
  const path = (who: UserInfo, verb: string, path: string) =>
    rbac.authorize({ user: who, verb, target: { kind: 'nonResource', path } });
  const known = user('u', ['system:authenticated']);
  const unknown = user('system:anonymous', ['system:unauthenticated']);
  t.ok((await path(known, 'get', '/apis/apps/v1')).isAllowed);
  t.notOk((await path(known, 'post', '/apis/apps/v1')).isAllowed);
  t.notOk((await path(known, 'get', '/metrics')).isAllowed);
  t.ok((await path(unknown, 'get', '/version')).isAllowed);
  t.notOk((await path(unknown, 'get', '/apis')).isAllowed);
  t.ok((await rbac.authorize(ask(user('root', ['system:masters']), 'delete', 'nodes'))).isAllowed);
});

t.test('K39: the message of a denial', (t) => {
  t.equal(
    refusalText(ask(user('u'), 'get', 'pods', { namespace: 'd', name: 'x' }), ''),
    'User "u" cannot get resource "pods" in API group "" in the namespace "d"',
  );
  t.equal(
    refusalText(ask(user('<u>'), 'get', 'nodes/status', { group: 'g' }), 'why'),
    'User "&lt;u&gt;" cannot get resource "nodes/status" in API group "g" at the cluster scope: why',
  );
  t.equal(
    refusalText({ user: user('u'), verb: 'get', target: { kind: 'nonResource', path: '/x' } }, ''),
    'User "u" cannot get path "/x"',
  );
  t.end();
});

t.test('K72: a rule is held if each of its parts is held by one rule', (t) => {
  const none = { apiGroups: [], resources: [], resourceNames: [], nonResourceURLs: [] };
  const rule = (verbs: string, apiGroup: string, resources: string, names = ''): PolicyRule => ({
    ...none,
    verbs: verbs.split(' '),
    apiGroups: [apiGroup],
    resources: resources.split(' '),
    resourceNames: names === '' ? [] : names.split(' '),
  });
  const held = [
    rule('get list', '', 'pods secrets'),
    rule('update', 'apps', '*/scale'),
    rule('delete', '', 'pods', 'mine'),
    rule('*', 'batch', '*'),
    { ...none, verbs: ['get'], nonResourceURLs: ['/apis/*'] },
  ];
  const rows: [PolicyRule, string][] = [
    [rule('list get', '', 'secrets'), ''],
    [rule('get', '', 'pods', 'any'), ''],
    [rule('update', 'apps', 'deployments/scale'), ''],
    [rule('delete', '', 'pods', 'mine'), ''],
    [rule('x', 'batch', 'jobs/status'), ''],
    [{ ...none, verbs: ['get'], nonResourceURLs: ['/apis/apps'] }, ''],
    [rule('get watch', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["watch"]}'],
    [rule('delete', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["delete"]}'],
    [rule('*', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["*"]}'],
    [
      rule('delete', '', 'pods', 'mine yours'),
      '{APIGroups:[""], Resources:["pods"], ResourceNames:["yours"], Verbs:["delete"]}',
    ],
    [
      { ...none, verbs: ['get', 'post'], nonResourceURLs: ['/apis', '/apis/x'] },
      '{NonResourceURLs:["/apis"], Verbs:["get" "post"]}\n' +
        '{NonResourceURLs:["/apis/x"], Verbs:["post"]}',
    ],
  ];
  for (const [wanted, missing] of rows) {
    t.equal(describeRules(missingRules(held, [wanted])), missing, JSON.stringify(wanted));
  }
  const many = Array.from({ length: 1_000 }, (_, i) => `r${String(i)}`);
  const huge = { ...none, verbs: many, apiGroups: many, resources: many };
  t.same(missingRules(held, [huge]), [huge], 'a billion parts are not looked at one by one');
  t.same(missingRules([rule('*', '*', '*')], [huge]), []);

  // The check blocks all other requests, so it must be bounded when both sides have many rules.
  const numbers = Array.from({ length: 3_000 }, (_, i) => String(i));
  const apart = numbers.map((i) => rule('get', '', `r${i}`));
  t.equal(missingRules(apart, [...apart].reverse()).length, 0);
  const alike = numbers.map((i) => rule('get', '', 'pods', `p${i}`));
  const missing = missingRules(alike, [...alike].reverse()).length;
  t.ok(missing > 0 && missing < alike.length, 'what is beyond the bound counts as missing');
  t.end();
});
