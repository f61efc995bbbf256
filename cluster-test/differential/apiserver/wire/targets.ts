/** The resources that generated requests go to, each with the valid requests that are varied. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { PATCH_HEADERS, type Step } from '../cases/case';
import { patch, POD_SPEC, post } from '../scenarios/steps';

/** A request in the parts that are varied separately. */
export interface Draft extends Pick<Step, 'method' | 'body' | 'encoding'> {
  /** Up to the version. */
  readonly root: string;
  /** `/namespaces/NAME`, or empty. */
  readonly scope: string;
  /** Resource, name and subresource. */
  readonly rest: string;
  readonly query: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
}

/** The objects of one suite, and the valid requests for them. */
export interface Target {
  readonly name: string;
  readonly setup: readonly Step[];
  readonly drafts: readonly Draft[];
}

interface Kind {
  readonly resource: string;
  readonly type: { readonly apiVersion: string; readonly kind: string };
  readonly scope: string;
  readonly fields?: JsonObject;
  /** Subresources that are read and written like an object. */
  readonly views?: readonly string[];
  /** Subresources that are posted to, with their bodies. */
  readonly actions?: Readonly<Record<string, JsonObject>>;
}

/** The scope of the suite's namespace. */
export const OWN = '/namespaces/$NS';
/** The object that requests name. A second one follows it in lists. */
export const NAME = 'a-$NS';
/** The resourceVersion at which that object was created; the other writes of the setup follow. */
export const FIRST_VERSION = '${2.metadata.resourceVersion}';

const GROUP = '$NS.example.com';
const labels = { suite: '$NS' };
/** Has all that admission would add, so that a PUT of it changes nothing. */
const pod = {
  ...POD_SPEC,
  serviceAccountName: 'default',
  automountServiceAccountToken: false,
  tolerations: [{ operator: 'Exists' }],
  priority: 0,
  preemptionPolicy: 'PreemptLowerPriority',
};
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const SCALE = { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 3 } };

