/** A backup of a real kube-apiserver's etcd is restored, and browsed with kubectl. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { startEtcd } from '../../launch/etcd-process';
import type { Kubectl } from '../../launch/kubectl';
import { keelson, ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms, startKubeApiserver, storageFlags } from '../../launch/programs';

const KEYS = `{keys: [{name: one, secret: '${Buffer.alloc(32, 1).toString('base64')}'}]}`;
const ENCRYPTION = `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - {resources: [secrets], providers: [aescbc: ${KEYS}]}
  - {resources: [configmaps], providers: [secretbox: ${KEYS}]}`;
const CRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`;
/** The garbage collector would delete the Widget, and the Event has a lease. */
const OBJECTS = `
apiVersion: example.com/v1
kind: Widget
metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: Pod, name: gone, uid: '1'}]}
---
apiVersion: v1
kind: Event
metadata: {name: event}
involvedObject: {namespace: shop}`;
/** A webhook whose Service has no endpoints, so it rejects every write. */
const WEBHOOK = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
  - name: policy.example.com
    clientConfig: {service: {namespace: shop, name: absent}}
    rules: [{apiGroups: ['*'], apiVersions: ['*'], resources: ['*'], operations: ['*']}]
    sideEffects: None
    admissionReviewVersions: [v1]`;
const NO_WEBHOOKS =
  '--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook';
const KINDS = 'deployments,pods,services,secrets,configmaps,serviceaccounts,events,widgets';

const inShop = (kubectl: Kubectl) => (line: string, input?: string) =>
  kubectl.ok(['-n', 'shop', ...line.split(' ')], input);

t.setTimeout(600_000);
const options = { skip: missingPrograms('kube-apiserver', 'etcd', 'etcdctl'), timeout: 600_000 };

t.test('an encrypted backup has the same objects in keelson', options, async (t) => {
  const root = t.testdir({ 'encryption.yaml': ENCRYPTION });
  const encryption = `--encryption-provider-config=${join(root, 'encryption.yaml')}`;
  const flags = [encryption, NO_WEBHOOKS];
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const source = await startKubeApiserver(t, [`--etcd-servers=${etcd.url}`, ...flags]);
  const original = inShop(source.kubectl);
  await original('create namespace shop');
  await original('create -f -', CRD);
  await original('create serviceaccount default');
  await original('create deployment web --image=web:1');
  await original('run pod --image=web:1');
  await original('create service nodeport web --tcp=80 --node-port=30080');
  await original('create secret generic old --from-literal=a=b');
  await original('create configmap old --from-literal=a=b');
  await original('wait crd --all --for=condition=Established');
  await original('create -f -', OBJECTS);
  await original('create -f -', WEBHOOK);
  const dump = `get ${KINDS} -o yaml --show-managed-fields`;
  const expected = await original(dump);
  const backup = join(root, 'backup.db');
  execFileSync('etcdctl', ['--endpoints', etcd.url, 'snapshot', 'save', backup], { stdio: 'pipe' });
  await source.stop();

  const dataDir = join(root, 'restored');
  const restore = await keelson(['snapshot', 'restore', backup, '--data-dir', dataDir]);
  t.equal(restore.exitCode, 0, restore.stderr);
  const cluster = await ProcessCluster.start(['--controllers=', ...flags], { dataDir });
  t.teardown(() => cluster.destroy());
  const restored = inShop(cluster.kubectl());
  const resources = (await restored('api-resources --verbs=list -o name')).trim().split('\n');
  await t.resolves(restored(`get -A ${resources.join()}`), 'every resource can be listed');
  t.equal(await restored(dump), expected);
  await t.rejects(
    restored('create service nodeport second --tcp=80 --node-port=30080'),
    /provided port is already allocated/,
  );

  await restored('create secret generic new --from-literal=a=c');
  await restored('create configmap new --from-literal=a=c');
  await cluster.stop();
  await t.rejects(
    cluster.up(['--no-encryption']),
    /This cluster encrypts .* Pass its --encryption-provider-config/,
  );
  await cluster.up(['--apiservers=0']);
  const { kubectl } = await startKubeApiserver(t, [...storageFlags(cluster), ...flags]);
  const values = await inShop(kubectl)('get secret/new configmap/new -o jsonpath={..data.a}');
  t.equal(values, 'Yw== c', 'kube-apiserver decrypts what keelson wrote');
});
