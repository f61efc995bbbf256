/** Verdicts on Services that depend on earlier writes. Each is kube-apiserver's. */
import { objectsAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { allPlugins } from './test-support/guarded-api';
import { named, verdicts } from './test-support/verdict-pairs';

const NS = '/api/v1/namespaces/default';
const SERVICES = `${NS}/services`;
const HOLD = { finalizers: ['example.com/hold'] };

const service = (metadata = {}) =>
  named(metadata, { spec: { clusterIP: '10.96.0.9', ports: [{ port: 80 }] } });

verdicts(
  'a Service that is created twice with one address',
  { kubernetes: 422, durable: 409 },
  async (api) => {
    await api.post(SERVICES, service());
    return (await api.post(SERVICES, service())).status;
  },
);

verdicts(
  'the status of a deleted Service, with its uid, with its address, and with neither',
  { kubernetes: [409, 422, 201], durable: [404, 404, 404] },
  async (api) => [
    (await api.put(`${SERVICES}/a/status`, service({ uid: 'old' }))).status,
    (await api.put(`${SERVICES}/a/status`, service())).status,
    (await api.put(`${SERVICES}/a/status`, named({}, { spec: { ports: [{ port: 80 }] } }))).status,
  ],
);

verdicts(
  'a quota whose usage is unknown rejects an update of a Service',
  { kubernetes: 403, durable: 200, options: { admissionPlugins: allPlugins } },
  async (api) => {
    await api.post(SERVICES, service());
    await api.post(`${NS}/resourcequotas`, named());
    const status = { hard: { services: '5' } };
    await api.patch(`${NS}/resourcequotas/a/status`, 'merge', { status });
    await api.until(async () =>
      (await api.get(`${NS}/resourcequotas/a?resourceVersion=0`)).text.includes('"5"'),
    );
    return (await api.patch(`${SERVICES}/a`, 'merge', { metadata: HOLD })).status;
  },
);

verdicts(
  'a write of invalid annotations to /status, and the next update',
  { kubernetes: [200, 422], durable: [200, 200] },
  async (api) => {
    await api.post(SERVICES, service());
    const annotations = {
      'service.kubernetes.io/topology-mode': 'Disabled',
      'service.kubernetes.io/topology-aware-hints': 'Auto',
    };
    const stored = await api.patch(`${SERVICES}/a/status`, 'merge', { metadata: { annotations } });
    const next = await api.patch(`${SERVICES}/a`, 'merge', { metadata: { labels: { a: 'b' } } });
    return [stored.status, next.status];
  },
);

verdicts(
  "an update fails on a Service's addresses and node ports before its other fields",
  {
    kubernetes: [['spec.ipFamilyPolicy'], 'duplicate nodePort: {TCP 30001}'],
    durable: [
      ['metadata.uid', 'spec.ipFamilyPolicy'],
      'Service "a" is invalid: spec.ports[1].nodePort: Duplicate value: 30001',
    ],
  },
  async (api) => {
    const port = (port: number) => ({ name: `p${port}`, port, nodePort: 30_001 });
    await api.post(SERVICES, named({}, { spec: { type: 'NodePort', ports: [port(80)] } }));
    const patch = async (body: object) =>
      JSON.parse((await api.patch(`${SERVICES}/a`, 'merge', body)).text) as JsonObject;
    const stale = await patch({ metadata: { uid: 'old' }, spec: { ipFamilyPolicy: 'Other' } });
    const repeated = await patch({ spec: { ports: [port(80), port(81)] } });
    return [objectsAt(stale, 'details', 'causes').map(({ field }) => field), repeated['message']];
  },
);

verdicts('a repeated node port that is out of range', { kubernetes: 422 }, async (api) => {
  await api.post(SERVICES, named({}, { spec: { type: 'NodePort', ports: [{ port: 80 }] } }));
  const ports = [80, 81].map((port) => ({ name: `p${port}`, port, nodePort: 80 }));
  return (await api.patch(`${SERVICES}/a`, 'merge', { spec: { ports } })).status;
});

verdicts(
  'a load balancer that /status would create gets no port for its health check',
  { kubernetes: [422, 201], durable: [404, 404] },
  async (api) => {
    const spec = { type: 'LoadBalancer', externalTrafficPolicy: 'Local', ports: [{ port: 80 }] };
    const create = async (more: object) =>
      (await api.put(`${SERVICES}/a/status`, named({}, { spec: { ...spec, ...more } }))).status;
    return [await create({}), await create({ healthCheckNodePort: 30_001 })];
  },
);
