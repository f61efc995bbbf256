/** The stand-in for kind as processes, driven the way suites drive it. */
import { strictEqual } from 'node:assert';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { removeFolder } from '../../../testing/command/remove-folder';
import { programsLayer, savedEntries, tarOf } from '../../../testing/images/archive/test-support';
import { testAt } from '../../../testing/images/test-support';
import { clientOf, installKind } from '../../../testing/kind/test-support';
import {
  admissionText,
  eventLimits,
  podSecurity,
} from '../../differential/apiserver/pod-security/files';
import { waitFor } from '../../fault-injection/harness/processes';

const CONFIG = `
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: shop
nodes:
- image: kindest/node:v1.34.0
  extraMounts: [{hostPath: /a, containerPath: /etc/a}]
- role: worker
  labels: {fast: true}
  extraPortMappings: [{containerPort: 8080}]`;

const ECHO = 'net.createServer((socket) => socket.pipe(socket)).listen(80)';

async function install(t: Test, flags: string) {
  const home = mkdtempSync(join(tmpdir(), 'keelson-kind-'));
  writeFileSync(join(home, 'docker'), '#!/bin/sh\ntest "$1 $2" = "save -o" && cp "$4.tar" "$3"', {
    mode: 0o755,
  });
  const installed = await installKind(home, flags, { CONTAINER_TOOL: join(home, 'docker') });
  t.teardown(() => installed.kind('delete clusters -A').finally(() => removeFolder(home)));
  return { ...installed, home, kubeconfig: () => readFileSync(join(home, '.kube/config'), 'utf8') };
}

testAt(t, 'isolated', 'a suite creates a cluster, runs its image and deletes it', async (t) => {
  const { home, kind, attempt, keelson, kubeconfig } = await install(
    t,
    `--image node=${process.execPath}`,
  );
  const image = { name: 'app:1', layers: [programsLayer(['sh', 'sleep'])] };
  writeFileSync(join(home, 'app:1.tar'), tarOf(savedEntries(image)));
  const created = await kind('create cluster --config=- --wait 1m', CONFIG);
  t.equal(created.stdout, '');
  t.match(created.stderr, 'warning: only hostPath volumes see /etc/a');
  const { send, runPod } = clientOf(home);
  const worker = {
    metadata: { labels: { fast: 'true' } },
    status: { nodeInfo: { kubeletVersion: /^v1\.34/ } },
  };
  t.match(JSON.parse(await send('/api/v1/nodes')), { items: { length: 2, 1: worker } });
  t.match(await send('/apis/cert-manager.io/v1/issuers'), 'IssuerList');
  t.equal((await kind('get kubeconfig -n=shop')).stdout.trim(), kubeconfig().trim());

  const loaded = await attempt('load --name shop docker-image app:1 node missing');
  t.match(loaded, {
    code: 1,
    stderr: /app:1.* loaded\n.*"node" is mapped.*\nERROR: image: "missing" not present/,
  });
  const app = await runPod('app', {
    image: 'app:1',
    command: ['sh', '-c', 'echo /bin/*; sleep 999'],
  });
  await runPod('forgotten', { image: 'db' });
  await runPod('echo', {
    image: 'node',
    args: ['-e', ECHO],
    ports: [{ containerPort: 80, hostPort: 8080 }],
    readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1 },
  });
  const port = Number(/:(\d+) leads to port 8080/.exec(created.stderr)?.[1]);
  if ((await send('/api/v1/events')).includes('install '))
    t.pass('ports', { skip: 'Pods have no network' });
  else t.equal(await text(connect(port, '127.0.0.1').end('hello')), 'hello');
  await kind('export logs logs --name shop');
  const log = `logs/shop-worker/pods/default_app_${app.metadata.uid}/main/0.log`;
  t.match(readFileSync(join(home, log), 'utf8'), 'Z /bin/sh /bin/sleep\n');

  t.match(await keelson('fault add error --code 503 --resource secrets --context kind-shop'), {
    code: 0,
  });
  await t.rejects(send('/api/v1/secrets'), /"code":5/);
  t.match((await kind('delete cluster --name shop')).stderr, /Simulated images include db /);
  t.notMatch(kubeconfig(), 'kind-shop');
  t.strictSame(readdirSync(join(home, '.local/state/keelson/kind')), []);
});

