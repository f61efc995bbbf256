/** Fair queuing under load, and the audit log, request log and metrics (K65, K71). */
import t from 'tap';
import { nullLogger, type LogFields, type Logger } from '../base/ports/logger';
import { parseAuditPolicy } from './audit';
import type { AuthorizationAttributes, Authorizer } from './auth';
import type { AuditLog } from './http';
import { startTestApi, type TestAnswer } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';

/** Resolves once all pending promise callbacks have run. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

t.test('a quiet client is served next while another floods the server (K71)', async (t) => {
  const working: (() => void)[] = [];
  let isFlooded = false;
  const authorizer: Authorizer = {
    authorize: async ({ target }) => {
      if (isFlooded && target.kind === 'resource')
        await new Promise<void>((resolve) => working.push(resolve));
      return { isAllowed: true, reason: '' };
    },
  };
  const limits = { readRequestsInFlightMax: 4, requestsQueuedPerUserMax: 100 };
  const api = await startTestApi(t, { authorizer: () => authorizer, limits });
  // Read from the cache, so that the count of event loop turns does not depend on the store.
  const url = `${CM}?resourceVersion=0`;
  const get = (user: string): Promise<TestAnswer> =>
    api.call('GET', url, { headers: { 'x-user': user }, signal: new AbortController().signal });
  isFlooded = true;
  const flood = Array.from({ length: 150 }, () => get('greedy'));
  await settle();
  t.equal(working.length, 4, 'no more than there are seats');
  const turns: number[] = [];
  for (let i = 0; i < 20; i++) {
    let isServed = false;
    const answer = get('quiet').then(({ status }) => {
      isServed = true;
      return status;
    });
    let ended = 0;
    await settle();
    while (!isServed) {
      working.shift()?.();
      ended += 1;
      await settle();
    }
    t.equal(await answer, 200);
    turns.push(ended);
  }
  t.ok(
    turns.every((ended) => ended <= 5),
    `requests that ended before each answer: ${turns.join()}`,
  );
  t.equal((await api.get('/readyz', { 'x-user': 'greedy' })).status, 200, 'probes do not wait');
  isFlooded = false;
  while (working.length > 0) {
    working.shift()?.();
    await settle();
  }
  const answers = await Promise.all(flood);
  const refused = answers.filter(({ status }) => status === 429);
  t.equal(refused.length, 150 - 4 - 100);
  t.match(refused[0], {
    text: 'Too many requests, please try again later.',
    headers: { 'retry-after': '1' },
  });
  const { text } = await api.get('/metrics');
  t.same(text.match(/^apiserver_flowcontrol_rejected_requests_total.*/gm), [
    'apiserver_flowcontrol_rejected_requests_total' +
      '{priority_level="global-default",flow_schema="global-default",reason="queue-full"} 46',
  ]);
  t.match(text, 'apiserver_current_inqueue_requests{request_kind="readOnly"} 0\n');
});

/** The fields of an audit Event that the tests check. */
interface AuditLine {
  readonly level: string;
  readonly stage: string;
  readonly verb: string;
  readonly user: { readonly username?: string };
  readonly responseStatus: { readonly code: number };
  readonly requestObject?: unknown;
}

/** An audit log with this policy, and its lines, parsed. */
function auditLogOf(policy: string): { readonly log: AuditLog; readonly lines: AuditLine[] } {
  const lines: AuditLine[] = [];
  const write = (line: string): boolean => {
    t.notMatch(line, '\n');
    lines.push(JSON.parse(line) as AuditLine);
    return true;
  };
  const head = 'apiVersion: audit.k8s.io/v1\nkind: Policy\n';
  return { log: { policy: parseAuditPolicy(`${head}${policy}`), write }, lines };
}

