/** Endpoints, EndpointSlices and external addresses. The tests write the status of their Pods. */
import t from 'tap';
import {
  ENDPOINT_SLICES,
  ENDPOINTS,
  INGRESS_CLASSES,
  INGRESSES,
  NODES,
  PODS,
  SERVICES,
  type EndpointSlice,
  type ServiceSpec,
} from '../../apiserver/controllers';
import { utf8 } from '../../base/encoding/bytes';
import { startSimulation, type Simulation } from '../test-support';
import { packSlices } from './packing';

const namespace = 'default';
const named = (name: string) => ({ metadata: { namespace, name } });

let sim: Simulation;

t.before(async () => {
  const controllers = ['endpoints', 'endpointslice', 'endpointslice-mirroring'];
  sim = await startSimulation(t, {
    controllers: [...controllers, 'load-balancer', 'ingress-address'],
  });
  const labels = { 'topology.kubernetes.io/zone': 'zone-a' };
  await sim.client.create(NODES, { metadata: { name: 'node', labels } });
});

async function addPod(app: string, host: number, { ready = 'True', containerPort = 8080 } = {}) {
  const name = `${app}-${host}`;
  const containers = [{ name: 'c', image: 'i', ports: [{ name: 'http', containerPort }] }];
  const pod = await sim.client.create(PODS, {
    metadata: { namespace, name, labels: { app } },
    spec: { nodeName: 'node', hostname: name, subdomain: 'headless', containers },
  });
  const conditions = [{ type: 'Ready', status: ready }];
  const status = { phase: 'Running', podIP: `198.18.0.${host}`, conditions };
  await sim.client.patch(PODS, pod, { status }, { subresource: 'status' });
  await sim.idle();
  return pod;
}

async function addService(name: string, spec: ServiceSpec) {
  await sim.client.create(SERVICES, { metadata: { namespace, name, labels: { tier: 'a' } }, spec });
  await sim.idle();
}

const slicesOf = (name: string) =>
  sim.client.list(ENDPOINT_SLICES, { labelSelector: `kubernetes.io/service-name=${name}` });

const hosts = (addresses: readonly { ip?: string | undefined }[] = []) =>
  addresses.map(({ ip }) => ip?.split('.')[3]).join();

async function subsetsOf(name: string) {
  const { subsets = [] } = (await sim.client.get(ENDPOINTS, `default/${name}`)) ?? {};
  return subsets.map(
    ({ ports = [], addresses, notReadyAddresses }) =>
      `${ports.map(({ port }) => port).join()}: ${hosts(addresses)} (${hosts(notReadyAddresses)})`,
  );
}

t.test('endpoints follow readiness, named ports and deletion', async (t) => {
  const ports = [
    { name: 'a', port: 80, targetPort: 'http' },
    { name: 'b', port: 90 },
  ];
  await addService('web', {
    selector: { app: 'web' },
    ports,
    trafficDistribution: 'PreferSameZone',
  });
  const [placeholder] = await slicesOf('web');
  t.has(placeholder, { endpoints: null, ports: null, metadata: { labels: { tier: 'a' } } });
  const first = await addPod('web', 1);
  await addPod('web', 2, { ready: 'False' });
  t.same(await subsetsOf('web'), ['90,8080: 1 (2)']);
  const hints = { forZones: [{ name: 'zone-a' }] };
  const endpoints = [
    { addresses: ['198.18.0.1'], conditions: { ready: true }, zone: 'zone-a', hints },
    { addresses: ['198.18.0.2'], conditions: { ready: false }, hints: undefined },
  ];
  t.has(await slicesOf('web'), [{ metadata: { name: placeholder?.metadata.name }, endpoints }]);

  await addPod('web', 3, { containerPort: 8081 });
  t.same(await subsetsOf('web'), ['8080: 1 (2)', '90: 1,3 (2)', '8081: 3 ()']);
  t.equal((await slicesOf('web')).length, 2);

  await sim.client.delete(PODS, first);
  await sim.idle();
  t.same(await subsetsOf('web'), ['8081: 3 ()', '90: 3 (2)', '8080:  (2)']);
  const all = (await slicesOf('web')).flatMap((slice) => slice.endpoints ?? []);
  const { conditions } = all.find(({ targetRef }) => targetRef?.name === 'web-1') ?? {};
  t.same(conditions, { ready: false, serving: true, terminating: true });

  await sim.client.delete(SERVICES, named('web'));
  await sim.idle();
  t.same([await slicesOf('web'), await sim.client.get(ENDPOINTS, 'default/web')], [[], undefined]);
});

t.test('a headless Service without ports publishes host names of unready Pods', async (t) => {
  await addPod('db', 4, { ready: 'False' });
  await addService('headless', {
    selector: { app: 'db' },
    clusterIP: 'None',
    publishNotReadyAddresses: true,
  });
  t.same(await subsetsOf('headless'), [': 4 ()']);
  const labels = { 'service.kubernetes.io/headless': '' };
  const endpoints = [{ hostname: 'db-4', conditions: { ready: true, serving: false } }];
  t.has(await slicesOf('headless'), [{ metadata: { labels }, endpoints }]);
});

