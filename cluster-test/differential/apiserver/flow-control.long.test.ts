/** How requests are classified for priority and fairness, against the real kube-apiserver. */
import t from 'tap';
import { objectsAt, textAt } from '../../../apiserver/machinery/fields';
import { canonicalJson } from '../../../apiserver/machinery/json';
import type { JsonObject } from '../../../apiserver/machinery/object';
import { eventually } from '../../launch/process-cluster';
import { startKeelson } from './servers/keelson';
import { findReference, startReference } from './servers/reference';
import type { Response, Server } from './servers/server';

t.setTimeout(600_000);

const FLOW = '/apis/flowcontrol.apiserver.k8s.io/v1';
const SCHEMAS = `${FLOW}/flowschemas`;
const LEVELS = `${FLOW}/prioritylevelconfigurations`;

const account = (name: string): string => `system:serviceaccount:${name}`;
const impersonating = (user: string, group = ''): Record<string, string> => ({
  'impersonate-user': user,
  'impersonate-group': group,
});

/** The headers of each caller. Only the first has permissions. */
const CALLERS: readonly Record<string, string>[] = [
  {},
  ...['', 'Bearer alice', 'Bearer wrong'].map((authorization) => ({ authorization })),
  { authorization: 'Bearer alice', ...impersonating('bob') },
  ...['system:kube-controller-manager', 'system:kube-scheduler', 'system:anonymous'].map((name) =>
    impersonating(name),
  ),
  ...['kube-system:endpoint-controller', 'kube-system-2:a', 'apps:a', 'apps:b', 'jobs:a'].map(
    (name) => impersonating(account(name)),
  ),
  impersonating('system:node:a', 'system:nodes'),
  impersonating('system:node:a'),
  impersonating('bob', 'tenants'),
];

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const TARGETS = [
  '/api/v1/nodes',
  '/api/v1/nodes/a',
  '/api/v1/nodes/a/status',
  '/api/v1/pods',
  LEASES,
  `${LEASES}/a`,
  '/apis/coordination.k8s.io/v1/leases',
  '/apis/unknown.io/v1/things',
  ...[
    '',
    '/finalize',
    '/pods',
    '/pods/a/status',
    '/pods/a/log',
    '/pods/a/exec',
    '/endpoints/a',
  ].map((rest) => `/api/v1/namespaces/apps${rest}`),
  '/apis/apps/v1/namespaces/jobs/deployments/a/scale',
  '/api/v1/pods?watch=true&resourceVersion=x',
  '/api/v1/watch/namespaces/apps/pods?resourceVersion=x',
  '/api/v1/pods?timeout=x',
  '/',
  '/api',
  '/apis/',
  '/apis/apps',
  '/version',
  '/version/',
  '/versions',
  '/nothing/a',
  '/healthz',
  '/livez/ping',
  '/readyzz',
];
const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];

const user = (name: string): object => ({ kind: 'User', user: { name } });
const group = (name: string): object => ({ kind: 'Group', group: { name } });
const accounts = (namespace: string, name: string): object => ({
  kind: 'ServiceAccount',
  serviceAccount: { namespace, name },
});
const resources = (rule: object): object => ({
  resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], ...rule }],
});
const urls = (verbs: string[], ...nonResourceURLs: string[]): object => ({
  nonResourceRules: [{ verbs, nonResourceURLs }],
});

/** Name, precedence, level, subject and rule. */
const CUSTOM: readonly (readonly [string, number, string, object, object])[] = [
  ['dangling', 3, 'missing', group('*'), resources({ clusterScope: true })],
  ['tie-b', 50, 'custom', group('tenants'), resources({})],
  ['tie-a', 50, 'system', group('tenants'), resources({ verbs: ['list', 'deletecollection'] })],
  ['one-account', 60, 'exempt', accounts('apps', 'a'), resources({ namespaces: ['apps'] })],
  ['all-accounts', 70, 'custom', accounts('apps', '*'), resources({ resources: ['pods'] })],
  ['cluster', 80, 'custom', user('alice'), resources({ namespaces: [], clusterScope: true })],
  [
    'parts',
    90,
    'custom',
    user('*'),
    resources({ resources: ['pods/status', 'deployments/scale'] }),
  ],
  ['core', 850, 'catch-all', group('*'), resources({ apiGroups: [''], verbs: ['watch', 'patch'] })],
  ['paths', 860, 'custom', user('*'), urls(['get', 'patch'], '/version', '/apis/*', '/nothing/')],
  ['root', 870, 'system', group('system:unauthenticated'), urls(['*'], '/')],
];