t.test('the first matching rule of an audit policy decides', (t) => {
  const user = { name: 'jane', uid: '', groups: ['dev'], extra: {} };
  const attributes = (text: string): AuthorizationAttributes => {
    const [verb = '', path = ''] = text.split(' ');
    if (path.startsWith('/')) return { user, verb, target: { kind: 'nonResource', path } };
    const [namespace = '', resources = '', name = ''] = path.split(':');
    const [resource = '', subresource = ''] = resources.split('/');
    const target = { group: '', version: 'v1', resource, subresource, namespace, name };
    return { user, verb, target: { kind: 'resource', ...target } };
  };
  const table: readonly [rule: string, fits: readonly string[], others: readonly string[]][] = [
    ['', ['get a:pods:p', 'get /version'], []],
    ['users: [jane]', ['get a:pods:p'], []],
    ['users: [joe]', [], ['get a:pods:p']],
    ['userGroups: [ops, dev]', ['get a:pods:p'], []],
    ['userGroups: [ops]', [], ['get a:pods:p']],
    ['verbs: [get]', ['get a:pods:p', 'get /version'], ['list a:pods']],
    ['namespaces: [a, ""]', ['get a:pods:p', 'get :nodes:n'], ['get b:pods:p', 'get /version']],
    ['nonResourceURLs: [/healthz*, /version]', ['get /healthz/ping', 'get /version'], ['get /api']],
    ['nonResourceURLs: ["*"]', ['get /api'], ['get a:pods:p']],
    ['resources: [{group: ""}]', ['get a:pods/log:p'], ['get /api']],
    ['resources: [{group: apps}]', [], ['get a:pods:p']],
    ['resources: [{resources: [pods]}]', ['get a:pods:p'], ['get a:pods/log:p', 'get a:secrets:p']],
    ['resources: [{resources: [pods/log]}]', ['get a:pods/log:p'], ['get a:pods:p']],
    ['resources: [{resources: [pods/*]}]', ['get a:pods/log:p', 'get a:pods:p'], ['get a:nodes:p']],
    ['resources: [{resources: ["*/log"]}]', ['get a:pods/log:p'], ['get a:pods:p']],
    ['resources: [{resources: [pods], resourceNames: [p]}]', ['get a:pods:p'], ['get a:pods:q']],
  ];
  for (const [rule, fits, others] of table) {
    const { log } = auditLogOf(`rules: [{level: Request${rule === '' ? '' : `, ${rule}`}}]`);
    for (const text of fits) t.equal(log.policy.decide(attributes(text)).level, 'Request', rule);
    for (const text of others) t.equal(log.policy.decide(attributes(text)).level, 'None', rule);
  }
  for (const [policy, message] of [
    ['rules: []', 'rules: Required value'],
    ['rules: [{}]', 'rules[0].level: Required value'],
    ['rules: [{level: All}]', 'rules[0].level: Unsupported value: "All": supported values: "None"'],
    [
      'rules: [{level: None, users: jane}]',
      'rules[0].users: Invalid value: "scalar": must be a list',
    ],
  ] as const) {
    t.match(
      messageOf(() => auditLogOf(policy)),
      message,
    );
  }
  t.end();
});

function messageOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    return (error as Error).message;
  }
  return '';
}

t.test('requests are audited according to the policy, as audit.k8s.io/v1 Events', async (t) => {
  const { log, lines } = auditLogOf(`
omitStages: [RequestReceived]
rules:
  - {level: None, users: [system:apiserver]}
  - {level: RequestResponse, verbs: [create], omitManagedFields: true}
  - {level: Request, verbs: [delete]}
  - {level: Metadata, omitStages: []}`);
  let isBroken = false;
  const authorizer: Authorizer = {
    authorize: ({ verb, user }) => {
      if (isBroken) throw new TypeError('x is not a function');
      return Promise.resolve({ isAllowed: verb !== 'update' || user.name === 'a', reason: 'rule' });
    },
  };
  const api = await startTestApi(t, { auditLog: log, authorizer: () => authorizer });
  const headers = { 'audit-id': 'id-1', 'user-agent': 'test/1' };
  const body = '{\n "metadata": {"name": "a", "managedFields": [{}]},\n "data": {"n": "1"}}';
  await api.call('POST', `${CM}?fieldManager=x`, { body, headers });
  t.strictSame(lines[0]?.['responseStatus'], { metadata: {}, code: 201 });
  t.match(lines.splice(0), [
    {
      kind: 'Event',
      apiVersion: 'audit.k8s.io/v1',
      level: 'RequestResponse',
      auditID: 'id-1',
      stage: 'ResponseComplete',
      requestURI: `${CM}?fieldManager=x`,
      verb: 'create',
      user: { username: 'admin', groups: ['testers', 'system:authenticated'] },
      sourceIPs: ['127.0.0.1'],
      userAgent: 'test/1',
      objectRef: { resource: 'configmaps', namespace: 'default', name: 'a', apiVersion: 'v1' },
      requestObject: { metadata: { name: 'a', managedFields: undefined }, data: { n: '1' } },
      responseObject: { kind: 'ConfigMap', metadata: { uid: /./ } },
      requestReceivedTimestamp: /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/,
      annotations: {
        'authorization.k8s.io/decision': 'allow',
        'authorization.k8s.io/reason': 'rule',
      },
    },
  ]);
  await api.get(`${CM}/a`);
  await api.get(`${CM}/b`);
  await api.put(`${CM}/a`, {});
  await api.get(CM, { 'x-user': 'wrong' });
  await api.delete(`${CM}/a`, { propagationPolicy: 'Background' });
  const watch = await api.watch(`${CM}?watch=1`);
  const ended = watch.ended();
  await watch.close();
  await ended;
  isBroken = true;
  await api.get(CM);
  const seen = lines.map(({ level, stage, verb, responseStatus, user }) =>
    [level, stage, verb, responseStatus.code, user.username ?? 'nobody'].join(' '),
  );
  t.same(seen, [
    'Metadata ResponseComplete get 200 admin',
    'Metadata ResponseComplete get 404 admin',
    'Metadata ResponseComplete update 403 admin',
    'Metadata ResponseStarted list 401 nobody',
    'Request ResponseComplete delete 200 admin',
    'Metadata ResponseStarted watch 200 admin',
    'Metadata ResponseComplete watch 200 admin',
    'Metadata Panic list 500 admin',
  ]);
  const [found, , denied, , deleted] = lines;
  t.notOk('requestObject' in found!);
  t.match(denied, { annotations: { 'authorization.k8s.io/decision': 'forbid' } });
  t.match(deleted, { requestObject: { propagationPolicy: 'Background' } });
  t.notOk('responseObject' in deleted!);
});