t.test("a user's Endpoints are kept and mirrored", async (t) => {
  await addService('manual', { ports: [{ port: 80 }] });
  const subsets = [{ addresses: [{ ip: '192.0.2.7' }], ports: [{ port: 81 }] }];
  await sim.client.create(ENDPOINTS, { ...named('manual'), subsets });
  await sim.idle();
  t.same(await subsetsOf('manual'), ['81: 7 ()']);
  t.has(await slicesOf('manual'), [
    { ports: [{ port: 81 }], endpoints: [{ addresses: ['192.0.2.7'] }] },
  ]);
  await sim.client.patch(ENDPOINTS, named('manual'), { subsets: null });
  await sim.idle();
  t.same(await slicesOf('manual'), []);
  await sim.client.delete(SERVICES, named('manual'));
  t.equal(await sim.client.get(ENDPOINTS, 'default/manual'), undefined, 'gone with the Service');
});

t.test('ports have the order that kube-controller-manager gives them', async (t) => {
  await addPod('many', 5);
  const ports = ['a', 'b', 'c', 'd', 'e'].map((name, index) => ({ name, port: 80 + index }));
  await addService('many', { selector: { app: 'many' }, ports });
  const { subsets } = (await sim.client.get(ENDPOINTS, 'default/many')) ?? {};
  const orders = [subsets?.[0], ...(await slicesOf('many'))].map((each) =>
    each?.ports?.map(({ name }) => name).join(''),
  );
  t.same(orders, ['baedc', 'baced']);
});

t.test('an endpoint stays in its slice, and new ones fill the gaps', (t) => {
  const content = (names: string) => ({
    addressType: 'IPv4' as const,
    ports: [],
    endpoints: names.split('').map((name) => ({ addresses: [name] })),
  });
  const stored = ['ab', 'cd', 'ef'].map((names) => content(names) as unknown as EndpointSlice);
  const pack = (names: string) => {
    const { slices, surplus } = packSlices([content(names)], stored, 2);
    const shown = slices.map(({ content, stored: old }) => {
      const members = content.endpoints.flatMap(({ addresses }) => addresses).join('');
      return `${old === undefined ? 'new' : stored.indexOf(old)}:${members}`;
    });
    return [...shown, surplus.length];
  };
  t.same(pack('bcdxyzw'), ['0:bx', '1:cd', '2:yz', 'new:w', 0]);
  t.same(pack('f'), ['2:f', 2]);
  t.end();
});

t.test('load balancers and Ingresses get an address', async (t) => {
  const spec = { type: 'LoadBalancer' as const, ports: [{ port: 80 }] };
  await addService('lb1', spec);
  await addService('lb2', { ...spec, loadBalancerIP: '192.0.2.1' });
  await addService('lb3', { ...spec, loadBalancerIP: '203.0.113.99' });
  await addService('lb4', { ...spec, loadBalancerClass: 'example.com/own' });
  const services = (await sim.client.list(SERVICES)).filter((each) => each.spec.type === spec.type);
  t.same(
    services.map(({ status }) => status.loadBalancer?.ingress?.[0]?.ip),
    ['203.0.113.2', '203.0.113.3', '203.0.113.99', undefined],
  );
  const defaultBackend = { service: { name: 'lb1', port: { number: 80 } } };
  await sim.client.create(INGRESSES, { ...named('in'), spec: { defaultBackend } });
  await sim.idle();
  const { status } = (await sim.client.get(INGRESSES, 'default/in')) ?? {};
  t.same(status, { loadBalancer: { ingress: [{ ip: '203.0.113.1' }] } });
  const classed = { ...named('classed'), spec: { defaultBackend, ingressClassName: 'nginx' } };
  const statusOf = async (write: Promise<unknown>) => {
    await write;
    await sim.idle();
    return (await sim.client.get(INGRESSES, 'default/classed'))?.status;
  };
  t.same(await statusOf(sim.client.create(INGRESSES, classed)), { loadBalancer: {} });
  const nginx = { metadata: { name: 'nginx' }, spec: { controller: 'example.com/nginx' } };
  t.same(await statusOf(sim.client.create(INGRESS_CLASSES, nginx)), status);
  t.same(sim.warnings, [], 'no write of any test was rejected');
});

t.test(
  'an undecodable Service or Endpoints object keeps its copies until it is deleted',
  async (t) => {
    const controllers = ['endpoints', 'endpointslice-mirroring'];
    const first = await startSimulation(t, { controllers });
    const ports = [{ port: 80 }];
    await first.client.create(SERVICES, { ...named('a'), spec: { ports, selector: { app: 'a' } } });
    for (const name of ['b', 'c']) {
      await first.client.create(SERVICES, { ...named(name), spec: { ports } });
      const subsets = [{ addresses: [{ ip: '192.0.2.1' }], ports }];
      await first.client.create(ENDPOINTS, { ...named(name), subsets });
    }
    await first.idle();
    await first.api.close();
    const { kv } = first.api;
    const keys = ['specs/default/a', 'specs/default/b', 'endpoints/default/c'].map((path) =>
      utf8(`/registry/services/${path}`),
    );
    for (const key of keys) await kv.commit([{ key, value: utf8('no object') }]);
    const { api, client, advance } = await startSimulation(t, { controllers, server: { kv } });
    const copies = async () => [
      (await client.get(ENDPOINTS, 'default/a')) !== undefined,
      (await client.list(ENDPOINT_SLICES, { labelSelector: 'kubernetes.io/service-name in (b,c)' }))
        .length,
    ];
    await advance(5_000);
    t.same(await copies(), [true, 2]);
    for (const path of ['services/a', 'services/b', 'endpoints/c']) {
      await api.delete(`/api/v1/namespaces/default/${path}`);
    }
    await advance(10_000);
    t.same(await copies(), [false, 0]);
  },
);
