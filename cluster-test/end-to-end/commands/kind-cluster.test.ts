/** What a new cluster of the stand-in for kind has, and what its volumes do. */
import { match, ok } from 'node:assert';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import {
  isPodReady,
  type Node,
  type PersistentVolume,
  type Pod,
} from '../../../apiserver/controllers';
import { removeFolder } from '../../../testing/command/remove-folder';
import { testAt } from '../../../testing/images/test-support';
import { clientOf, installKind, PODS } from '../../../testing/kind/test-support';
import { waitFor } from '../../fault-injection/harness/processes';

const CONFIG = `
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking: {ipFamily: dual}
nodes:
- role: control-plane
- role: worker
  extraMounts: [{hostPath: ./shared, containerPath: /shared}]
- role: worker`;
const SYSTEM = '/api/v1/namespaces/kube-system';
const CLAIMS = '/api/v1/namespaces/default/persistentvolumeclaims';
const VOLUMES = '/api/v1/persistentvolumes';

const home = mkdtempSync(join(tmpdir(), 'keelson-kind-'));
let installed: Awaited<ReturnType<typeof installKind>>;
let client: ReturnType<typeof clientOf>;

t.before(async () => {
  mkdirSync(join(home, 'shared'));
  writeFileSync(join(home, 'shared/file'), 'of the user');
  const images = `--image sh=/bin/sh --image node=${process.execPath}`;
  installed = await installKind(home, `${images} --unknown-images fail --node-pods 2`);
  await installed.kind('create cluster --config -', CONFIG);
  client = clientOf(home);
});
t.teardown(() => installed.kind('delete cluster').finally(() => removeFolder(home)));

const get = async <T>(path: string) => JSON.parse(await client.send(path)) as T;
const list = async <T = Pod>(path: string) => (await get<{ items: T[] }>(path)).items;
const hasEvent = (pattern: RegExp) =>
  waitFor(String(pattern), async () => match(await client.send('/api/v1/events'), pattern));
const addClaim = (name: string, spec: object = {}) =>
  client.send(CLAIMS, {
    metadata: { name },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...spec },
  });
const using = (source: object) => ({ volumes: [{ name: 'v', ...source }] });
const claimed = (claimName: string) => using({ persistentVolumeClaim: { claimName } });
const MOUNTS = { volumeMounts: [{ name: 'v', mountPath: '/v' }] };

/** Runs a Pod to its end, and resolves with its output. */
async function outputOf(name: string, container: object, spec: object = {}) {
  const containers = [{ name: 'main', ...container }];
  await client.send(PODS, {
    metadata: { name },
    spec: { containers, restartPolicy: 'Never', ...spec },
  });
  await waitFor(`the end of ${name}`, async () => {
    const { status } = await get<Pod>(`${PODS}/${name}`);
    match(status.phase ?? '', /Succeeded|Failed/, JSON.stringify(status));
  });
  return client.send(`${PODS}/${name}/log`);
}

t.test('the system Pods are Ready at once, without images or room, and come back', async (t) => {
  const pods = await list('/api/v1/pods');
  const roleOf = ({ metadata: { labels = {} } }: Pod) =>
    labels['component'] ?? labels['k8s-app'] ?? labels['app'];
  t.equal(
    pods.filter(isPodReady).map(roleOf).join(' '),
    'kube-dns kube-dns etcd kindnet kindnet kindnet kube-apiserver kube-controller-manager ' +
      'kube-proxy kube-proxy kube-proxy kube-scheduler local-path-provisioner',
  );
  t.match(await list('/api/v1/secrets'), [{ type: 'bootstrap.kubernetes.io/token' }]);
  t.match(await get(`${SYSTEM}/services/kube-dns`), { spec: { clusterIP: '10.96.0.10' } });
  t.match(
    await client.send('/api/v1/namespaces/kube-public/configmaps/cluster-info'),
    'LS0tLS1CRUdJT',
  );
  t.match(await installed.keelson('findings --context kind-kind'), {
    code: 0,
    stdout: /^No findings/,
  });

  const etcd = `${SYSTEM}/pods/etcd-kind-control-plane`;
  const { metadata } = await get<Pod>(etcd);
  t.match(metadata.ownerReferences, [{ kind: 'Node', name: 'kind-control-plane' }]);
  await client.send(etcd, {}, 'DELETE');
  await waitFor('its successor', async () => {
    const pod = await get<Pod>(etcd);
    ok(pod.metadata.uid !== metadata.uid && isPodReady(pod));
  });

  const coredns = await get<{ data: { Corefile: string } }>(`${SYSTEM}/configmaps/coredns`);
  const data = { Corefile: `${coredns.data.Corefile}example.com:53 {}` };
  await client.send(`${SYSTEM}/configmaps/coredns`, { ...coredns, data }, 'PUT');
  await hasEvent(/reads no Corefile/);
});

