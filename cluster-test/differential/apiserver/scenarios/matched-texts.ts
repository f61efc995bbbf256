/**
 * Error texts that operators and clients look for, because the code and the reason do not tell the
 * errors apart. `sequences/` compares those that depend on earlier writes, and `reads/` those of
 * expired and future versions.
 */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import {
  casesOf,
  CONFIG_MAPS,
  labelled,
  NAMESPACE,
  patch,
  POD_SPEC,
  PODS,
  post,
  thing,
  THING_CRD,
  things,
} from './steps';

const SERVICES = `${NAMESPACE}/services`;
const CLAIMS = `${NAMESPACE}/persistentvolumeclaims`;
const APPS = '/apis/apps/v1/namespaces/$NS';
const RBAC = '/apis/rbac.authorization.k8s.io/v1/namespaces/$NS';
const BUDGETS = '/apis/policy/v1/namespaces/$NS/poddisruptionbudgets';
const CLASSES = '/apis/storage.k8s.io/v1/storageclasses';
const CRD = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.$NS.example.com';
const THINGS = things('v1');
const MIB = 2 ** 20;

/** A request that only prepares the next one. */
const given = (step: Step): Step => ({ ...step, setup: true });
const send = (method: string, path: string, ...expect: RegExp[]): Step => ({
  method,
  path,
  expect,
});
const asAlice = (step: Step): Step => ({ ...step, headers: { authorization: 'Bearer alice' } });
const pod = (name: string, spec: JsonObject = {}): JsonObject =>
  labelled(name, { spec: { ...POD_SPEC, ...spec } });
const service = (name: string, spec: JsonObject = {}): JsonObject =>
  labelled(name, { spec: { ports: [{ port: 80 }], ...spec } });
const storage = (size: string): JsonObject => ({ resources: { requests: { storage: size } } });
const roleRef = (name: string): JsonObject => ({ roleRef: { kind: 'Role', name } });

function apply(path: string, body: JsonObject, ...expect: RegExp[]): Step {
  return { ...patch(path, body, ...expect), headers: PATCH_HEADERS.apply };
}

function workload(name: string, spec: JsonObject = {}): JsonObject {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: POD_SPEC };
  return labelled(name, { spec: { selector: { matchLabels: labels }, template, ...spec } });
}

function budget(name: string): Step {
  const spec = { minAvailable: 1, selector: { matchLabels: { case: 'guarded' } } };
  return given(post(BUDGETS, labelled(name, { spec })));
}

function evict(...expect: RegExp[]): Step {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'guarded' } };
  return post(`${PODS}/guarded/eviction`, eviction, ...expect);
}

function bind(...expect: RegExp[]): Step {
  return post(`${PODS}/bound/binding`, labelled('bound', { target: { name: 'a' } }), ...expect);
}

const NODE_PORT = { type: 'NodePort', ports: [{ port: 80, nodePort: 30_017 }] };
const OWNER = { apiVersion: 'v1', kind: 'Pod', controller: true };
const APPLIED_MAP = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'b' } };

const UPDATES: Record<string, readonly Step[]> = {
  'a StatefulSet': [
    given(post(`${APPS}/statefulsets`, workload('a'))),
    patch(
      `${APPS}/statefulsets/a`,
      { spec: { serviceName: 'b' } },
      /Forbidden: updates to statefulset spec for fields other than/,
    ),
  ],
  'a Deployment': [
    given(post(`${APPS}/deployments`, workload('a'))),
    patch(
      `${APPS}/deployments/a`,
      { spec: { strategy: { type: 'Recreate' } } },
      /may not be specified when strategy `type` is 'Recreate'/,
    ),
  ],
  'a Pod': [
    given(post(PODS, pod('fixed'))),
    patch(
      `${PODS}/fixed`,
      { spec: { hostname: 'b' } },
      /Forbidden: pod updates may not change fields other than/,
    ),
  ],
  'a RoleBinding': [
    given(post(`${RBAC}/rolebindings`, labelled('a', roleRef('a')))),
    patch(`${RBAC}/rolebindings/a`, roleRef('b'), /cannot change roleRef/),
  ],
  'a claim': [
    given(post(CLASSES, labelled('$NS', { provisioner: 'example.com/a' }))),
    // Before 1.36 the text is "updates to parameters are forbidden".
    patch(`${CLASSES}/$NS`, { parameters: { a: 'b' } }, /parameters: .*field is immutable/),
    given(
      post(CLAIMS, labelled('a', { spec: { accessModes: ['ReadWriteOnce'], ...storage('2Gi') } })),
    ),
    patch(`${CLAIMS}/a`, { spec: storage('3Gi') }, /spec is immutable after creation/),
    given(
      patch(`${CLAIMS}/a/status`, { status: { phase: 'Bound', capacity: { storage: '2Gi' } } }),
    ),
    patch(`${CLAIMS}/a`, { spec: storage('3Gi') }, /only dynamically provisioned pvc can be/),
    patch(`${CLAIMS}/a`, { spec: storage('1Gi') }, /field can not be less than/),
  ],
  'a finalizer': [
    given(post(CONFIG_MAPS, { metadata: { name: 'held', finalizers: ['example.com/a'] } })),
    given(send('DELETE', `${CONFIG_MAPS}/held`)),
    patch(
      `${CONFIG_MAPS}/held`,
      { metadata: { finalizers: ['example.com/b'] } },
      /no new finalizers can be added if the object is being deleted/,
    ),
  ],
  'a stored version': [
    {
      ...patch(
        CRD,
        [{ op: 'replace', path: '/spec/versions/0/name', value: 'v3' }],
        /status\.storedVersions\[0\]: Invalid value: "v1"/,
      ),
      headers: PATCH_HEADERS.json,
    },
  ],
};

