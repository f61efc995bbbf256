/** Objects and requests shared by the kit's own tests. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import type { JsonObject, KubernetesObject } from '../apiserver/machinery/object';
import type { ApiAccess, WebhookServing } from './index';

export const NAMESPACES = '/api/v1/namespaces';
export const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
export const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
export const RBAC = '/apis/rbac.authorization.k8s.io/v1';
export const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';

export function widgetCrd(sizeType = 'integer') {
  const spec = { type: 'object', properties: { size: { type: sizeType } } };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}

export function widget(name: string, size: unknown = 1) {
  return { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name }, spec: { size } };
}

export function validatingWebhook(resource: string, clientConfig: object) {
  const rules = [
    { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: [resource] },
  ];
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'check' },
    webhooks: [
      {
        name: 'check.example.com',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        rules,
        clientConfig,
      },
    ],
  };
}

/** Serves admission and conversion reviews. Returns the function that stops it. */
export async function serveReviews(
  { host, port, cert, key }: WebhookServing,
  respond: (request: JsonObject, path: string) => object | Promise<object>,
) {
  const server = createServer({ cert, key }, (incoming, outgoing) => {
    void json(incoming).then(async (body) => {
      const { request, ...type } = body as { request: JsonObject };
      const response = { uid: request['uid'], ...(await respond(request, incoming.url ?? '')) };
      outgoing.setHeader('content-type', 'application/json');
      outgoing.end(JSON.stringify({ ...type, response }));
    });
  });
  await once(server.listen(port, host), 'listening');
  return () => server.close().closeAllConnections();
}

/** Rejects with the status code and body unless the request succeeds. */
export async function send(api: ApiAccess, method: string, path: string, body?: object) {
  const response = await api.fetch(path, { method, body });
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
  return (await response.json()) as KubernetesObject & { items: KubernetesObject[] };
}

export async function statusOf(api: ApiAccess, path: string) {
  return (await api.fetch(path)).status;
}

export async function namesIn(api: ApiAccess, path: string) {
  return (await send(api, 'GET', path)).items.map(({ metadata }) => metadata.name);
}

/** Watches from now. The result reads up to `count` events, and closes the watch. */
export async function watch(api: ApiAccess, path: string) {
  const { resourceVersion = '' } = (await send(api, 'GET', path)).metadata;
  const { body } = await api.fetch(`${path}?watch=1&resourceVersion=${resourceVersion}`);
  return async (count = Infinity) => {
    const input = Readable.fromWeb(body as ReadableStream);
    const events: { type: string; object: KubernetesObject }[] = [];
    for await (const line of createInterface({ input })) {
      if (events.push(JSON.parse(line) as (typeof events)[0]) === count) break;
    }
    input.destroy();
    return events;
  };
}
