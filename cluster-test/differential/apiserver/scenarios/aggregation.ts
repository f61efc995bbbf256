/** An APIService from its creation to its deletion. The backend echoes what it receives. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { aggregatedContentType } from '../../../../apiserver/http';
import type { WebhookHandler } from '../../../../apiserver/test-support/webhook-server';
import type { Step, Suite } from '../cases/case';
import { casesOf, NAMESPACE, patch, post, webhookService } from './steps';

const GROUP = 'aggregated.example.com';
const API_SERVICES = '/apis/apiregistration.k8s.io/v1/apiservices';
const V1 = `${API_SERVICES}/v1.${GROUP}`;
const ROOT = `/apis/${GROUP}/v1`;
const OWLS = `${ROOT}/namespaces/$NS/owls`;
const SLICE = '/apis/discovery.k8s.io/v1/namespaces/$NS/endpointslices/webhook';

/** Headers that differ between any two requests or HTTP clients. */
const VOLATILE = /^(audit-id|connection|accept-encoding|content-length)$/;

const echo: WebhookHandler = ({ method, url, headers, text, clientSubject }, response) => {
  if (!url.startsWith(ROOT)) return response.writeHead(404).end();
  response.setHeader('warning', '299 - "from the backend"');
  const stable = Object.entries(headers).filter(([name]) => !VOLATILE.test(name));
  return { method, url, text, clientSubject, headers: Object.fromEntries(stable) };
};

const HANDLERS: Readonly<Record<string, WebhookHandler>> = {
  '*': echo,
  [ROOT]: () => ({
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: `${GROUP}/v1`,
    resources: [
      { name: 'owls', namespaced: true, kind: 'Owl', verbs: ['get'], shortNames: ['ow'] },
      {
        name: 'owls/scale',
        namespaced: true,
        group: 'a',
        version: 'v2',
        kind: 'Scale',
        verbs: ['get'],
      },
    ],
  }),
  [`${ROOT}/events`]: (_, response) => response.write('{"type":"ADDED"}\n'),
  [`${ROOT}/redirects`]: (_, response) => response.writeHead(302, { location: ROOT }).end(),
  [`${ROOT}/resets`]: (_, response) => response.destroy(),
  [`${ROOT}/teapots`]: (_, response) => response.writeHead(418).end('short and stout'),
};

function get(path: string, more: Partial<Step> = {}): Step {
  return { method: 'GET', path, ...more };
}

function create(version: string, versionPriority: number): Step {
  const service = { namespace: '$NS', name: 'webhook' };
  return post(API_SERVICES, {
    metadata: { name: `${version}.${GROUP}` },
    spec: {
      group: GROUP,
      version,
      service,
      caBundle: '$CA_BUNDLE',
      groupPriorityMinimum: 5,
      versionPriority,
    },
  });
}

function change(path: string, body: JsonObject): Step {
  return { ...patch(path, body), setup: true };
}

/** Waits for the Available condition. */
function condition(pattern: string, path = V1): Step {
  return get(path, { until: pattern, select: ['status'] });
}

function discovery(until: string): Step {
  const headers = { accept: aggregatedContentType('v2') };
  return get('/apis', { headers, until, select: ['items', GROUP] });
}

const [service, slice] = webhookService() as [Step, Step];

const CASES = casesOf('aggregation', {
  'no Service': [
    create('v1', 1),
    condition('ServiceNotFound'),
    get(OWLS, { until: '^503' }),
    get(ROOT),
    get(`/apis/${GROUP}`),
    discovery('Stale'),
  ],
  'no endpoints': [
    service,
    condition('EndpointsNotFound'),
    change(V1, { spec: { service: { port: 444 } } }),
    condition('ServicePortError'),
    { ...slice, setup: true },
    change(SLICE, { endpoints: [] }),
    change(V1, { spec: { service: { port: 443 } } }),
    condition('MissingEndpoints'),
  ],
  available: [
    change(SLICE, { endpoints: [{ addresses: ['127.0.0.1'] }] }),
    condition('Passed'),
    get(ROOT, { until: '^200' }),
    discovery('"owls"'),
  ],
  requests: [
    get(`${OWLS}?limit=1&labelSelector=a+in+(b)`),
    get(`${OWLS}/a/proxy/b%20c/`),
    post(OWLS, { any: 'thing' }),
    patch(`${OWLS}/a`, { any: null }),
    { method: 'DELETE', path: `${OWLS}/a`, body: { dryRun: ['All'] } },
    get(`${ROOT}/events?watch=true`, { until: 'ADDED' }),
  ],
  identity: [
    get(OWLS, {
      headers: { 'x-remote-user': 'a', 'x-remote-group': 'b', 'x-remote-extra-c': 'd' },
    }),
    get(OWLS, { headers: { 'x-forwarded-for': '192.0.2.1', 'x-other': 'kept' } }),
    get(OWLS, {
      headers: {
        'impersonate-user': 'bob',
        'impersonate-group': 'system:masters',
        'impersonate-extra-a%2fb': 'c',
      },
    }),
    get(OWLS, { headers: { authorization: 'Bearer alice' } }),
  ],
  errors: [get(`${ROOT}/redirects`), get(`${ROOT}/resets`), get(`${ROOT}/teapots`)],
  'a preferred version that the backend lacks': [
    create('v2alpha1', 2),
    condition('FailedDiscoveryCheck', `${API_SERVICES}/v2alpha1.${GROUP}`),
    get('/apis', { select: ['groups', GROUP] }),
    discovery('v2alpha1'),
  ],
  removal: [
    { method: 'DELETE', path: `${NAMESPACE}/services/webhook` },
    condition('ServiceNotFound'),
    change(V1, { spec: { service: null, caBundle: null } }),
    condition('"Local"'),
    { method: 'DELETE', path: V1 },
    get(OWLS, { until: '^404' }),
  ],
});

/** The calls are not compared as such, because background checks arrive at any time. */
export const AGGREGATION_SUITE: Suite = {
  name: 'aggregation',
  setup: [],
  cases: CASES,
  webhooks: HANDLERS,
  normaliseCalls: () => [],
  exactWording: true,
};
