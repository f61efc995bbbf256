/** The plugins of hardened clusters: requests, and what kube-apiserver 1.34 responds to them. */
import { objectAt, textAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { WebhookServer } from '../../../../apiserver/test-support/webhook-server';
import { admissionText, eventLimits } from './files';

/** Sends a body, as a merge patch if the method is PATCH. Resolves with the response's body. */
export type Send = (method: string, path: string, body: object) => Promise<JsonObject>;

/** A request's title, the response, and the fields that the response must have. */
type Outcome = readonly [title: string, actual: JsonObject, expected: object];

export const HARDENING_PLUGINS = [
  'AlwaysPullImages',
  'DenyServiceExternalIPs',
  'EventRateLimit',
  'PodNodeSelector',
];

export const HARDENING_FILE = admissionText({
  plugins: [
    {
      name: 'EventRateLimit',
      configuration: eventLimits(
        { type: 'Namespace', qps: 1, burst: 5 },
        { type: 'SourceAndObject', qps: 1, burst: 5 },
      ),
    },
    {
      name: 'PodNodeSelector',
      configuration: {
        podNodeSelectorPluginConfig: { clusterDefaultNodeSelector: 'pool=a', few: 'pool=a, b=c' },
      },
    },
  ],
});

const NAMESPACES = '/api/v1/namespaces';
const container = (name: string): object => ({ name, image: 'i:1', imagePullPolicy: 'Never' });
const pod = (name: string, spec: object = {}): object => ({
  metadata: { name },
  spec: { containers: [container('c')], ...spec },
});

/** Plays all requests on a server with the plugins and the file, but without ServiceAccount. */
export async function* playHardening(send: Send): AsyncGenerator<Outcome> {
  yield* pulls(send);
  yield* selectors(send);
  yield* externalIps(send);
  yield* events(send);
}

async function* pulls(send: Send): AsyncGenerator<Outcome> {
  await send('POST', NAMESPACES, { metadata: { name: 'pulls', labels: { hook: 'yes' } } });
  const pods = `${NAMESPACES}/default/pods`;
  const always = [{ imagePullPolicy: 'Always' }];
  yield [
    'all containers pull',
    await send('POST', pods, pod('a', { initContainers: [container('init')] })),
    { spec: { containers: always, initContainers: always } },
  ];
  const ephemeralContainers = [container('debug')];
  yield [
    'a subresource is left alone',
    await send('PATCH', `${pods}/a/ephemeralcontainers`, { spec: { ephemeralContainers } }),
    { spec: { ephemeralContainers } },
  ];
  yield [
    'so is an update without a new image',
    await send('PATCH', `${pods}/a`, { metadata: { labels: { a: 'b' } } }),
    { spec: { ephemeralContainers } },
  ];
  const patch = { spec: { containers: [{ ...container('c'), image: 'i:2' }] } };
  const { code } = await send('PATCH', `${pods}/a`, patch);
  yield ['a new image would change the policy of the debugger', { code }, { code: 422 }];
  yield* undonePulls(send);
}

/** Only a webhook that is called again has the last word. */
async function* undonePulls(send: Send): AsyncGenerator<Outcome> {
  const server = await WebhookServer.start();
  const operations = ['containers', 'initContainers'].map((list) => {
    return { op: 'replace', path: `/spec/${list}/0/imagePullPolicy`, value: 'Never' };
  });
  const clientConfig = server.handle('/', ({ json: { request, ...type } }) => ({
    ...type,
    response: {
      uid: textAt(request, 'uid'),
      allowed: true,
      patchType: 'JSONPatch',
      patch: btoa(JSON.stringify(operations)),
    },
  }));
  try {
    await send('POST', '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
      metadata: { name: 'never' },
      webhooks: [
        {
          name: 'never.example.com',
          clientConfig,
          rules: [
            { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] },
          ],
          namespaceSelector: { matchLabels: { hook: 'yes' } },
          reinvocationPolicy: 'IfNeeded',
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
        },
      ],
    });
    const body = pod('b', { initContainers: [container('init')] });
    // kube-apiserver learns of a webhook a moment later.
    const response = await untilRejected(() =>
      send('POST', `${NAMESPACES}/pulls/pods?dryRun=All`, body),
    );
    const reasons = ['initContainers', 'containers'].map(
      (list) =>
        `pods "b" is forbidden: spec.${list}[0].imagePullPolicy: Unsupported value: "Never": ` +
        'supported values: "Always"',
    );
    yield ['an undone policy', response, { code: 500, message: `[${reasons.join(', ')}]` }];
  } finally {
    await server.close();
  }
}

