/** Allocation and release of the cluster IPs and node ports of Services. */
import t from 'tap';
import { SeededRandom } from '../base/ports/random';
import { startTestApi, TestApi, type TestAnswer } from './test-support/test-api';

const path = '/api/v1/namespaces/default/services';
const addresses = '/apis/networking.k8s.io/v1/ipaddresses';
const port = { port: 80 };

const service = (name: string, spec: object = {}): object => ({
  metadata: { name },
  spec: { ports: [port], ...spec },
});

/** The Services that hold an address, except the bootstrap Service `kubernetes`. */
const claimed = async (api: TestApi): Promise<readonly unknown[]> => {
  const { items } = (await api.get(addresses)).json;
  const names = items.map(({ spec }) => (spec['parentRef'] as { name: string }).name);
  return names.filter((name) => name !== 'kubernetes');
};

const nodePortOf = ({ json }: TestAnswer): unknown =>
  (json.spec['ports'] as readonly { nodePort?: number }[])[0]?.nodePort;

t.test('a Service gets a unique address, which is released when it is deleted', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post(path, service('a'));
  const clusterIP = json.spec['clusterIP'] as string;
  t.match(json.spec, {
    clusterIP: /^10\.(9[6-9]|10\d|11[01])\.\d+\.\d+$/,
    clusterIPs: [clusterIP],
    ipFamilies: ['IPv4'],
    ipFamilyPolicy: 'SingleStack',
  });
  const claim = await api.get(`${addresses}/${clusterIP}`);
  t.strictSame(claim.json.spec, {
    parentRef: { name: 'a', namespace: 'default', resource: 'services' },
  });
  t.match(claim.json.metadata.managedFields, [
    { manager: 'kube-apiserver', fieldsV1: { 'f:spec': { 'f:parentRef': Object } } },
  ]);
  t.match((await api.post(path, service('b', { clusterIP }))).json, {
    code: 422,
    message:
      `Service "b" is invalid: spec.clusterIPs: Invalid value: ["${clusterIP}"]: ` +
      `failed to allocate IP ${clusterIP}: provided IP is already allocated`,
  });
  const changed = await api.put(`${path}/a`, service('a', { ports: [{ port: 81 }] }));
  t.equal(changed.json.spec['clusterIP'], clusterIP, 'a PUT that leaves it out keeps it');
  await api.delete(`${path}/a`);
  t.equal((await api.get(`${addresses}/${clusterIP}`)).status, 404);
  t.equal((await api.post(path, service('b', { clusterIP }))).status, 201);
});

t.test('addresses outside the range are rejected, and name-only Services get none', async (t) => {
  const api = await startTestApi(t);
  t.match((await api.post(path, service('a', { clusterIP: '10.0.0.1' }))).json, {
    message:
      /failed to allocate IP 10.0.0.1: the provided network does not match the current range$/,
  });
  const headless = await api.post(path, service('b', { clusterIP: 'None', selector: { a: 'b' } }));
  t.match(headless.json.spec, { clusterIP: 'None', clusterIPs: ['None'], ipFamilies: ['IPv4'] });
  const name = await api.post(path, service('c', { type: 'ExternalName', externalName: 'a.b' }));
  t.notOk('clusterIP' in name.json.spec);
  t.match((await api.post(path, service('d', { ipFamilies: ['IPv6'] }))).json, {
    message: /spec.ipFamilies\[0\]: Invalid value: "IPv6": not configured on this cluster$/,
  });
  t.strictSame(await claimed(api), []);
});

t.test('node ports are unique, kept on update, and released when the type changes', async (t) => {
  const api = await startTestApi(t);
  const first = await api.post(path, service('a', { type: 'NodePort' }));
  const nodePort = nodePortOf(first) as number;
  t.ok(nodePort >= 30_086 && nodePort <= 32_767, String(nodePort));
  const asked = service('b', { type: 'NodePort', ports: [{ ...port, nodePort }] });
  t.match((await api.post(path, asked)).json, {
    message:
      `Service "b" is invalid: spec.ports[0].nodePort: Invalid value: ${nodePort}: ` +
      'provided port is already allocated',
  });
  t.equal((await claimed(api)).length, 1, 'what was refused claims nothing');
  const far = service('b', { type: 'NodePort', ports: [{ ...port, nodePort: 80 }] });
  t.match((await api.post(path, far)).json, {
    message: /not in the valid range. The range of valid ports is 30000-32767$/,
  });
  const kept = await api.put(`${path}/a`, service('a', { type: 'NodePort' }));
  t.equal(nodePortOf(kept), nodePort);
  t.equal(nodePortOf(await api.put(`${path}/a`, service('a'))), undefined);
  t.equal(nodePortOf(await api.post(path, asked)), nodePort);
});

t.test('TCP and UDP of one port share a node port on a create, and only then', async (t) => {
  const api = await startTestApi(t);
  const ports = ['TCP', 'UDP'].map((protocol) => ({
    name: protocol.toLowerCase(),
    protocol,
    ...port,
  }));
  const numbers = ({ json }: TestAnswer): readonly number[] => [
    ...new Set(
      (json.spec['ports'] as readonly { nodePort: number }[]).map((each) => each.nodePort),
    ),
  ];
  const both = { type: 'NodePort', ports };
  const shared = numbers(await api.post(path, service('a', both)));
  t.match(shared, { length: 1, 0: Number });
  t.strictSame(numbers(await api.put(`${path}/a`, service('a', both))), shared, 'a PUT keeps it');
  await api.post(path, service('b', { ports }));
  t.equal(numbers(await api.put(`${path}/b`, service('b', both))).length, 2, 'a new type');
  await api.post(path, service('c', { ...both, ports: ports.slice(0, 1) }));
  t.equal(numbers(await api.put(`${path}/c`, service('c', both))).length, 2, 'an added port');
});