function send(server: Server, method: string, path: string, body?: object): Promise<Response> {
  return server.send({ method, path, headers: {}, body: body ? JSON.stringify(body) : '' });
}

async function itemsOf(server: Server, path: string): Promise<readonly JsonObject[]> {
  return objectsAt(JSON.parse((await send(server, 'GET', path)).text) as JsonObject, 'items');
}

/** Waits until each FlowSchema has its condition, and returns these without their times. */
async function conditionsOf(server: Server): Promise<readonly string[]> {
  let lines: string[] = [];
  await eventually('conditions', async () => {
    lines = (await itemsOf(server, SCHEMAS)).map((schema) =>
      objectsAt(schema, 'status', 'conditions')
        .map((condition) => canonicalJson({ ...condition, lastTransitionTime: '' }))
        .join(),
    );
    return !lines.includes('');
  });
  return lines;
}

async function addCustom(server: Server): Promise<void> {
  const limited = { nominalConcurrencyShares: 7, lendablePercent: 30, borrowingLimitPercent: 150 };
  await send(server, 'POST', LEVELS, {
    metadata: { name: 'custom' },
    spec: { type: 'Limited', limited: { ...limited, limitResponse: { type: 'Reject' } } },
  });
  await eventually('the new level', async () =>
    (await limitsOf(server)).some((line) => line.includes('custom')),
  );
  for (const [name, matchingPrecedence, level, subject, rule] of CUSTOM) {
    const rules = [{ subjects: [subject], ...rule }];
    const spec = { matchingPrecedence, priorityLevelConfiguration: { name: level }, rules };
    await send(server, 'POST', SCHEMAS, { metadata: { name }, spec });
  }
}

async function limitsOf(server: Server): Promise<readonly string[]> {
  const headers = { accept: '*/*' };
  const { text } = await server.send({ method: 'GET', path: '/metrics', headers, body: '' });
  const lines = text.match(/^apiserver_flowcontrol_(nominal|lower|upper)_limit_seats.*/gm) ?? [];
  return lines.toSorted();
}

/** One line for each request, with the names of the objects that its response's headers give. */
async function classify(server: Server): Promise<readonly string[]> {
  const objects = [...(await itemsOf(server, SCHEMAS)), ...(await itemsOf(server, LEVELS))];
  const names = new Map(
    objects.map((each) => [textAt(each, 'metadata', 'uid'), textAt(each, 'metadata', 'name')]),
  );
  const lines: string[] = [];
  for (const headers of CALLERS) {
    for (const path of TARGETS) {
      const responses = METHODS.map(async (method) => {
        // No write can succeed with this body.
        const body = method === 'GET' || method === 'HEAD' ? '' : '{';
        const { flowUids = [] } = await server.send({ method, path, headers, body });
        const classes = flowUids.map((uid) => names.get(uid) ?? uid);
        return `${JSON.stringify(headers)} ${method} ${path}: ${classes.join(' ')}`;
      });
      lines.push(...(await Promise.all(responses)));
    }
  }
  return lines;
}

const { skip, command } = findReference('1.34');

t.test('requests are classified as by kube-apiserver (K71)', { skip }, async (t) => {
  const ours = await startKeelson({ kubernetesVersion: '1.34' }, { hasFlowControl: true });
  t.teardown(() => ours.close());
  const theirs = await startReference([], command, { hasFlowControl: true });
  t.teardown(() => theirs.close());
  const compare = async (title: string, schemasUsed: number): Promise<void> => {
    t.strictSame(await conditionsOf(ours), await conditionsOf(theirs), `conditions ${title}`);
    t.strictSame(await limitsOf(ours), await limitsOf(theirs), `seats ${title}`);
    const [found, wanted] = await Promise.all([classify(ours), classify(theirs)]);
    const differences = wanted.flatMap((line, i) => (line === found[i] ? [] : [line, found[i]]));
    t.strictSame(differences, [], `${wanted.length} requests ${title}`);
    const used = new Set(wanted.map((line) => /: (\S+) \S+$/.exec(line)?.[1]).filter(Boolean));
    t.equal(used.size, schemasUsed, [...used].join());
  };
  // All but catch-all, which global-default precedes.
  await compare('by default', 10);
  await Promise.all([addCustom(ours), addCustom(theirs)]);
  await compare('with more objects', 10 + CUSTOM.length - 1);
});
