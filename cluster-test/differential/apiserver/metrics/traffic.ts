/** Requests that give each metric its series. No controller touches the resources that they use. */
import { CONVERSION_SUITES } from '../scenarios/conversion';
import { POLICY_SUITES } from '../scenarios/policies';
import { WEBHOOK_MATCHING_SUITES } from '../scenarios/webhook-matching';
import { WEBHOOK_RESPONSE_SUITES } from '../scenarios/webhook-responses';
import type { Suite } from '../cases/case';
import type { Request } from '../servers/server';

const CORE = '/api/v1/namespaces/default';
const POD = { containers: [{ name: 'a', image: 'a' }] };
const AGGREGATED = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
const metadata = { name: 'a' };

export function request(method: string, path: string, body?: object, headers = {}): Request {
  return { method, path, headers, body: body === undefined ? '' : JSON.stringify(body) };
}

/** The values of the label `resource` whose requests are all the test's own. */
export const OWN_RESOURCES = ['podtemplates', 'controllerrevisions', 'csinodes', 'gadgets'];

export const POD_PATH = `${CORE}/pods/a`;
export const GADGETS = '/apis/example.com/v1/namespaces/default/gadgets';

export const SETUP: readonly Request[] = [
  request('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    metadata,
    webhooks: [
      {
        name: 'fails-open.example.com',
        clientConfig: { service: { namespace: 'default', name: 'absent' } },
        rules: [
          { operations: ['*'], apiGroups: [''], apiVersions: ['v1'], resources: ['podtemplates'] },
        ],
        failurePolicy: 'Ignore',
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
      },
    ],
  }),
  request('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'gadgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          subresources: { status: {} },
          schema: { openAPIV3Schema: { type: 'object' } },
        },
      ],
    },
  }),
  request('POST', `${CORE}/serviceaccounts`, { metadata: { name: 'default' } }),
  request('POST', `${CORE}/pods`, { metadata, spec: POD }),
];

function everyVerb(path: string, apiVersion: string, kind: string, fields: object): Request[] {
  const object = { apiVersion, kind, metadata, ...fields };
  const streamed = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan';
  return [
    ...['?dryRun=All', '?dryRun=some', '', ''].map((query) =>
      request('POST', path + query, object),
    ),
    request('PUT', `${path}/a`, { ...object, metadata: { name: 'a', resourceVersion: '1' } }),
    request('PATCH', `${path}/a`, { metadata: { labels: { a: 'b' } } }),
    request('PATCH', `${path}/a/status`, {}),
    request('PATCH', `${path}/a?fieldManager=test`, object, {
      'content-type': 'application/apply-patch+yaml',
    }),
    ...['/a', '/absent', '', '?fieldSelector=metadata.name%3Da', '?labelSelector=a'].map((rest) =>
      request('GET', path + rest),
    ),
    request('GET', path.replace('/namespaces/default', '')),
    request('GET', `${path}?watch=true&timeoutSeconds=1&allowWatchBookmarks=true&${streamed}`),
    request('GET', path, undefined, { authorization: 'Bearer alice' }),
    request('GET', path, undefined, { authorization: 'Bearer wrong' }),
    request('DELETE', `${path}/a`),
    request('DELETE', path),
  ];
}

/** Lists that may run at the same time. Their requests are counted exactly. */
export const REQUESTS: readonly (readonly Request[])[] = [
  [
    ...everyVerb(`${CORE}/podtemplates`, 'v1', 'PodTemplate', { template: { spec: POD } }),
    request('PUT', `${CORE}/podtemplates`, {}),
  ],
  everyVerb(
    '/apis/apps/v1/namespaces/default/controllerrevisions',
    'apps/v1',
    'ControllerRevision',
    {
      data: {},
      revision: 1,
    },
  ),
  everyVerb('/apis/storage.k8s.io/v1/csinodes', 'storage.k8s.io/v1', 'CSINode', {
    spec: { drivers: [] },
  }),
  // kube-apiserver counts a list of one name as a GET, but only for custom resources.
  everyVerb(GADGETS, 'example.com/v1', 'Gadget', {}).filter(
    ({ path }) => !path.includes('fieldSelector'),
  ),
  [
    request('GET', '/api/v1', undefined, { authorization: 'Bearer alice' }),
    request('GET', `${POD_PATH}/log`),
    request('POST', `${CORE}/pods/absent/exec?command=a&stdout=true`),
    ...['/healthz', '/livez', '/readyz', '/readyz/ping', '/version', '/nothing'].map((path) =>
      request('GET', path),
    ),
    ...[
      '/api',
      '/apis',
      '/api/v1',
      '/api/v1/nothing',
      '/openapi/v3',
      '/openapi/v3/apis/node.k8s.io/v1',
    ].map((path) => request('GET', path)),
    ...['/api', '/apis'].map((path) => request('GET', path, undefined, { accept: AGGREGATED })),
  ],
];

const SUITE_NAMES = [
  'admission verdicts',
  'admission matching',
  'admission validating policy',
  'conversion reads',
];

/** For the metrics of webhooks and policies. The last one has a CRD. */
export const SUITES: readonly Suite[] = [
  ...WEBHOOK_RESPONSE_SUITES,
  ...WEBHOOK_MATCHING_SUITES,
  ...POLICY_SUITES,
  ...CONVERSION_SUITES,
].filter(({ name }) => SUITE_NAMES.includes(name));