testAt(t, 'isolated', 'the Service kube-dns answers, and a Pod has ::1', async (t) => {
  const script = `
    const resolver = new dns.promises.Resolver();
    resolver.setServers(['10.96.0.10']);
    resolver.resolve4('kube-dns.kube-system.svc.cluster.local').then((found) => console.log(found[0]));
    const server = net.createServer().listen(80, '::1', () => server.close(() => console.log('::1')));`;
  const output = await outputOf('dns', { image: 'node', args: ['-e', script] });
  if ((await client.send('/api/v1/events')).includes('install '))
    t.pass('DNS', { skip: 'Pods have no network' });
  else t.strictSame(output.split('\n').sort(), ['', '10.96.0.10', '::1']);
});

t.test("Pods are in their Node's part of kind's range", async (t) => {
  const ranges = (await list<Node>('/api/v1/nodes')).map(({ spec }) => spec.podCIDR);
  t.strictSame(ranges, ['10.244.0.0/24', '10.244.1.0/24', '10.244.2.0/24']);
  const [pod] = await list(`${SYSTEM}/pods?labelSelector=k8s-app=kube-dns`);
  t.match(pod, { spec: { nodeName: 'kind-control-plane' }, status: { podIP: /^10\.244\.0\./ } });
});

testAt(t, 'isolated', 'the API is at port 6443 of the control-plane Node', async (t) => {
  if ((await client.send('/api/v1/events')).includes('install '))
    return void t.pass('', { skip: 'Pods have no network' });
  const nodeName = 'kind-control-plane';
  const ip = (await get<Node>(`/api/v1/nodes/${nodeName}`)).status.addresses![0]!.address;
  t.match(await get('/api/v1/namespaces/default/endpoints/kubernetes'), {
    subsets: [{ addresses: [{ ip }], ports: [{ port: 6443 }] }],
  });
  const spec = { selector: { component: 'kube-apiserver' }, ports: [{ port: 6443 }] };
  await client.send(`${SYSTEM}/services`, { metadata: { name: 'api' }, spec });
  const script = `
    const ca = fs.readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/ca.crt');
    for (const host of process.argv.slice(1)) {
      const servername = host === 'api.kube-system' ? 'kubernetes' : undefined;
      https.get({ host, servername, port: 6443, path: '/livez', ca }, (r) => r.pipe(process.stdout));
    }`;
  const calling = (host: string) => ({ image: 'node', args: ['-e', script, ip, nodeName, host] });
  const onNode = { nodeName, hostNetwork: true };
  t.equal(await outputOf('on-node', calling('127.0.0.1'), onNode), 'okokok');
  t.equal(await outputOf('on-worker', calling('api.kube-system')), 'okokok');

  const own = `net.createServer((c) => c.end('own')).listen(6443, () =>
    net.connect(6443, '${ip}').pipe(process.stdout)).unref()`;
  const server = { image: 'node', args: ['-e', own], ports: [{ containerPort: 6443 }] };
  t.equal(await outputOf('own-port', server, onNode), 'own', 'unless a Pod declares that port');
});

t.test('a volume of the class standard is on one Node, and ends with its claim', async (t) => {
  const container = { image: 'sh', args: ['-c', ':'], ...MOUNTS };
  await addClaim('once');
  const nodeSelector = { 'kubernetes.io/hostname': 'kind-worker2' };
  await outputOf('first', container, { ...claimed('once'), nodeSelector });
  await outputOf('second', container, claimed('once'));
  t.equal((await get<Pod>(`${PODS}/second`)).spec.nodeName, 'kind-worker2');
  const [volume] = await list<PersistentVolume>(VOLUMES);
  t.match(volume?.spec.hostPath?.path, /^\/var\/local-path-provisioner\/pvc-.*_default_once$/);
  for (const path of [`${PODS}/first`, `${PODS}/second`, `${CLAIMS}/once`])
    await client.send(path, {}, 'DELETE');
  await waitFor('its deletion', async () => ok((await list(VOLUMES)).length === 0));

  await addClaim('many', { accessModes: ['ReadWriteMany'] });
  const spec = { containers: [{ name: 'main', ...container }], ...claimed('many') };
  await client.send(PODS, { metadata: { name: 'many' }, spec });
  await hasEvent(/NodePath only supports ReadWriteOnce/);
  t.match(await get(`${CLAIMS}/many`), { status: { phase: 'Pending' } });
});

testAt(t, 'isolated', 'hostPath is of the Node, also behind a claim', async (t) => {
  const sh = (name: string, script: string, volumes: object, nodeName = 'kind-worker') =>
    outputOf(name, { image: 'sh', args: ['-c', script], ...MOUNTS }, { ...volumes, nodeName });
  const at = (path: string) => using({ hostPath: { path } });
  t.equal(await sh('extra', 'cat /v/file', at('/shared')), 'of the user');
  t.equal(await sh('far', 'ls /v', at('/shared'), 'kind-worker2'), '');
  await sh('writer', 'echo kept > /v/file', at('/data'));
  const spec = { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' } };
  await client.send(VOLUMES, {
    metadata: { name: 'own' },
    spec: { ...spec, hostPath: { path: '/data' } },
  });
  await addClaim('own', { storageClassName: '' });
  t.equal(await sh('reader', 'cat /v/file', claimed('own')), 'kept\n');
  t.notMatch(await client.send('/api/v1/events'), 'not mounted');
  t.match(await sh('system', 'ls /v', at('/var/log')), 'No such file');
  await hasEvent(/hostPath \(the volume is not mounted/);
});
