/** `keelson undelete` brings back a namespace under real controllers, and under keelson's. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { planEtcdCluster, startMember } from '../../launch/etcd-process';
import type { Kubectl } from '../../launch/kubectl';
import { eventually, KEELSON, keelson, ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms, runControllerManager, startKubeApiserver } from '../../launch/programs';

const ENCRYPTION = `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers: [aesgcm: {keys: [{name: one, secret: '${Buffer.alloc(32, 1).toString('base64')}'}]}]`;
const CRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`;
const WIDGET = `
apiVersion: example.com/v1
kind: Widget
metadata: {name: w, finalizers: [example.com/hold]}`;
const KINDS = 'deployments,replicasets,pods,secrets,services,serviceaccounts,widgets';
const COLUMNS = 'K:kind,N:metadata.name,U:metadata.uid,T:metadata.deletionTimestamp,D:data';

const metadata = (patch: object): string =>
  `--type=merge -p ${JSON.stringify({ metadata: patch })}`;
const ownedBy = (apiVersion: string, kind: string, name: string, uid: string): string =>
  metadata({ ownerReferences: [{ apiVersion, kind, name, uid }] });

async function deleteAndRestore(t: Test, client: Kubectl, store: string): Promise<void> {
  const kubectl = (line: string, input?: string) =>
    client.ok(['-n', 'shop', ...line.split(' ')], input);
  const dump = () => kubectl(`get ${KINDS} -o custom-columns=${COLUMNS}`);
  const hasPods = (count: number) =>
    eventually(`${count} Pods`, async () => (await dump()).match(/^Pod/gm)?.length === count);
  await kubectl('create namespace shop');
  await kubectl('create deployment web --image=web:1 --replicas=2');
  await kubectl('create service nodeport web --tcp=80 --node-port=30080');
  await kubectl('create secret generic login --from-literal=a=b');
  await kubectl('create secret generic retired');
  const uid = await kubectl('create -f - -o jsonpath={.metadata.uid}', WIDGET);
  // The owner is younger than its dependent, so the order of creation would be wrong.
  await kubectl(`patch deploy/web secret/login ${ownedBy('example.com/v1', 'Widget', 'w', uid)}`);
  await kubectl(`patch secret/login ${metadata({ finalizers: ['example.com/hold'] })}`);
  await hasPods(2);
  await kubectl('delete secret retired');
  const before = await dump();

  await kubectl('delete namespace shop --wait=false');
  await kubectl(
    'wait widget/w secret/login --for=jsonpath={.metadata.deletionTimestamp} --timeout=55s',
  );
  const undelete = ['undelete', '--namespace=shop', '--encryption-key=one', store];
  t.match((await keelson(undelete)).stderr, 'still terminating');
  await kubectl(`patch widget/w secret/login ${metadata({ finalizers: null })}`);
  await kubectl('wait namespace/shop --for=delete --timeout=55s');
  await kubectl('create namespace later');
  t.match((await keelson(['kv', 'compact', store])).stdout, 'compacted');
  const listed = await keelson(undelete);
  const [, since = '', keys] = /--since (\d+) +(\d+) keys/.exec(listed.stdout) ?? [];
  const applied = await keelson([...undelete, '--since', since, '--yes']);
  t.comment(listed.stdout, applied.stdout);
  t.match(applied.stdout, `To create: ${keys} keys`, 'as the newest row says');
  t.match(applied, { exitCode: 0, stdout: 'Restored: ', stderr: 'node ports' }, applied.stderr);

  // Once the collector has removed a later object, it has had its turn at the restored ones.
  await kubectl('create configmap orphan');
  await kubectl(`patch configmap/orphan ${ownedBy('v1', 'Pod', 'gone', '1')}`);
  await kubectl('wait configmap/orphan --for=delete --timeout=55s');
  t.equal(await dump(), before);
  t.equal(await kubectl('get namespace shop -o jsonpath={.status.phase}'), 'Active');
  await kubectl('scale deployment web --replicas=3');
  await t.resolves(hasPods(3), 'the controllers work on the restored objects');
}

t.setTimeout(600_000);
const skip = missingPrograms('kube-apiserver', 'kube-controller-manager');

t.test('kube-apiserver on keelson etcd', { skip, timeout: 300_000 }, async (t) => {
  const options = { command: process.execPath, leadingArgs: [KEELSON, 'etcd'] };
  const member = await startMember(await planEtcdCluster(1), 0, options);
  t.teardown(() => member.close());
  const { kubectl, kubeconfig } = await startKubeApiserver(t, [
    `--etcd-servers=${member.url}`,
    `--encryption-provider-config=${join(t.testdir({ config: ENCRYPTION }), 'config')}`,
  ]);
  await kubectl.ok(['create', '-f', '-'], CRD);
  runControllerManager(t, kubeconfig, ['--leader-elect=false']);
  await deleteAndRestore(t, kubectl, `--endpoints=${member.url}`);
});

t.test('keelson up', { timeout: 300_000 }, async (t) => {
  const cluster = await ProcessCluster.start(['--replicas=1', '--workloads']);
  t.teardown(() => cluster.destroy());
  const kubectl = cluster.kubectl();
  await kubectl.ok(['create', '-f', '-'], CRD);
  await deleteAndRestore(t, kubectl, `--data-dir=${cluster.dataDir}`);
  const rival = 'create service nodeport rival --tcp=80 --node-port=30080';
  await t.rejects(kubectl.ok(rival.split(' ')), /already allocated/);
});
