/** Options and edge cases of the generic verbs, which no sample's fields reach. */
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { pemRequest, STAFF_REQUEST } from '../../../../apiserver/test-support/certificate-requests';
import { isolated, PATCH_HEADERS, type Step, type Suite } from './case';

const MAPS = '/api/v1/namespaces/$NS/configmaps';
const MAP = `${MAPS}/a`;
const PODS = '/api/v1/namespaces/$NS/pods';
const CSRS = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
const FLOW = '/apis/flowcontrol.apiserver.k8s.io/v1';
const NAMESPACE = '/api/v1/namespaces/$NS';

const get = (path: string): Step => ({ method: 'GET', path });
const post = (path: string, body: Json): Step => ({ method: 'POST', path, body });
const put = (path: string, body: Json): Step => ({ method: 'PUT', path, body });
const patch = (path: string, body: Json): Step => ({ method: 'PATCH', path, body });
const remove = (path: string, body: Json = ''): Step => ({ method: 'DELETE', path, body });
const named = (metadata: JsonObject = {}): JsonObject => ({ metadata: { name: 'a', ...metadata } });

const createMap = post(MAPS, named({ labels: { size: '2', blank: '' } }));
const podSpec = { containers: [{ name: 'c', image: 'i' }] };
const watchPods = {
  ...get(`${PODS}?watch=1&timeoutSeconds=2&resourceVersion=\${0.metadata.resourceVersion}`),
  until: '"DELETED".*\\n',
};
const owner = { apiVersion: 'v1', kind: 'Pod', name: 'a', uid: 'u' };

const csrSpec = { request: pemRequest(STAFF_REQUEST), signerName: 'a.example/b', usages: ['any'] };

function decide(subresource: string, ...types: readonly string[]): Step {
  const conditions = types.map((type) => ({ type, status: 'True' }));
  return patch(`${CSRS}/$NS/${subresource}`, { status: { conditions } });
}

const TOKEN_SPECS: readonly JsonObject[] = [
  {},
  { audiences: ['a'], expirationSeconds: 600 },
  { expirationSeconds: 599 },
  { expirationSeconds: 2 ** 33 },
  { boundObjectRef: { apiVersion: 'v1', kind: 'Secret', name: 'absent' } },
  { boundObjectRef: { apiVersion: 'v1', kind: 'ConfigMap', name: 'a' } },
];

const METADATA: readonly JsonObject[] = [
  { namespace: 'other' },
  { uid: 'other' },
  { resourceVersion: '1' },
  { resourceVersion: 'x' },
  { creationTimestamp: '2015-01-01T00:00:00Z' },
  { deletionTimestamp: '2015-01-01T00:00:00Z', deletionGracePeriodSeconds: 1 },
  { ownerReferences: [owner, owner] },
  { managedFields: [{}] },
  { managedFields: [{ manager: 'm', operation: 'Other' }] },
  { name: 'b' },
  { name: '' },
  { name: '..' },
];

const DELETE_OPTIONS: readonly JsonObject[] = [
  { propagationPolicy: 'Orphan' },
  { propagationPolicy: 'Other' },
  { orphanDependents: true },
  { orphanDependents: false },
  { orphanDependents: true, propagationPolicy: 'Orphan' },
  { gracePeriodSeconds: -1 },
  { preconditions: { uid: 'other' } },
  { preconditions: { resourceVersion: '1' } },
  { dryRun: ['Other'] },
  { kind: 'Pod', apiVersion: 'v1' },
];

const LIST_QUERIES = [
  'labelSelector=blank+in+()',
  'labelSelector=size+notin+(,1)',
  'labelSelector=size>1,!other',
  'labelSelector=size,',
  'labelSelector=blank%3D',
  'fieldSelector=metadata.name!%3Da',
  'fieldSelector=metadata.name',
  'limit=x',
  'limit=-1',
  'continue=x',
  'resourceVersion=x',
  'resourceVersionMatch=Exact',
  'resourceVersion=0&resourceVersionMatch=Exact',
  'sendInitialEvents=true',
];

