/** One `keelson undelete --since` undoes each common accident, under real controllers and keelson's. */
import t, { type Test } from 'tap';
import { RealClock } from '../../../base/node';
import { planEtcdCluster, startMember } from '../../launch/etcd-process';
import type { Kubectl } from '../../launch/kubectl';
import { eventually, KEELSON, keelson, ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms, runControllerManager, startKubeApiserver } from '../../launch/programs';

const CRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`;
const KINDS = 'deployments,replicasets,pods,configmaps,serviceaccounts,widgets';
const COLUMNS = 'K:kind,N:metadata.name,U:metadata.uid,T:metadata.deletionTimestamp,D:data';

const objects = (apiVersion: string, kind: string, name: string, metadata = {}): string =>
  Array.from({ length: 8 }, (_, i) =>
    JSON.stringify({ apiVersion, kind, metadata: { ...metadata, name: `${name}${i}` } }),
  ).join('\n');

async function undoAccidents(t: Test, client: Kubectl, store: string): Promise<void> {
  const kubectl = (line: string, input?: string) =>
    client.ok(['-n', 'shop', ...line.split(' ')], input);
  const other = (line: string, input?: string) => client.ok(line.split(' '), input);
  // A controller replaces kube-root-ca.crt.
  const selector = '--field-selector=metadata.name!=kube-root-ca.crt';
  const dump = () => kubectl(`get ${KINDS} ${selector} -o custom-columns=${COLUMNS}`).catch(String);
  await client.ok(['create', '-f', '-'], CRD);
  await kubectl('wait crd/widgets.example.com --for=condition=Established');
  await kubectl('create namespace shop');
  await kubectl('create deployment web --image=web:1 --replicas=2');
  const uid = await kubectl('create serviceaccount owner -o jsonpath={.metadata.uid}');
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ServiceAccount', name: 'owner', uid }];
  await kubectl('create -f -', objects('v1', 'ConfigMap', 'app', { ownerReferences }));
  await kubectl('create -f -', objects('v1', 'ConfigMap', 'web'));
  await kubectl('create -f -', objects('example.com/v1', 'Widget', 'w'));
  await eventually('2 Pods', async () => (await dump()).match(/^Pod/gm)?.length === 2);

  const undo = async (accident: string, scope: string, since?: string) => {
    const before = await dump();
    const time = new Date(new RealClock().wallMs()).toISOString();
    await kubectl(`${accident} --timeout=55s`);
    await keelson(['kv', 'compact', store]);
    const done = await keelson(['undelete', store, scope, '--since', since ?? time, '--yes']);
    t.comment(accident, done.stdout, done.stderr);
    t.equal(done.exitCode, 0, `${accident}: ${done.stderr}`);
    // Once the collector has removed a later object, it has had its turn at the restored ones.
    const gone = [{ apiVersion: 'v1', kind: 'Pod', name: 'gone', uid: '1' }];
    await other('create -f -', objects('v1', 'Secret', 'orphan', { ownerReferences: gone }));
    await eventually('no orphan', async () => (await other('get secrets -o name')) === '');
    await eventually('the Widgets are served', async () => /^Widget/m.test(await dump()));
    t.equal(await dump(), before, accident);
  };
  await undo('delete configmaps --all', '--namespace=shop');
  await undo('delete crd widgets.example.com', '--crd=widgets.example.com', '10m');
  await undo('delete namespace shop', '--namespace=shop');
  await kubectl('patch configmap web0 -p {"data":{"changed":"between"}}');
  await undo('delete namespace shop', '--namespace=shop');
  await undo('delete configmaps --all', '--namespace=shop');
}

t.setTimeout(600_000);
const skip = missingPrograms('kube-apiserver', 'kube-controller-manager');

t.test('kube-apiserver on keelson etcd', { skip, timeout: 300_000 }, async (t) => {
  const options = { command: process.execPath, leadingArgs: [KEELSON, 'etcd'] };
  const member = await startMember(await planEtcdCluster(1), 0, options);
  t.teardown(() => member.close());
  const { kubectl, kubeconfig } = await startKubeApiserver(t, [`--etcd-servers=${member.url}`]);
  runControllerManager(t, kubeconfig, ['--leader-elect=false']);
  await undoAccidents(t, kubectl, `--endpoints=${member.url}`);
});

t.test('keelson up', { timeout: 300_000 }, async (t) => {
  const cluster = await ProcessCluster.start(['--replicas=1', '--workloads']);
  t.teardown(() => cluster.destroy());
  await undoAccidents(t, cluster.kubectl(), `--data-dir=${cluster.dataDir}`);
});