t.test('an audited body is shown whatever its media type is (K31, K52, K55)', async (t) => {
  const { log, lines } = auditLogOf(`
omitStages: [RequestReceived]
rules: [{level: None, users: [system:apiserver]}, {level: Request}]`);
  const api = await startTestApi(t, { auditLog: log });
  const options = 'k8s\0\n\x13\n\x02v1\x12\rDeleteOptions\x12\x05*\x03All';
  const applied = '{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}';
  const changes = [{ op: 'add', path: '/data', value: { b: 'c' } }];
  const table: readonly [method: string, type: string, body: unknown, shown: unknown][] = [
    ['PATCH', 'apply-patch+yaml', applied, { kind: 'ConfigMap', metadata: { name: 'a' } }],
    ['PATCH', 'json-patch+json', changes, changes],
    ['PATCH', 'merge-patch+json', { data: { b: null } }, { data: { b: null } }],
    ['DELETE', 'vnd.kubernetes.protobuf', options, { kind: 'DeleteOptions', dryRun: ['All'] }],
    ['PUT', 'json', 'nonsense', undefined],
  ];
  for (const [method, type, body, shown] of table) {
    const headers = { 'content-type': `application/${type}` };
    await api.call(method, `${CM}/a?fieldManager=m`, { body, headers });
    t.match(lines.pop()?.requestObject, shown, type);
  }
});

t.test('each request is logged with its id; a 501 is no warning (K38)', async (t) => {
  const lines: [string, LogFields | undefined][] = [];
  const logger: Logger = {
    ...nullLogger,
    debug: (message, fields) => lines.push([message, fields]),
    warn: (message, fields) => lines.push([message, fields]),
    with: () => logger,
  };
  const api = await startTestApi(t, { logger });
  lines.length = 0;
  const { headers } = await api.get(`${CM}/a`);
  await api.get('/api/v1/namespaces/default/pods/p/proxy');
  t.match(lines, [
    [
      'request completed',
      { auditId: headers['audit-id'], verb: 'get', path: `${CM}/a`, status: 404, user: 'admin' },
    ],
    ['request completed', { status: 501 }],
  ]);
});