/** A streaming list, a token for another uid, a malformed resourceVersion, and a table. */
export const VERSIONED_STEPS: readonly Step[] = [
  {
    ...get(
      `${MAPS}?watch=1&timeoutSeconds=2&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true`,
    ),
    // With etcd 3.4, kube-apiserver accepts the request and then sends an error.
    setup: true,
    until: '\\n',
  },
  post(`${NAMESPACE}/serviceaccounts/default/token`, { metadata: { uid: 'other' } }),
  get(`${MAPS}?resourceVersion=x`),
  {
    ...get(`${NAMESPACE}/serviceaccounts`),
    headers: { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
  },
];

const SEQUENCES: Readonly<Record<string, readonly Step[]>> = {
  'absent objects': [get(MAP), put(MAP, named()), patch(MAP, {}), remove(MAP), remove(MAPS)],
  'own an empty list and a null key': [
    post('/apis/storage.k8s.io/v1/csinodes?dryRun=All', { ...named(), spec: { drivers: [] } }),
    {
      ...patch(`${NAMESPACE}/status?fieldManager=a`, {
        ...named({ name: '$NS' }),
        apiVersion: 'v1',
        kind: 'Namespace',
        status: { conditions: [{ type: null }] },
      }),
      headers: PATCH_HEADERS.apply,
    },
  ],
  'resources that only some versions serve': [
    'admissionregistration.k8s.io/v1/mutatingadmissionpolicies',
    'networking.k8s.io/v1/ipaddresses',
    'networking.k8s.io/v1/servicecidrs',
    'resource.k8s.io/v1/deviceclasses',
    'storage.k8s.io/v1/volumeattributesclasses',
  ].map((path) => ({ ...get(`/apis/${path}?limit=1`), setup: true })),
  'create twice': [createMap, createMap],
  'write options': ['dryRun=x', 'fieldValidation=x', `fieldManager=${'m'.repeat(129)}`].map(
    (query) => post(`${MAPS}?${query}`, named()),
  ),
  'delete a collection': [
    createMap,
    post(MAPS, named({ name: 'b', finalizers: ['example.com/hold'] })),
    get(`${MAPS}?limit=1`),
    remove(`${MAPS}?dryRun=All`),
    remove(MAPS),
    get(MAPS),
  ],
  'delete a held object again': [
    post(MAPS, named({ finalizers: ['example.com/hold'] })),
    remove(MAP, { orphanDependents: false }),
    remove(MAP, { propagationPolicy: 'Foreground' }),
    remove(MAP, { propagationPolicy: 'Background' }),
    patch(MAP, { metadata: { finalizers: ['example.com/new'] } }),
    patch(MAP, { metadata: { deletionTimestamp: null } }),
    put(MAP, named()),
  ],
  'delete an unbound pod': [
    post(PODS, { ...named(), spec: podSpec }),
    remove(`${PODS}/a`),
    watchPods,
  ],
  'shorten the grace of a pod': [
    post(PODS, { ...named(), spec: { ...podSpec, nodeName: 'absent' } }),
    ...[20, 40, 10, 0].map((gracePeriodSeconds) => remove(`${PODS}/a`, { gracePeriodSeconds })),
    watchPods,
  ],
  'finalize a namespace': [
    put(`${NAMESPACE}/finalize`, { ...named({ name: '$NS' }), spec: { finalizers: ['plain'] } }),
    put(`${NAMESPACE}/finalize`, {
      ...named({ name: '$NS', labels: { a: 'b' } }),
      spec: { finalizers: ['example.com/a'] },
    }),
    remove(NAMESPACE),
    remove(NAMESPACE),
    put(`${NAMESPACE}/finalize`, named({ name: '$NS' })),
    get(NAMESPACE),
  ],
  'delete a namespace without finalizers': [
    put(`${NAMESPACE}/finalize`, named({ name: '$NS' })),
    remove(NAMESPACE),
    get(NAMESPACE),
  ],
  'request a token': TOKEN_SPECS.map((spec) =>
    post(`${NAMESPACE}/serviceaccounts/default/token`, { spec }),
  ),
  'responses that differ by version': VERSIONED_STEPS,
  'review own rules': [post('/apis/authorization.k8s.io/v1/selfsubjectrulesreviews', { spec: {} })],
  'approve a certificate': [
    post(CSRS, { ...named({ name: '$NS' }), spec: csrSpec }),
    decide('status', 'Approved'),
    decide('approval', 'Approved', 'Denied'),
    decide('approval', 'Approved'),
    decide('approval', 'Denied'),
    patch(`${CSRS}/$NS/status`, { status: { certificate: 'YWJj' } }),
  ],
  'change mandatory flow control objects': [
    patch(`${FLOW}/flowschemas/catch-all?dryRun=All`, { spec: { matchingPrecedence: 5 } }),
    patch(`${FLOW}/prioritylevelconfigurations/exempt?dryRun=All`, { spec: { limited: {} } }),
  ],
  'delete protected objects': [
    remove('/api/v1/namespaces/default?dryRun=All'),
    remove('/apis/scheduling.k8s.io/v1/priorityclasses/system-node-critical?dryRun=All'),
  ],
};

function suite(name: string, steps: readonly Step[]): Suite {
  return isolated({ name: `request: ${name}`, steps });
}

/** The suites of generic requests, which are part of every sweep. */
export const REQUEST_SUITES: readonly Suite[] = [
  ...Object.entries(SEQUENCES).map(([name, steps]) => suite(name, steps)),
  ...METADATA.map((metadata) =>
    suite(`metadata ${JSON.stringify(metadata)}`, [
      createMap,
      put(MAP, named(metadata)),
      patch(MAP, { metadata }),
      post(MAPS, named({ name: 'b', ...metadata })),
    ]),
  ),
  ...DELETE_OPTIONS.map((options) =>
    suite(`delete ${JSON.stringify(options)}`, [createMap, remove(MAP, options)]),
  ),
  suite('list options', [createMap, ...LIST_QUERIES.map((query) => get(`${MAPS}?${query}`))]),
];
