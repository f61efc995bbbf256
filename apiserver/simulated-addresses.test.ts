/**
 * No request goes to a simulated address. The server runs no simulation, as after a restart without
 * it, and its outbound port only records what it is asked to dial.
 */
import t from 'tap';
import { HttpsError } from '../base/ports/https-client';
import type { ApiServerOptions } from './api-server';
import { CONTROLLER_NAMES } from './controllers';
import { widgetDefinition } from './crd/schema/test-support/definitions';
import type { JsonObject } from './machinery/object';
import { ADMISSION_API, webhookSpec } from './test-support/admission-webhooks';
import { EMPTY_WORKLOADS } from './test-support/controlled-api';
import { allPlugins } from './test-support/guarded-api';
import { startTestApi } from './test-support/test-api';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const NODES = '/api/v1/nodes';
const SERVICES = '/api/v1/namespaces/default/services';
const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const VALIDATING = `${ADMISSION_API}/validatingwebhookconfigurations`;
const API_SERVICES = '/apis/apiregistration.k8s.io/v1/apiservices';
const ANY = { metadata: { generateName: 'a-' } };
const CLUSTER_IP = '10.96.0.77';
const REAL = '10.96.0.78';

const service = (name: string) => ({ service: { namespace: 'default', name } });

async function start(
  test: Parameters<typeof startTestApi>[0],
  options: Partial<ApiServerOptions> = {},
) {
  const dialed: string[] = [];
  const api = await startTestApi(test, {
    admissionPlugins: allPlugins,
    https: {
      request: ({ host }) => {
        dialed.push(host);
        return Promise.reject(new HttpsError('transport', 'recorded'));
      },
      close: () => undefined,
    },
    ...options,
  });
  const labels = { 'keelson.dev/simulated': 'true' };
  await api.post(NODES, { metadata: { name: 'left-behind', labels } });
  const ports = [{ port: 443 }];
  const backed = async (name: string, addresses: string[], spec = {}) => {
    await api.post(SERVICES, { metadata: { name }, spec: { ports, ...spec } });
    const metadata = { name, labels: { 'kubernetes.io/service-name': name } };
    const endpoints = addresses.map((address) => ({ addresses: [address] }));
    await api.post(SLICES, { metadata, addressType: 'IPv4', ports, endpoints });
  };
  await backed('pods', ['198.18.0.5', '198.19.0.1'], { clusterIP: CLUSTER_IP });
  await backed('mixed', ['198.18.0.5', CLUSTER_IP, REAL], { clusterIP: 'None' });
  const spec = { type: 'ExternalName', externalName: '203.0.113.9' };
  await api.post(SERVICES, { metadata: { name: 'external' }, spec });
  const writeThrough = async (clientConfig: JsonObject) => {
    await api.delete(VALIDATING);
    await api.post(VALIDATING, { ...ANY, webhooks: [webhookSpec('w', { clientConfig })] });
    return api.post(CONFIG_MAPS, ANY);
  };
  return { api, dialed, writeThrough, backed };
}

const SIMULATED: [JsonObject, RegExp][] = [
  [service('pods'), /service .?"pods.?" has only simulated endpoints/],
  [service('external'), /service .?"external.?" has only simulated endpoints/],
  [{ url: 'https://198.18.3.4:9443' }, /198.18.3.4 is the address of a simulated Pod/],
  [{ url: 'https://[::ffff:198.19.0.1]' }, /simulated Node/],
  [{ url: 'https://203.0.113.2' }, /simulated load balancer/],
  [{ url: `https://${CLUSTER_IP}` }, /simulated Service/],
];

t.test('without the option to skip', async (t) => {
  const { api, dialed, writeThrough } = await start(t, { controllers: CONTROLLER_NAMES });

  await t.test('a conversion fails at once', async (t) => {
    const webhook = { clientConfig: service('pods'), conversionReviewVersions: ['v1'] };
    const crd = widgetDefinition([{}, { name: 'v2', storage: false }]);
    const spec = { ...(crd['spec'] as JsonObject), conversion: { strategy: 'Webhook', webhook } };
    await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', { ...crd, spec });
    await api.until(async () => (await api.get('/apis/example.com/v2')).status === 200);
    const widget = { apiVersion: 'example.com/v2', kind: 'Widget', ...ANY };
    const { json } = await api.post('/apis/example.com/v2/namespaces/default/widgets', widget);
    t.match(json.message, /conversion webhook .* has only simulated endpoints/);
  });

  await t.test('an APIService blocks neither discovery nor namespace deletion', async (t) => {
    const priorities = { groupPriorityMinimum: 1, versionPriority: 1 };
    const spec = { group: 'birds.io', version: 'v1', ...priorities, ...service('pods') };
    await api.post(API_SERVICES, { metadata: { name: 'v1.birds.io' }, spec });
    await api.until(async () => (await api.get(API_SERVICES)).text.includes('SimulatedEndpoints'));
    t.notMatch((await api.get('/apis')).text, 'birds.io');
    t.match(await api.get('/apis/birds.io/v1'), { status: 503, text: 'only simulated endpoints' });
    await api.post('/api/v1/namespaces', { metadata: { name: 'gone' } });
    await api.delete('/api/v1/namespaces/gone');
    await api.until(async () => (await api.get('/api/v1/namespaces/gone')).status === 404);
  });

  await t.test('an admission webhook fails at once, and real addresses are dialed', async (t) => {
    for (const [clientConfig, why] of SIMULATED) {
      const { json } = await writeThrough(clientConfig);
      t.match(json.message, why);
      t.match(json.message, /--skip-simulated-webhooks$/);
    }
    t.same(dialed, []);
    await writeThrough(service('mixed'));
    await writeThrough({ url: `https://${REAL}` });
    t.same(dialed, [REAL, REAL]);
  });
});

t.test("a Node's own range of Pods is not dialed, but its neighbour is", async (t) => {
  const workloads = { ...EMPTY_WORKLOADS, podCidrs: ['10.244.0.0/24'] };
  const { dialed, writeThrough, backed } = await start(t, { workloads });
  await backed('kind', ['10.244.0.5']);
  t.match((await writeThrough(service('kind'))).text, 'only simulated endpoints');
  t.match((await writeThrough({ url: 'https://10.244.0.5' })).text, 'simulated Pod');
  await writeThrough({ url: 'https://10.244.1.5' });
  t.same(dialed, ['10.244.1.5']);
});

t.test('the option skips only webhooks without a process, with a warning', async (t) => {
  const { dialed, writeThrough } = await start(t, {
    skipSimulatedWebhooks: true,
    serviceAddress: ['default/named=198.18.9.9:443'],
  });
  for (const [clientConfig, why] of [...SIMULATED, [service('absent'), /not found/] as const]) {
    const { status, headers } = await writeThrough(clientConfig);
    t.equal(status, 201);
    t.match(String(headers['warning']), /was skipped/);
    t.match(String(headers['warning']), why);
  }
  t.same(dialed, []);
  t.equal((await writeThrough(service('mixed'))).status, 500);
  t.equal((await writeThrough(service('named'))).status, 500);
  t.same(dialed, [REAL, '198.18.9.9']);
});

t.test(
  'without simulated Nodes, the addresses count as real unless workloads are on',
  async (t) => {
    for (const workloads of [undefined, EMPTY_WORKLOADS]) {
      const { api, dialed, writeThrough } = await start(t, { workloads });
      await api.delete(NODES);
      for (const [clientConfig] of SIMULATED) await writeThrough(clientConfig);
      t.equal(dialed.length, workloads ? 0 : SIMULATED.length);
    }
  },
);