t.test('metrics have the names that dashboards use (K65)', async (t) => {
  const { log } = auditLogOf('rules: [{level: Metadata}]');
  const api = await startTestApi(t, { auditLog: log });
  await api.post(CM, { metadata: { name: 'a' } });
  await api.get(CM);
  const watch = await api.watch(
    `${CM}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true`,
  );
  for (let i = 0; i < 2; i++) await watch.next();
  await api.post(CM, { metadata: { name: 'b' } });
  await watch.next();
  const { text } = await api.get('/metrics');
  for (const name of [
    'request_total',
    'request_duration_seconds_count',
    'request_sli_duration_seconds_count',
    'current_inflight_requests',
    'longrunning_requests',
    'response_sizes_count',
    'watch_events_total',
    'watch_events_sizes_count',
    'resource_objects',
    'storage_objects',
    'watch_cache_events_received_total',
    'watch_cache_events_dispatched_total',
    'watch_cache_initializations_total',
    'init_events_total',
    'watch_cache_resource_version',
    'watch_cache_consistent_read_total',
    'watch_cache_read_wait_seconds_count',
    'watch_list_duration_seconds_count',
    'cache_list_total',
    'cache_list_fetched_objects_total',
    'audit_event_total',
    'admission_step_admission_duration_seconds_count',
    'admission_controller_admission_duration_seconds_count',
    'flowcontrol_request_wait_duration_seconds_count',
    'flowcontrol_nominal_limit_seats',
    'flowcontrol_dispatched_requests_total',
    'flowcontrol_request_execution_seconds_count',
    'flowcontrol_current_executing_requests',
  ]) {
    t.match(text, new RegExp(`^apiserver_${name}(\\{.*\\})? [1-9]`, 'm'), name);
  }
  t.match(text, /^etcd_request_duration_seconds_count\{/m);
  t.match(text, /^kubernetes_build_info\{.*git_version="v1\.(\d+)\.0\+keelson".*minor="\1".* 1$/m);
  t.match(text, /^authentication_attempts\{result="success"\} [1-9]/m);
  t.match(text, /^authenticated_user_requests\{username="admin"\} [1-9]/m);
  t.match(text, /^authorization_attempts_total\{result="allowed"\} [1-9]/m);
});

t.test('no request succeeds unlogged while the audit log is behind', async (t) => {
  const { log } = auditLogOf('rules: [{level: None, verbs: [list]}, {level: Metadata}]');
  let isBehind = false;
  const problem = () => (isBehind ? 'the volume is full' : undefined);
  const api = await startTestApi(t, { auditLog: { ...log, isBehind: () => isBehind, problem } });
  const create = () => api.post(CM, { metadata: { name: 'a' } });
  isBehind = true;
  t.match(await create(), { status: 429, headers: { 'retry-after': '1' } });
  t.same((await api.get(CM)).json.items, [], 'what the policy omits is served');
  t.equal((await api.get('/livez')).status, 200);
  t.match((await api.get('/metrics')).text, /^apiserver_audit_requests_rejected_total [1-9]/m);
  t.match(await api.get('/readyz/audit-log'), { status: 500, text: 'the volume is full' });
  isBehind = false;
  t.equal((await api.get('/readyz/audit-log')).status, 200);
  t.equal((await create()).status, 201);
});

t.test('no response leaves before its event is written', async (t) => {
  const lines: string[] = [];
  let onWait = (): Promise<boolean> => Promise.resolve(true);
  let problem: string | undefined;
  let isDropping = false;
  const { log } = auditLogOf(
    'omitStages: [RequestReceived]\n' + 'rules: [{level: RequestResponse, users: [admin]}]',
  );
  const api = await startTestApi(t, {
    auditLog: {
      policy: log.policy,
      write: (line) => !isDropping && lines.push(line) > 0,
      written: () => onWait(),
      problem: () => problem,
    },
  });
  const data = { large: 'x'.repeat(900_000) };
  for (const name of 'abcde') await api.post(CM, { metadata: { name }, data });
  t.equal((await api.get(CM)).json.items.length, 5, 'a list beyond what is logged');
  t.match((await api.get(`${CM}?limit=2`)).json.items, { length: 2 });
  t.match(lines.slice(-2), [/audit.k8s.io.truncated/, /"responseObject"/]);

  onWait = () => Promise.resolve(lines.length === 0);
  const withheld = { status: 500, text: /audit log cannot be written.*withheld/ };
  for (const path of [`${CM}/a`, `${CM}/missing`, CM, `${CM}?watch=1`]) {
    lines.length = 0;
    t.match(await api.get(path), withheld, path);
  }
  t.notMatch((await api.get('/metrics')).text, /^apiserver_longrunning_requests.*configmaps.* 1/m);

  const create = () => api.post(CM, { metadata: { name: 'new' } });
  const rejected = { status: 500, text: /audit log cannot be written.*not handled/ };
  t.match(await create(), rejected, 'an earlier line is not written');
  onWait = () => Promise.resolve(true);
  problem = 'the volume is full';
  t.match(await create(), rejected);
  problem = undefined;
  isDropping = true;
  t.match(await api.get(`${CM}/a`), withheld, 'its own line is dropped');
  isDropping = false;

  const hung = Promise.withResolvers<boolean>();
  const waiting = Promise.withResolvers<true>();
  onWait = () => (waiting.resolve(true), hung.promise);
  const late = api.post(`${CM}?timeout=1s`, { metadata: { name: 'new' } });
  await waiting.promise;
  api.clock.advance(1_000);
  t.equal((await late).status, 504);
  hung.resolve(true);
  t.equal((await create()).status, 201, 'none of these has taken effect');
});