async function* selectors(send: Send): AsyncGenerator<Outcome> {
  const annotated = { own: 'zone = x', none: '', broken: 'zone', few: undefined };
  for (const [name, selector] of Object.entries(annotated)) {
    const annotations = { 'scheduler.alpha.kubernetes.io/node-selector': selector };
    await send('POST', NAMESPACES, { metadata: { name, annotations } });
  }
  const forbidden = (why: string): object => ({
    code: 403,
    message: `pods "p" is forbidden: pod node label selector ${why}`,
  });
  const cases: readonly (readonly [string, object, object])[] = [
    ['default', { b: 'x' }, { selector: 'b=x,pool=a' }],
    ['default', { pool: 'b' }, forbidden('conflicts with its namespace node label selector')],
    ['own', { pool: 'b' }, { selector: 'pool=b,zone=x' }],
    ['none', {}, { selector: '' }],
    ['broken', {}, { code: 500, message: 'invalid selector: [zone]' }],
    ['few', { b: 'c' }, { selector: 'b=c,pool=a' }],
    ['few', { b: 'x' }, forbidden('labels conflict with its namespace whitelist')],
  ];
  for (const [namespace, nodeSelector, expected] of cases) {
    const path = `${NAMESPACES}/${namespace}/pods?dryRun=All`;
    const response = await send('POST', path, pod('p', { nodeSelector }));
    const pairs = Object.entries(objectAt(response, 'spec', 'nodeSelector'));
    const selector = pairs.map((pair) => (pair as string[]).join('=')).sort();
    const title = `${JSON.stringify(nodeSelector)} in ${namespace}`;
    yield [title, { ...response, selector: selector.join() }, expected];
  }
}

async function* externalIps(send: Send): AsyncGenerator<Outcome> {
  const services = `${NAMESPACES}/default/services`;
  const service = { metadata: { name: 's' }, spec: { ports: [{ port: 80 }] } };
  const externalIPs = ['192.0.2.1'];
  const message = 'services "s" is forbidden: Use of external IPs is denied by admission control';
  const withIps = { ...service, spec: { ...service.spec, externalIPs } };
  yield ['external IPs', await send('POST', services, withIps), { code: 403, message }];
  yield ['none', await send('POST', services, service), { kind: 'Service' }];
  const patched = await send('PATCH', `${services}/s`, { spec: { externalIPs } });
  yield ['added external IPs', patched, { code: 403, message }];
}

async function* events(send: Send): AsyncGenerator<Outcome> {
  const namespace = 'noisy';
  await send('POST', NAMESPACES, { metadata: { name: namespace } });
  const metadata = { generateName: 'e' };
  const involvedObject = { kind: 'Pod', namespace, name: 'p', uid: 'u', apiVersion: 'v1' };
  const event = { metadata, involvedObject, source: { component: 'c', host: 'h' } };
  const path = `${NAMESPACES}/${namespace}/events`;
  const message =
    'Too many requests: [limit reached on type Namespace for key noisy, ' +
    'limit reached on type SourceAndObject for key chPodnoisypuv1]';
  const rejected = await untilRejected(() => send('POST', path, event));
  yield [
    'a flood of Events',
    { ...rejected, hasDetails: 'details' in rejected },
    { code: 429, reason: 'TooManyRequests', message, hasDetails: false },
  ];
  yield ['a dry run', await send('POST', `${path}?dryRun=All`, event), { kind: 'Event' }];
  const newer = await send('POST', `/apis/events.k8s.io/v1/namespaces/${namespace}/events`, {
    metadata,
    regarding: involvedObject,
    eventTime: '2026-01-01T00:00:00.000000Z',
    reportingController: 'example.com/c',
    reportingInstance: 'i',
    action: 'a',
    reason: 'r',
    type: 'Normal',
  });
  yield ['an Event of events.k8s.io', newer, { kind: 'Event' }];
  yield ['a deletion', await send('DELETE', path, {}), { kind: 'EventList' }];
}

async function untilRejected(request: () => Promise<JsonObject>): Promise<JsonObject> {
  let response = await request();
  for (let i = 0; i < 1000 && response['kind'] !== 'Status'; i++) response = await request();
  return response;
}