const KINDS: readonly Kind[] = [
  {
    resource: 'configmaps',
    type: { apiVersion: 'v1', kind: 'ConfigMap' },
    scope: OWN,
    fields: { data: { a: 'b' } },
  },
  {
    resource: 'pods',
    type: { apiVersion: 'v1', kind: 'Pod' },
    scope: OWN,
    fields: { spec: pod },
    views: ['status'],
    actions: {
      eviction: { apiVersion: 'policy/v1', kind: 'Eviction' },
      binding: { apiVersion: 'v1', kind: 'Binding', target: { name: 'absent' } },
    },
  },
  {
    resource: 'deployments',
    type: { apiVersion: 'apps/v1', kind: 'Deployment' },
    scope: OWN,
    fields: {
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    },
    views: ['status', 'scale'],
  },
  {
    resource: 'namespaces',
    type: { apiVersion: 'v1', kind: 'Namespace' },
    scope: '',
    views: ['status', 'finalize'],
  },
  {
    resource: 'clusterroles',
    type: { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' },
    scope: '',
  },
  {
    resource: 'widgets',
    type: { apiVersion: `${GROUP}/v1`, kind: 'Widget' },
    scope: OWN,
    fields: { spec: { size: 1 } },
    views: ['status', 'scale'],
  },
  { resource: 'gadgets', type: { apiVersion: `${GROUP}/v1`, kind: 'Gadget' }, scope: '' },
];

function rootOf(apiVersion: string): string {
  return apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
}

function objectOf({ type, fields }: Kind, name: string): JsonObject {
  return { ...type, metadata: { name, labels }, ...fields };
}

function install({ resource, type, scope, views }: Kind): Step {
  const scale = { specReplicasPath: '.spec.size', statusReplicasPath: '.status.size' };
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const subresources = views && { status: {}, scale };
  return post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${resource}.${GROUP}` },
    spec: {
      group: GROUP,
      scope: scope === '' ? 'Cluster' : 'Namespaced',
      names: { plural: resource, kind: type.kind },
      versions: [
        { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, subresources },
      ],
    },
  });
}

/** Leaves two objects, and a history with each type of event. */
function setupOf(kind: Kind): readonly Step[] {
  const root = rootOf(kind.type.apiVersion);
  const path = `${root}${kind.scope}/${kind.resource}`;
  const cached = { method: 'GET', path: `${path}?resourceVersion=0` };
  return [
    root.includes(GROUP) ? install(kind) : { method: 'GET', path: root },
    { ...cached, until: '^200' },
    ...[NAME, 'b-$NS', 'c-$NS'].map((name) => post(path, objectOf(kind, name))),
    { method: 'DELETE', path: `${path}/c-$NS` },
    patch(`${path}/b-$NS`, { metadata: { labels: { last: 'last-$NS' } } }),
    { ...cached, until: 'last-$NS' },
  ];
}

const GET: Draft = { method: 'GET', root: '', scope: '', rest: '', query: [], headers: {} };

function readsAndUpdates(get: Draft, object: JsonObject): readonly Draft[] {
  const metadata = { name: NAME, labels, resourceVersion: FIRST_VERSION };
  const annotations = { a: 'b' };
  const operations = [{ op: 'add', path: '/metadata/annotations', value: annotations }];
  const patching = { ...get, method: 'PATCH' };
  const query = ['fieldManager=a'];
  return [
    get,
    get,
    { ...get, method: 'PUT', body: { ...object, metadata } },
    { ...patching, headers: PATCH_HEADERS.merge, body: { metadata: { annotations } } },
    { ...patching, headers: PATCH_HEADERS.json, body: operations },
    { ...patching, headers: PATCH_HEADERS.apply, query, body: { ...object, metadata } },
  ];
}

function draftsOf(kind: Kind): readonly Draft[] {
  const { resource, type, scope, views = [], actions = {} } = kind;
  const list = { ...GET, root: rootOf(type.apiVersion), scope, rest: `/${resource}` };
  const get = { ...list, rest: `/${resource}/${NAME}` };
  const below = (name: string): Draft => ({ ...get, rest: `${get.rest}/${name}` });
  const options = { kind: 'DeleteOptions', apiVersion: 'v1', dryRun: ['All'] };
  const ofCollection = [
    list,
    { ...list, query: ['watch=1'] },
    { ...list, query: ['watch=1', `resourceVersion=${FIRST_VERSION}`] },
    { ...list, method: 'POST', body: objectOf(kind, 'new-$NS') },
  ];
  return [
    ...ofCollection,
    ...ofCollection,
    ...['application/json', TABLE].map((accept) => ({
      ...list,
      query: ['watch=1', 'allowWatchBookmarks=true'],
      headers: { accept },
    })),
    ...[list, get].map((each) => ({ ...each, headers: { accept: TABLE } })),
    ...(resource === 'pods' ? [below('log')] : []),
    ...[list, get].flatMap((each) => [
      { ...each, method: 'DELETE' },
      { ...each, method: 'DELETE', body: options },
    ]),
    ...readsAndUpdates(get, objectOf(kind, NAME)),
    ...views.flatMap((view) =>
      readsAndUpdates(below(view), view === 'scale' ? SCALE : objectOf(kind, NAME)),
    ),
    ...Object.entries(actions).map(([action, body]) => ({
      ...below(action),
      method: 'POST',
      body: { ...body, metadata: { name: NAME } },
    })),
  ];
}

const REVIEW: Draft = {
  ...GET,
  method: 'POST',
  root: '/apis/authorization.k8s.io/v1',
  rest: '/selfsubjectaccessreviews',
  body: {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes: { verb: 'get', resource: 'pods' } },
  },
};

const DISCOVERY = ['/apis/authorization.k8s.io', REVIEW.root].map((root) => ({ ...GET, root }));

/** Built-in and custom, in both scopes, and what is served without being stored. */
export const TARGETS: readonly Target[] = [
  ...KINDS.map((kind) => ({ name: kind.resource, setup: setupOf(kind), drafts: draftsOf(kind) })),
  { name: 'unstored', setup: [], drafts: [REVIEW, REVIEW, ...DISCOVERY] },
];
