/** Verdicts on Services that depend on earlier writes. Each is kube-apiserver's. */
import { objectsAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { allPlugins } from './test-support/guarded-api';
import { named, verdicts } from './test-support/verdicts';

const NS = '/api/v1/namespaces/default';
const SERVICES = `${NS}/services`;
const HOLD = { finalizers: ['example.com/hold'] };

const bodyOf = ({ text }: { text: string }) => JSON.parse(text) as JsonObject;
const causesOf = (response: { text: string }) =>
  objectsAt(bodyOf(response), 'details', 'causes').map(({ field }) => field);

const service = (metadata = {}) =>
  named(metadata, { spec: { clusterIP: '10.96.0.9', ports: [{ port: 80 }] } });

verdicts('a Service that is created twice with one address', { kubernetes: 422 }, async (api) => {
  await api.post(SERVICES, service());
  return (await api.post(SERVICES, service())).status;
});

verdicts(
  'a PUT and an apply to the status of a missing Service',
  { kubernetes: [201, 201], keelson: [404, 404] },
  async (api) => {
    const body = { apiVersion: 'v1', kind: 'Service', spec: { ports: [{ port: 80 }] } };
    return [
      (await api.put(`${SERVICES}/a/status`, named({}, body))).status,
      (await api.apply(`${SERVICES}/b/status`, 'm', named({ name: 'b' }, body))).status,
    ];
  },
);

verdicts(
  'a quota whose usage is unknown rejects an update of a Service',
  { kubernetes: 403, options: { admissionPlugins: allPlugins } },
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
  { kubernetes: [200, 422], keelson: [200, 200] },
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
  'a node port that is taken or out of range hides the other errors of a Service',
  {
    kubernetes: [['spec.ports[0].nodePort'], ['spec.ports[0].nodePort']],
  },
  async (api) => {
    const port = (port: number, nodePort?: number) => ({ name: `p${port}`, port, nodePort });
    const create = (name: string, spec: object) =>
      api.post(SERVICES, named({ name }, { spec: { type: 'NodePort', ...spec } }));
    await create('a', { ports: [port(80, 30_002)] });
    await create('b', { ports: [port(80, 30_001)] });
    const ports = [port(80, 30_001), port(81, 30_001)];
    return [
      causesOf(await api.patch(`${SERVICES}/a`, 'merge', { spec: { ports } })),
      causesOf(await create('c', { ports: [port(80, 80)], sessionAffinity: 'Other' })),
    ];
  },
);

verdicts(
  'a change of the address or of the port for health checks is not allocated first',
  { kubernetes: [['spec.clusterIPs[0]'], ['spec.healthCheckNodePort']] },
  async (api) => {
    const spec = { type: 'LoadBalancer', externalTrafficPolicy: 'Local', ports: [{ port: 80 }] };
    await api.post(SERVICES, named({}, { spec }));
    const change = async (spec: object) =>
      causesOf(await api.patch(`${SERVICES}/a`, 'merge', { spec }));
    return [await change({ clusterIP: '192.0.2.1' }), await change({ healthCheckNodePort: 80 })];
  },
);

verdicts(
  'a create that fails with 500 releases its address and its node port',
  { kubernetes: [500, 201] },
  async (api) => {
    const ports = [{ port: 80, nodePort: 30_001 }];
    const spec = { type: 'LoadBalancer', clusterIP: '10.96.0.9', ports };
    const checked = { ...spec, externalTrafficPolicy: 'Local', healthCheckNodePort: 80 };
    return [
      (await api.post(SERVICES, named({}, { spec: checked }))).status,
      (await api.post(SERVICES, named({ name: 'b' }, { spec }))).status,
    ];
  },
);

verdicts(
  'a create with a resourceVersion releases its address',
  { kubernetes: [500, 201] },
  async (api) => [
    (await api.post(SERVICES, service({ resourceVersion: '5' }))).status,
    (await api.post(SERVICES, service({ name: 'b' }))).status,
  ],
);

verdicts(
  'an update that fails with 500 releases its new node port',
  { kubernetes: [500, 201] },
  async (api) => {
    const spec = { type: 'LoadBalancer', ports: [{ port: 80, nodePort: 30_001 }] };
    const checked = { ...spec, externalTrafficPolicy: 'Local', healthCheckNodePort: 80 };
    await api.post(SERVICES, service());
    return [
      (await api.patch(`${SERVICES}/a`, 'merge', { spec: checked })).status,
      (await api.post(SERVICES, named({ name: 'b' }, { spec }))).status,
    ];
  },
);

verdicts(
  'one node port for two port numbers, and for a port and the health check',
  { kubernetes: [422, 500] },
  async (api) => {
    const create = async (name: string, spec: object) =>
      (await api.post(SERVICES, named({ name }, { spec }))).status;
    const ports = [
      { name: 'p', port: 80, nodePort: 30_001 },
      { name: 'q', port: 81, protocol: 'UDP', nodePort: 30_001 },
    ];
    return [
      await create('a', { type: 'NodePort', ports }),
      await create('b', {
        type: 'LoadBalancer',
        externalTrafficPolicy: 'Local',
        healthCheckNodePort: 30_002,
        ports: [{ port: 80, nodePort: 30_002 }],
      }),
    ];
  },
);

verdicts('a dry run with an address that is taken', { kubernetes: 201 }, async (api) => {
  await api.post(SERVICES, service());
  return (await api.post(`${SERVICES}?dryRun=All`, service({ name: 'b' }))).status;
});

verdicts(
  'a quota does not count an access review',
  { kubernetes: 201, options: { admissionPlugins: allPlugins } },
  async (api) => {
    const reviews = 'localsubjectaccessreviews';
    const hard = { [`count/${reviews}.authorization.k8s.io`]: '0' };
    await api.post(`${NS}/resourcequotas`, named({}, { spec: { hard } }));
    await api.patch(`${NS}/resourcequotas/a/status`, 'merge', { status: { hard, used: hard } });
    await api.until(async () =>
      (await api.get(`${NS}/resourcequotas/a?resourceVersion=0`)).text.includes('"used"'),
    );
    const spec = { user: 'u', resourceAttributes: { namespace: 'default' } };
    const path = `/apis/authorization.k8s.io/v1/namespaces/default/${reviews}`;
    return (await api.post(path, { metadata: { namespace: 'default' }, spec })).status;
  },
);

verdicts(
  'an update that moves a node port to the health check',
  { kubernetes: 500 },
  async (api) => {
    const ports = (nodePort: number) => [{ port: 80, nodePort }];
    await api.post(SERVICES, named({}, { spec: { type: 'LoadBalancer', ports: ports(30_001) } }));
    const spec = {
      externalTrafficPolicy: 'Local',
      healthCheckNodePort: 30_001,
      ports: ports(30_002),
    };
    return (await api.patch(`${SERVICES}/a`, 'merge', { spec })).status;
  },
);
