/** What admission webhooks receive for each kind of write, and what their mutations lead to. */
import { objectsAt, textAt } from '../../../../apiserver/machinery/fields';
import type { Json } from '../../../../apiserver/machinery/object';
import {
  adding,
  patchFields,
  responding,
  ruleFor,
} from '../../../../apiserver/test-support/admission-webhooks';
import type { WebhookHandler } from '../../../../apiserver/test-support/webhook-server';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import {
  casesOf,
  CONFIG_MAPS,
  distinct,
  install,
  labelled,
  NAMESPACE,
  only,
  patch,
  POD_SPEC,
  PODS,
  post,
  thing,
  THING_CRD,
  things,
  webhook,
} from './steps';

const DEPLOYMENTS = '/apis/apps/v1/namespaces/$NS/deployments';
const DEPLOYMENT = labelled('web', {
  spec: {
    selector: { matchLabels: { a: 'b' } },
    template: { metadata: { labels: { a: 'b' } }, spec: POD_SPEC },
  },
});

const EVERYTHING = {
  rules: [
    ruleFor('*/*', { scope: 'Namespaced' }),
    ruleFor('namespaces/*'),
    ruleFor('selfsubjectreviews'),
  ],
};

function apply(name: string, value: string, ...expect: RegExp[]): Step {
  const body = labelled(name, { apiVersion: 'v1', kind: 'ConfigMap', data: { a: value } });
  const path = `${CONFIG_MAPS}/${name}?fieldManager=m&force=true`;
  return { ...patch(path, body, ...expect), headers: PATCH_HEADERS.apply };
}

/**
 * A Pod is updated and then deleted, with two reviews each. While kube-apiserver's cache lags, it
 * first sends reviews of older states.
 */
function withoutStaleReviews(calls: Json): Json {
  const request = ['body', 'request'];
  const deletesPod = objectsAt(calls).some(
    (call) =>
      textAt(call, ...request, 'operation') === 'DELETE' &&
      textAt(call, ...request, 'kind', 'kind') === 'Pod',
  );
  return deletesPod ? objectsAt(distinct(calls)).slice(-4) : calls;
}

/** keelson has no stale reviews to drop. */
const FOUR_CALLS = /^(?=(.*?"POST"){4})(?!(.*?"POST"){5})/;