t.test('a dry run claims nothing (K51)', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post(`${path}?dryRun=All`, service('a', { type: 'NodePort' }));
  t.match(json.spec, { clusterIP: /^10\./ });
  t.strictSame(await claimed(api), []);
});

t.test('a rejected create leaves the IPAddress of the existing Service as it is', async (t) => {
  const api = await startTestApi(t);
  const wanted = service('a', { clusterIP: '10.96.0.9' });
  await api.post(path, wanted);
  const metadata = { labels: { a: 'b' }, finalizers: ['example.com/a'] };
  await api.patch(`${addresses}/10.96.0.9`, 'merge', { metadata });
  const { revision } = api.kv;
  t.equal((await api.post(path, wanted)).status, 422);
  t.equal((await api.post(path, service('a', { type: 'NodePort' }))).status, 409);
  t.equal(await api.kv.currentRevision(), revision);
});

t.test('one of several concurrent creates of a Service wins, and keeps its address', async (t) => {
  const api = await startTestApi(t);
  const wanted = service('a', { clusterIP: '10.96.0.9' });
  const answers = await Promise.all([1, 2, 3].map(() => api.post(path, wanted)));
  t.strictSame(answers.map(({ status }) => status).sort(), [201, 422, 422]);
  t.strictSame(await claimed(api), ['a']);
  t.equal((await api.post(path, service('b', { clusterIP: '10.96.0.9' }))).status, 422);
});

t.test('a Service whose creation was interrupted can be created again at once', async (t) => {
  const api = await startTestApi(t);
  const parentRef = { name: 'a', namespace: 'default', resource: 'services' };
  await api.post(addresses, { metadata: { name: '10.96.0.9' }, spec: { parentRef } });
  t.equal((await api.post(path, service('a', { clusterIP: '10.96.0.9' }))).status, 201);
});

t.test('node ports come from the configured range', async (t) => {
  const api = await startTestApi(t, { serviceNodePortRange: '80+1' });
  const ask = (name: string, nodePort?: number) =>
    api.post(path, service(name, { type: 'NodePort', ports: [{ port: 1, nodePort }] }));
  t.match((await ask('a', 30_000)).json.message, 'The range of valid ports is 80-81');
  t.equal((await ask('a', 80)).status, 201);
  t.match((await ask('b')).json.spec, { ports: [{ nodePort: 81 }] });
  t.match((await ask('c')).json.message, 'range is full');
});

t.test('addresses come from the configured ranges, which may change later', async (t) => {
  const api = await startTestApi(t, { serviceClusterIpRange: '192.168.0.0/29,fd00::/64' });
  const ranges = await api.get('/apis/networking.k8s.io/v1/servicecidrs/kubernetes');
  t.same(ranges.json.spec, { cidrs: ['192.168.0.0/29', 'fd00::/64'] });
  t.equal((await api.get(`${path}/kubernetes`)).json.spec['clusterIP'], '192.168.0.1');
  const dual = await api.post(path, service('dual', { ipFamilyPolicy: 'RequireDualStack' }));
  t.match(dual.json.spec, {
    ipFamilies: ['IPv4', 'IPv6'],
    clusterIPs: [/^192\.168\.0\.[2-6]$/, /^fd00::/],
  });
  await api.patch(`${path}/dual`, 'merge', { spec: { ipFamilyPolicy: 'SingleStack' } });
  t.same(await claimed(api), ['dual'], 'the second address is released');
  const ask = (name: string, clusterIP: string) => api.post(path, service(name, { clusterIP }));
  t.same((await ask('six', 'fd00::a')).json.spec['ipFamilies'], ['IPv6']);
  t.match((await ask('same', 'FD00:0::A')).json.message, /already allocated/);
  t.match((await ask('broadcast', '192.168.0.7')).json.message, /does not match the current range/);
  for (const name of 'abcd') t.equal((await api.post(path, service(name))).status, 201);
  t.match((await api.post(path, service('e'))).json.message, /range is full/);

  const next = new TestApi({ serviceClusterIpRange: '10.0.0.0/24' }, api.clock, api.kv);
  await next.server.start();
  t.equal((await next.get(`${path}/kubernetes`)).json.spec['clusterIP'], '192.168.0.1');
  t.match((await next.post(path, service('e'))).json.spec, { clusterIP: /^10\.0\.0\./ });
  const labelled = await next.patch(`${path}/six`, 'merge', { metadata: { labels: { a: 'b' } } });
  t.equal(labelled.json.spec['clusterIP'], 'fd00::a');
  await next.close();
});

t.test('a generated name that is taken does not take the values of its Service', async (t) => {
  const random = new SeededRandom('names');
  const below = random.below.bind(random);
  const api = await startTestApi(t, { random });
  const spec = { clusterIP: '10.96.0.9', ports: [port] };
  await api.post(path, service('a-bbbbb', spec));
  // A suffix has five draws from 27 characters, of which `b` is the first.
  let fixed = 5;
  random.below = (limit) => (limit === 27 && fixed-- > 0 ? 0 : below(limit));
  t.equal((await api.post(path, { metadata: { generateName: 'a-' }, spec })).status, 422);
  t.equal(fixed, 0, 'the name was the taken one');
  t.strictSame(await claimed(api), ['a-bbbbb']);

  fixed = 5;
  const free = { ...spec, clusterIP: '10.96.0.10' };
  const { status, json } = await api.post(path, { metadata: { generateName: 'a-' }, spec: free });
  t.equal(status, 201);
  t.ok(fixed < 0, 'a second name was tried');
  t.strictSame(await claimed(api), [json.metadata.name, 'a-bbbbb']);
});