const ALLOCATIONS: Record<string, readonly Step[]> = {
  'a cluster IP': [
    given(post(SERVICES, service('a', { clusterIP: '10.96.0.77' }))),
    post(SERVICES, service('b', { clusterIP: '10.96.0.77' }), /provided IP is already allocated/),
    patch(`${SERVICES}/a`, { spec: { clusterIP: '10.96.0.78' } }, /may not change once set/),
  ],
  'the range of cluster IPs': [
    post(SERVICES, service('b', { clusterIP: '192.0.2.1' }), /does not match the current range/),
  ],
  'a node port': [
    given(post(SERVICES, service('c', NODE_PORT))),
    post(SERVICES, service('d', NODE_PORT), /provided port is already allocated/),
  ],
};

const BODIES: Record<string, readonly Step[]> = {
  metadata: [
    post(
      CONFIG_MAPS,
      { metadata: { name: 'a', resourceVersion: '1' } },
      /resourceVersion should not be set on objects to be created/,
    ),
    post(
      CONFIG_MAPS,
      { metadata: { name: 'a', labels: { a: 'a'.repeat(64) } } },
      /must be no more than 63/,
    ),
    post(CONFIG_MAPS, labelled('a'.repeat(254)), /must be no more than 253 characters/),
    post(
      CONFIG_MAPS,
      { metadata: { name: 'a', annotations: { a: 'a'.repeat(MIB / 4) } } },
      /metadata\.annotations: Too long/,
    ),
    post(
      CONFIG_MAPS,
      {
        metadata: {
          name: 'a',
          ownerReferences: ['a', 'b'].map((name) => ({ ...OWNER, name, uid: name })),
        },
      },
      /Only one reference can have Controller set to true/,
    ),
  ],
  'a custom resource': [
    given(post(THINGS, thing('v1', 'a'))),
    {
      ...send('PUT', `${THINGS}/a`, /must be specified for an update/),
      body: thing('v1', 'a'),
    },
    {
      ...patch(`${THINGS}/a`, {}, /the body of the request was in an unknown format/),
      headers: PATCH_HEADERS.strategic,
    },
    post(
      `${THINGS}?fieldValidation=Strict`,
      thing('v1', 'b', { extra: 1 }),
      /strict decoding error: unknown field "spec\.extra"/,
    ),
    apply(
      `${THINGS}/a?fieldManager=a`,
      thing('v1', 'a', { extra: 1 }),
      /failed to create typed patch object .*\.spec\.extra: field not declared in schema/,
    ),
  ],
  decoding: [
    post(
      `${CONFIG_MAPS}?fieldValidation=Strict`,
      labelled('a', { extra: 1 }),
      /strict decoding error: unknown field "extra"/,
    ),
    post(CONFIG_MAPS, labelled('a', { data: { a: 1 } }), /cannot be handled as a ConfigMap/),
    {
      ...patch(
        `${THINGS}/a`,
        [{ op: 'test', path: '/kind', value: 'Other' }],
        /the server rejected our request due to an error in our request/,
      ),
      headers: PATCH_HEADERS.json,
    },
  ],
  sizes: [
    post(THINGS, thing('v1', 'b', { extra: 'a'.repeat(3 * MIB) }), /Request entity too large/),
    post(
      PODS,
      pod('large', { containers: [{ name: 'a', image: 'a', args: ['a'.repeat(1.75 * MIB)] }] }),
      /^500 .*etcdserver: request is too large/,
    ),
    post(
      PODS,
      pod('large', { containers: [{ name: 'a', image: 'a', args: ['a'.repeat(2.5 * MIB)] }] }),
      /^500 .*trying to send message larger than max/,
    ),
  ],
  apply: [
    given(apply(`${CONFIG_MAPS}/b?fieldManager=a`, { ...APPLIED_MAP, data: { a: '1' } })),
    apply(
      `${CONFIG_MAPS}/b?fieldManager=b`,
      { ...APPLIED_MAP, data: { a: '2' } },
      /Apply failed with 1 conflict: conflict with "a": \.data\.a/,
    ),
    apply(
      `${CONFIG_MAPS}/b?fieldManager=a`,
      { ...APPLIED_MAP, metadata: { name: 'b', managedFields: [{ manager: 'a' }] } },
      /metadata\.managedFields must be nil/,
    ),
    apply(
      `${SERVICES}/e?fieldManager=a`,
      {
        apiVersion: 'v1',
        kind: 'Service',
        ...service('e', { ports: [{ port: 80 }, { port: 80 }] }),
      },
      /duplicate entries for key/,
    ),
  ],
};

