/** The Helm chart in `chart/`, with the real Helm and simulated Pods. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { parseAllDocuments } from 'yaml';
import { packageRoot } from '../../../base/node/package-info';
import { longIntervalMs } from '../../flags/parsers';
import { memberOptionsOf } from './member-options';
import { readSettings } from './sources';
import { etcdIdentityOf } from '../../../setup/data-dir/etcd/identity';
import { startKeelson } from '../../../testing';
import { findHelm, Kubectl, run } from '../../../cluster-test/launch/kubectl';

interface Container {
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

interface Manifest {
  readonly kind: string;
  readonly data: Readonly<Record<string, string>>;
  readonly spec: { readonly template: { readonly spec: { readonly containers: [Container] } } };
}

const CHART = join(packageRoot(), 'chart');
const home = t.testdir({ password: 'secret' });
const env = { HELM_CACHE_HOME: home, HELM_CONFIG_HOME: home, HELM_DATA_HOME: home };
const OWN_SECRETS = 'auth: { existingSecret: a }\ntls: { peerSecret: p, serverSecret: s';

function render(input: string) {
  return run(findHelm('v36'), ['template', 'store', CHART, '-n=apps', '-f=-'], { env, input });
}

/** The rendered objects, and what `keelson etcd` makes of the second Pod's settings. */
async function memberOf(values: string) {
  const { stdout, stderr, exitCode } = await render(`image: k:1\n${values}`);
  if (exitCode !== 0) throw new Error(stderr);
  const objects = parseAllDocuments(stdout).map((each) => each.toJS() as Manifest);
  const set = objects.find(({ kind }) => kind === 'StatefulSet')!;
  const [{ args, env }] = set.spec.template.spec.containers;
  const expand = (text = '$(ETCD_NAME)'): string =>
    text.replace('$(ETCD_NAME)', 'store-keelson-1').replace('/etc/keelson/root', home);
  const variables = Object.fromEntries(env.map(({ name, value }) => [name, expand(value)]));
  return { objects, set, ...memberOptionsOf(readSettings(args.map(expand), variables)) };
}

t.test("a member accepts the chart's settings, with the user's own Secrets", async (t) => {
  const { objects, options, unused, warnings } = await memberOf(
    `${OWN_SECRETS}, clientCertAuth: true }\nsettings: { quota-backend-bytes: 8589934592 }`,
  );
  t.strictSame([...unused, ...warnings, ...objects.filter(({ kind }) => kind === 'Secret')], []);
  t.equal(etcdIdentityOf(options.bootstrap).members.length, 3);
  t.has(options, {
    selfHeal: true,
    rootPassword: 'secret',
    quotaBytes: 2 ** 33,
    backups: { backupDir: '/backups', backupKeep: 4 },
    ports: {
      client: { tls: { clientCertAuth: true } },
      peer: { tls: { clientCertAuth: true, allowedCommonNames: ['store-keelson-peer'] } },
    },
  });
});

t.test('peers keep their TLS if clients have neither TLS nor a login', async (t) => {
  const { options, set } = await memberOf(
    'auth: { enabled: false }\ntls: { enabled: false, peerSecret: p }\nbackup: { existingClaim: b }',
  );
  t.strictSame([options.rootPassword, options.ports.client.tls], [undefined, undefined]);
  t.ok(options.ports.peer.tls?.clientCertAuth);
  t.match(set.spec, { volumeClaimTemplates: { length: 1 } });
});

t.test('Kubernetes expands nothing in a setting', async (t) => {
  const { set } = await memberOf(
    `${OWN_SECRETS} }\nsettings: { join-user: 'root:$(ETCDCTL_PASSWORD)$$' }`,
  );
  const [{ args }] = set.spec.template.spec.containers;
  t.equal(args.at(-1), '--join-user=root:$$(ETCDCTL_PASSWORD)$$$$');
});

t.test('a value forbids a new founding', async (t) => {
  const { options } = await memberOf(
    `${OWN_SECRETS} }\nsettings: { initial-cluster-state: existing }`,
  );
  t.has(options, { selfHeal: true, bootstrap: { isExisting: true } });
});

t.test('the chart takes the intervals that a member takes', async (t) => {
  const valuesOf = (text: string) => `${OWN_SECRETS} }\nbackup: { interval: "${text}" }`;
  for (const text of ['1440m', '1h0m0s', '1.5h', '1d 12 h', '1000ms', '+.5m1µs', '365d']) {
    const { options } = await memberOf(valuesOf(text));
    t.equal(options.backups?.backupInterval, longIntervalMs(text), text);
  }
  for (const text of ['999ms', '365d1s', '0s', '-1h', '1', '1w', '1 0s', '']) {
    t.throws(() => longIntervalMs(text));
    t.match((await render(`image: k:1\n${valuesOf(text)}`)).stderr, 'must be a duration', text);
  }
});

t.test('numbers and booleans become text where Kubernetes needs that', async (t) => {
  const term = (one: unknown) => ({ labelSelector: { matchLabels: { weight: one } } });
  const affinity = (one: unknown) => ({
    podAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 5, podAffinityTerm: term(one) }],
    },
  });
  const { set } = await memberOf(`${OWN_SECRETS} }
podAnnotations: { port: 2381, weight: 10000000, text: 'a"b' }
nodeSelector: { etcd: true }
tolerations: [{ key: etcd, value: false, tolerationSeconds: 30 }]
affinity: ${JSON.stringify(affinity(1))}`);
  t.hasStrict(set.spec.template, {
    metadata: { annotations: { port: '2381', weight: '10000000', text: 'a"b' } },
    spec: {
      nodeSelector: { etcd: 'true' },
      tolerations: [{ key: 'etcd', value: 'false', tolerationSeconds: 30 }],
      affinity: affinity('1'),
    },
  });
});