t.test('a name is taken once, and is free again when its server has died', async (t) => {
  const { home, kind, attempt, serverPid, kubeconfig } = await install(t, '--image-level shared');
  const both = await Promise.all([attempt('create cluster -q'), attempt('create cluster -q')]);
  t.match(both.map(({ stderr }) => stderr).sort(), [/^$/, /^ERROR: .* already exist/]);
  t.equal((await kind('get nodes --all-clusters')).stdout, 'kind-control-plane\n');
  t.match(await attempt('load image-archive a.tar'), {
    code: 1,
    stderr: 'needs the level "isolated"',
  });
  process.kill(serverPid('kind'), 'SIGKILL');
  await waitFor('its end', async () => strictEqual((await kind('get clusters')).stdout, ''));
  t.match((await kind('export logs logs')).stderr, 'server has died');
  t.strictSame(readdirSync(join(home, 'logs')), ['keelson.log']);
  writeFileSync(join(home, 'broken'), 'users: 7');
  t.match(await attempt('create cluster -q --kubeconfig broken'), {
    code: 1,
    stderr: /previous cluster "kind" lost its server.*users must be a list/s,
  });
  t.notOk(
    existsSync(join(home, '.local/state/keelson/kind/kind-kind')),
    'a failure leaves nothing',
  );
  await kind('delete cluster');
  t.notMatch(kubeconfig(), 'kind-kind');
});

t.test('a server that has died fails --fail-on-findings', async (t) => {
  const flags = '--image-level shared --fail-on-findings=false-pass';
  const { kind, attempt, serverPid } = await install(t, flags);
  await kind('create cluster');
  process.kill(serverPid('kind'), 'SIGKILL');
  await waitFor('its end', async () => strictEqual((await kind('get clusters')).stdout, ''));
  const stderr = /"kind" lost its server.*the cluster is deleted, but/s;
  t.match(await attempt('delete cluster -q'), { code: 1, stderr });
  t.same(await attempt('delete cluster -q'), { code: 0, stdout: '', stderr: '' });
});

const HARDENED = `
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- extraMounts: [{hostPath: ., containerPath: /etc/config}]
  kubeadmConfigPatches:
  - |
    kind: ClusterConfiguration
    apiServer:
      extraVolumes: [{name: config, hostPath: /etc/config, mountPath: /config}]
      extraArgs:
        admission-control-config-file: /config/admission.yaml
        enable-admission-plugins: NodeRestriction,AlwaysPullImages,EventRateLimit
        audit-policy-file: /config/audit.yaml
        audit-log-path: /var/log/audit.log
        service-account-issuer: kubernetes.default.svc`;

t.test("the API server has the configuration's flags and files", async (t) => {
  const { home, kind, attempt } = await install(t, '--image-level shared');
  const policy = '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}';
  writeFileSync(join(home, 'audit.yaml'), policy);
  const missing = await attempt('create cluster --config=-', HARDENED);
  t.match(missing, { code: 1, stderr: /admission.yaml: ENOENT/ });
  const plugins = [
    // Not even the system's Pods are exempt.
    { name: 'PodSecurity', configuration: podSecurity({ defaults: { enforce: 'baseline' } }) },
    { name: 'EventRateLimit', configuration: eventLimits({ type: 'Server', qps: 1, burst: 1 }) },
    { name: 'ImagePolicyWebhook', path: 'none' },
  ];
  writeFileSync(join(home, 'admission.yaml'), admissionText({ plugins }));
  const { stderr } = await kind('create cluster --config=-', HARDENED);
  t.match(stderr.match(/warning.*/g)?.join(), /^[^,]*"ImagePolicyWebhook" has no effect[^,]*$/);
  const { send, runPod } = clientOf(home);
  const privileged = { image: 'a:1', securityContext: { privileged: true } };
  await t.rejects(runPod('privileged', privileged), /violates PodSecurity/);
  t.equal((await runPod('usual', { image: 'a:1' })).spec.containers[0]?.imagePullPolicy, 'Always');
  t.match(
    await send('/api/v1/namespaces/default/serviceaccounts/default/token', { spec: {} }),
    '["kubernetes.default.svc"]',
  );
  await kind('export logs logs');
  t.match(readFileSync(join(home, 'logs/audit.log'), 'utf8'), '"name":"privileged"');
});