const ROUTES: Record<string, readonly Step[]> = {
  routes: [
    send('GET', `${APPS}/absent`, /the server could not find the requested resource/),
    send('GET', '/apis/authentication.k8s.io/v1/tokenreviews', /does not allow this method/),
    send('GET', `${PODS}?fieldSelector=spec.a=b`, /field label not supported: spec\.a/),
    send('GET', `${THINGS}?fieldSelector=spec.a=b`, /field label not supported: spec\.a/),
  ],
  'a Pod without a Node': [
    given(post(PODS, pod('two', { containers: ['a', 'b'].map((name) => ({ name, image: 'a' })) }))),
    send('GET', `${PODS}/two/log`, /a container name must be specified for pod two/),
    send('GET', `${PODS}/two/log?container=c`, /container c is not valid for pod two/),
    send(
      'POST',
      `${PODS}/two/exec?container=a&command=a&stdout=true`,
      /pod two does not have a host assigned/,
    ),
  ],
  binding: [given(post(PODS, pod('bound'))), bind(), bind(/is already assigned to node "a"/)],
  eviction: [
    given(post(PODS, pod('guarded'))),
    given(patch(`${PODS}/guarded/status`, { status: { phase: 'Running' } })),
    budget('a'),
    evict(/Cannot evict pod as it would violate the pod's disruption budget/),
    budget('b'),
    evict(/more than one PodDisruptionBudget/),
  ],
};

const REFUSALS: Record<string, readonly Step[]> = {
  authorization: [
    asAlice(send('GET', PODS, /pods is forbidden: User "alice" cannot list resource "pods"/)),
    given(
      post(
        `${RBAC}/roles`,
        labelled('author', {
          rules: [
            { apiGroups: ['rbac.authorization.k8s.io'], resources: ['roles'], verbs: ['create'] },
          ],
        }),
      ),
    ),
    given(
      post(
        `${RBAC}/rolebindings`,
        labelled('author', { ...roleRef('author'), subjects: [{ kind: 'User', name: 'alice' }] }),
      ),
    ),
    {
      ...asAlice(
        post(
          `${RBAC}/roles`,
          labelled('more', { rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] }),
          /is attempting to grant RBAC permissions not currently held/,
        ),
      ),
      until: 'attempting',
    },
  ],
  admission: [
    post(PODS, pod('a', { serviceAccountName: 'absent' }), /error looking up service account/),
    send('DELETE', '/api/v1/namespaces/default', /this namespace may not be deleted/),
    given(
      patch(NAMESPACE, {
        metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } },
      }),
    ),
    {
      ...post(`${PODS}?dryRun=All`, pod('a', { hostPID: true }), /violates PodSecurity "baseline/),
      until: '^403',
    },
  ],
};

/** The suite of texts that programs match on. */
export const MATCHED_TEXT_SUITE: Suite = {
  name: 'matched texts',
  setup: THING_CRD,
  exactWording: true,
  cases: casesOf('matched texts', {
    ...UPDATES,
    ...ALLOCATIONS,
    ...BODIES,
    ...ROUTES,
    ...REFUSALS,
  }),
};