t.test('a bad value fails with its name', async (t) => {
  t.match((await render(`${OWN_SECRETS} }`)).stderr, 'image is required');
  for (const [values, message] of Object.entries({
    'replicaCount: 5': 'replicaCount',
    'auth: { enabled: "false" }': '/auth/enabled',
    'persistence: { size: 8GB }': '/persistence/size',
    'backup: { keep: 0 }': '/backup/keep',
    'backup: { interval: "0 * * * *" }': 'backup.interval must be a duration',
    'fullnameOverride: a.b': 'must be a DNS label',
    'tls: { clientCertAuth: true }': 'requires tls.serverSecret',
    'tls: { serverSecret: a, peerSecret: a }': 'must differ',
    'settings: { initial-cluster-token: a }': 'settings.initial-cluster-token is not allowed',
    'settings: { initial-cluster-state: old }': '/settings/initial-cluster-state',
    'nodeSelector: { version: 1.10 }': 'nodeSelector.version must be in quotes',
    'podAnnotations: { a: [b] }': '/podAnnotations/a',
    'settings: { force-new-cluster: true }': 'settings.force-new-cluster is not allowed',
  })) {
    t.match(await render(`image: k:1\n${values}`), { exitCode: 1, stderr: message }, values);
  }
});

t.test('it installs in a restricted namespace, and its Secrets outlive the release', async (t) => {
  await using k = await startKeelson({ workloads: true, nodes: 3 });
  const kubectl = new Kubectl(k.kubeconfigPath);
  const helm = async (...args: string[]): Promise<void> => {
    const all = [...args, '--kubeconfig', k.kubeconfigPath, '--wait'];
    const { exitCode, stderr } = await run(findHelm('v36'), all, { env });
    t.equal(exitCode, 0, `helm ${args[0]}: ${stderr}`);
  };
  const secrets = async () => {
    const list = await kubectl.ok(['get', 'secrets', '-l=app.kubernetes.io/name', '-o=json']);
    return (JSON.parse(list) as { items: Manifest[] }).items.map(({ data }) => data);
  };
  await kubectl.ok(['label', 'ns/default', 'pod-security.kubernetes.io/enforce=restricted']);
  await helm('install', 'store', CHART, '--set=image=k:1');
  await kubectl.ok(['wait', 'pdb/store-keelson', '--for=jsonpath={.status.disruptionsAllowed}=1']);
  t.equal((await k.list({ resource: 'persistentvolumeclaims' })).length, 6);
  t.notMatch(await kubectl.ok(['get', 'pvc', '--show-labels']), 'app.kubernetes.io/instance');
  const patch = ['patch', 'secret/store-keelson-root', '-p={"stringData":{"password":"new"}}'];
  await t.rejects(kubectl.ok(patch), /immutable/);

  const first = await secrets();
  const [peer = {}, , server = {}] = first;
  const read = (text = '') => new X509Certificate(Buffer.from(text, 'base64'));
  const { publicKey } = read(peer['ca.crt']);
  t.ok(read(peer['tls.crt']).verify(publicKey));
  t.notOk(read(server['tls.crt']).verify(publicKey), "the clients' side has another CA");
  t.ok(read(server['tls.crt']).checkHost('store-keelson.default.svc'));
  const forClients = async () =>
    (JSON.parse(await kubectl.ok(['get', 'cm/store-keelson-ca', '-o=json'])) as Manifest).data;
  const authority = { 'ca.crt': Buffer.from(server['ca.crt']!, 'base64').toString() };
  t.strictSame(await forClients(), authority);

  const upgrade = (values: string) => {
    const args = ['upgrade', 'store', CHART, '--reuse-values', `--set=${values}`];
    return run(findHelm('v36'), [...args, '--kubeconfig', k.kubeconfigPath], { env });
  };
  await kubectl.ok(['cordon', '-l=kubernetes.io/hostname']);
  await kubectl.ok(['delete', 'pod/store-keelson-1']);
  const blocked = /not ready: store-keelson-1\. .*upgradeWhileDown=2/;
  t.match(await upgrade('image=k:1'), { exitCode: 1, stderr: blocked });
  t.match(await upgrade('upgradeWhileDown=2'), { exitCode: 0 });
  t.match(await upgrade('image=k:1'), { exitCode: 1 }, 'a revision overrides the check once');
  t.match(await upgrade('upgradeWhileDown=true'), { exitCode: 0 });
  await kubectl.ok(['uncordon', '-l=kubernetes.io/hostname']);
  await kubectl.ok(['wait', 'sts/store-keelson', '--for=jsonpath={.status.readyReplicas}=3']);
  await kubectl.ok(['wait', 'pod/store-keelson-1', '--for=condition=Ready']);

  await helm('upgrade', 'store', CHART, '--set=image=k:2,maintenance=true');
  t.strictSame(await secrets(), first);
  await helm('uninstall', 'store');
  await helm('install', 'store', CHART, '--set=image=k:2');
  t.strictSame(await secrets(), first);
  t.strictSame(await forClients(), authority);
});