const reviews: Suite = {
  name: 'admission reviews',
  normaliseCalls: withoutStaleReviews,
  webhooks: { '*': responding() },
  setup: [
    ...install('mutating', [webhook('mutate', EVERYTHING)]),
    ...install('validating', [webhook('validate', EVERYTHING)]),
  ],
  cases: casesOf('admission reviews', {
    verbs: [
      post(CONFIG_MAPS, labelled('a'), /"\/mutate.*"CREATE".*"username":"admin".*"\/validate/),
      { method: 'PUT', path: `${CONFIG_MAPS}/a`, body: labelled('a', { data: { a: '1' } }) },
      patch(`${CONFIG_MAPS}/a?fieldValidation=Strict`, { data: { a: '2' } }, /UpdateOptions/),
      patch(`${CONFIG_MAPS}/a`, {}),
      post(CONFIG_MAPS, labelled('a'), /^409/),
      {
        method: 'PUT',
        path: `${CONFIG_MAPS}/a`,
        body: { metadata: { name: 'a', resourceVersion: '1' } },
      },
      { method: 'DELETE', path: `${CONFIG_MAPS}/a`, expect: [/"object":null,"oldObject":\{/] },
      { method: 'DELETE', path: `${CONFIG_MAPS}/a` },
    ],
    'dry run': [
      post(`${CONFIG_MAPS}?dryRun=All`, labelled('b'), /"dryRun":true.*"dryRun":\["All"\]/),
    ],
    'generated name': [post(`${CONFIG_MAPS}?dryRun=All`, { metadata: { generateName: 'gen-' } })],
    invalid: [post(CONFIG_MAPS, labelled('c', { data: { '!': '' } }), /^422(?!.*"\/validate)/)],
    apply: [apply('d', '1', /CreateOptions/), apply('d', '2', /UpdateOptions/)],
    collection: [
      post(CONFIG_MAPS, labelled('e')),
      { method: 'DELETE', path: `${CONFIG_MAPS}?labelSelector=case%3De` },
    ],
    finalizer: [
      post(CONFIG_MAPS, { metadata: { name: 'f', finalizers: ['example.com/hold'] } }),
      { method: 'DELETE', path: `${CONFIG_MAPS}/f`, body: { propagationPolicy: 'Background' } },
      patch(`${CONFIG_MAPS}/f`, { metadata: { finalizers: null } }),
    ],
    secret: [post(`${NAMESPACE}/secrets`, labelled('a', { stringData: { a: 'b' } }))],
    service: [post(`${NAMESPACE}/services`, labelled('a', { spec: { ports: [{ port: 80 }] } }))],
    subresources: [
      post(DEPLOYMENTS, DEPLOYMENT),
      patch(`${DEPLOYMENTS}/web/status`, { status: { replicas: 1 } }, /"subResource":"status"/),
      patch(`${DEPLOYMENTS}/web/scale`, { spec: { replicas: 2 } }, /"oldObject":\{"kind":"Scale"/),
    ],
    pod: [
      post(PODS, labelled('a', { spec: POD_SPEC })),
      post(`${PODS}/a/binding`, { metadata: { name: 'a' }, target: { name: 'node' } }),
      post(`${PODS}/a/eviction`, {
        apiVersion: 'policy/v1',
        kind: 'Eviction',
        metadata: { name: 'a' },
      }),
      { method: 'DELETE', path: `${PODS}/a?gracePeriodSeconds=0`, expect: [FOUR_CALLS] },
    ],
    token: [post(`${NAMESPACE}/serviceaccounts/default/token`, { spec: {} })],
    review: [post('/apis/authentication.k8s.io/v1/selfsubjectreviews', {})],
    namespace: [
      patch(NAMESPACE, { metadata: { labels: { a: 'b' } } }, /"namespace":"n\w+","operation"/),
      post('/api/v1/namespaces', { metadata: { name: '$NS' } }),
    ],
  }),
};

/** Appends a letter to `data.log`. */
function logging(letter: string): WebhookHandler {
  return responding((request) => {
    const log = textAt(request, 'object', 'data', 'log') + letter;
    return patchFields({ op: 'add', path: '/data', value: { log } });
  });
}

const AGAIN = { reinvocationPolicy: 'IfNeeded' };
const on = (operation: string, resource = 'configmaps') => ({
  rules: [ruleFor(resource, { operations: [operation] })],
});

const mutations: Suite = {
  name: 'admission mutations',
  exactWording: true,
  webhooks: {
    '/sidecar': adding('/spec/containers/-', { name: 'sidecar', image: 'sidecar' }),
    '/a': logging('a'),
    '/b': logging('b'),
    '/c': logging('c'),
    '/alone': logging('x'),
    '/rename': adding('/metadata/name', 'other'),
    '/uid': adding('/metadata/uid', 'other'),
    '/delete': adding('/data', {}),
    '/scale': adding('/spec/replicas', 7),
    '/part': adding('/spec/part', { size: 1, surplus: true }),
    '/null': adding('/spec/part/size', null),
    '/managers': responding(patchFields({ op: 'remove', path: '/metadata/managedFields' })),
    '/target': adding('/spec/targetCPUUtilizationPercentage', 42),
    '/deny': responding({ allowed: false }),
    '*': responding(),
  },
  setup: [
    ...THING_CRD,
    ...install('mutating', [
      webhook('early', { ...on('CREATE', 'pods'), ...AGAIN }),
      webhook('sidecar', on('CREATE', 'pods')),
      webhook('late', { ...on('CREATE', 'pods'), ...AGAIN }),
      webhook('a', { ...only('order'), ...AGAIN }),
      webhook('b', only('order')),
      webhook('c', { ...only('order'), ...AGAIN }),
      webhook('alone', { ...only('alone'), ...AGAIN }),
      webhook('rename', { ...only('rename'), ...on('UPDATE') }),
      webhook('uid', { ...only('uid'), ...on('UPDATE') }),
      webhook('deny', { ...only('deny'), ...on('UPDATE') }),
      webhook('delete', { ...only('delete'), ...on('DELETE') }),
      webhook('scale', on('UPDATE', '*/scale')),
      webhook('null', { ...only('null'), ...on('CREATE', 'things') }),
      webhook('managers', only('managers')),
      webhook('part', {
        ...only('a'),
        rules: [ruleFor('things', { apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] })],
      }),
      webhook('exact', {
        ...only('a'),
        rules: [ruleFor('things', { apiVersions: ['v1'] })],
        matchPolicy: 'Exact',
      }),
      webhook('target', { rules: [ruleFor('horizontalpodautoscalers', { apiVersions: ['v1'] })] }),
    ]),
  ],
  cases: casesOf('admission mutations', {
    sidecar: [
      post(
        PODS,
        labelled('a', { spec: POD_SPEC }),
        /^201.*"Always","name":"sidecar".{0,300}volumeMounts.* \[\{"method"/,
        /"\/early.*"\/sidecar.*"\/late.*"\/early.*"\/late/,
      ),
    ],
    reinvocation: [
      post(CONFIG_MAPS, labelled('order'), /"log":"abcac"\}\} /),
      post(CONFIG_MAPS, labelled('alone'), /"log":"x"\}\} /),
    ],
    rename: [
      post(CONFIG_MAPS, labelled('rename')),
      patch(`${CONFIG_MAPS}/rename`, { data: { a: 'b' } }, /^4/),
      { method: 'PUT', path: `${CONFIG_MAPS}/rename`, body: labelled('rename'), expect: [/^4/] },
      { method: 'GET', path: `${CONFIG_MAPS}/other`, expect: [/^404/] },
    ],
    uid: [post(CONFIG_MAPS, labelled('uid')), patch(`${CONFIG_MAPS}/uid`, {}, /^4/)],
    'one call for a denial': [
      post(CONFIG_MAPS, labelled('deny')),
      patch(`${CONFIG_MAPS}/deny`, {}, /^400(?!.*"\/deny.*"\/deny)/),
    ],
    deletion: [
      post(CONFIG_MAPS, labelled('delete')),
      { method: 'DELETE', path: `${CONFIG_MAPS}/delete`, expect: [/^500.*attempted to modify/] },
    ],
    scale: [
      post(DEPLOYMENTS, DEPLOYMENT),
      patch(`${DEPLOYMENTS}/web/scale`, { spec: { replicas: 2 } }),
      { method: 'GET', path: `${DEPLOYMENTS}/web`, expect: [/"replicas":7/] },
    ],
    'equivalent custom version': [
      post(things('v2'), thing('v2', 'a'), /^201(?!.*(surplus|\/exact)).*"colour":"red"/),
      patch(
        `${things('v2')}/a`,
        { spec: null, metadata: { labels: null } },
        /"oldObject".*com\/v1/,
      ),
    ],
    'null in a custom resource': [post(things('v1'), thing('v1', 'null', { part: {} }), /^422/)],
    'removing an absent field': [
      post(CONFIG_MAPS, { metadata: { name: 'managers' } }),
      patch(`${CONFIG_MAPS}/managers`, labelled('managers'), /^500.*nonexistent key/),
    ],
    'equivalent built-in version': [
      post(
        '/apis/autoscaling/v2/namespaces/$NS/horizontalpodautoscalers',
        labelled('a', {
          spec: {
            maxReplicas: 2,
            scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
          },
        }),
        /"averageUtilization":42/,
      ),
    ],
  }),
};

const QUOTAS = `${NAMESPACE}/resourcequotas`;
const hard = { configmaps: '1' };

const quota: Suite = {
  name: 'admission before quota',
  webhooks: { '/deny': responding({ allowed: false }) },
  setup: [
    post(QUOTAS, labelled('a', { spec: { hard } })),
    patch(`${QUOTAS}/a/status`, { status: { hard, used: { configmaps: '0' } } }),
    ...install('validating', [webhook('deny', only('denied'))]),
  ],
  cases: casesOf('admission before quota', {
    'a denied write uses none': [
      post(CONFIG_MAPS, labelled('denied'), /^400/),
      post(CONFIG_MAPS, labelled('first'), /^201/),
      post(CONFIG_MAPS, labelled('second'), /^403.*exceeded quota/),
    ],
  }),
};

export const WEBHOOK_WRITE_SUITES: readonly Suite[] = [reviews, mutations, quota];
