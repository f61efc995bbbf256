/** The real Helm and kubectl on Pods that run as local processes. */
import { dirname } from 'node:path';
import t from 'tap';
import { isPodReady, type Pod } from '../../../apiserver/controllers';
import { startKeelson, type Keelson } from '../../../testing';
import { LEVELS, testAt } from '../../../testing/images/test-support';
import { findHelm, findKubectl, Kubectl, run } from '../../launch/kubectl';
import { eventually } from '../../launch/process-cluster';

const HOOK = `
{{- define "hook" }}{ name: hook, annotations: { helm.sh/hook: pre-install, helm.sh/hook-weight: "{{ . }}" } }{{ end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{ include "hook" 0 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ include "hook" 0 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: hook, namespace: default }]
---
apiVersion: batch/v1
kind: Job
metadata: {{ include "hook" 1 }}
spec:
  backoffLimit: {{ .Values.retries }}
  template:
    spec:
      serviceAccountName: hook
      restartPolicy: Never
      containers:
        - { name: hook, image: shell, command: [/bin/sh, -ec, {{ quote .Values.script }}] }
`;

const OPERATOR = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: op }
spec:
  selector: { matchLabels: { app: op } }
  template:
    metadata: { labels: { app: op } }
    spec:
      volumes: [{ name: cert, secret: { secretName: cert } }]
      containers:
        - name: op
          image: shell
          command: [sh, -c, 'cat /cert/key; echo " at $(KUBERNETES_SERVICE_HOST)"; exec sleep 600']
          volumeMounts: [{ name: cert, mountPath: /cert }]
`;

process.env['PATH'] = `${dirname(findKubectl())}:${process.env['PATH']}`;

for (const imageLevel of LEVELS) {
  testAt(t, imageLevel, "a chart's hook fails, and then creates its Secret", async (t) => {
    const k = await startKeelson({ images: { shell: 'sh' }, imageLevel });
    t.teardown(() => k.stop());
    const templates = { 'hook.yaml': HOOK, 'operator.yaml': OPERATOR };
    const chart = { 'Chart.yaml': 'apiVersion: v2\nname: op\nversion: 1.0.0', templates };
    const home = t.testdir({ chart });
    const env = { HELM_CACHE_HOME: home, HELM_CONFIG_HOME: home, HELM_DATA_HOME: home };
    const helm = (...args: string[]) =>
      run(findHelm('v36'), ['--kubeconfig', k.kubeconfigPath, ...args], { env });
    const install = (...values: string[]) =>
      helm('install', 'op', `${home}/chart`, '--wait', ...values.map((each) => `--set=${each}`));
    const kubectl = new Kubectl(k.kubeconfigPath);
    const jobPods = { resource: 'pods', labelSelector: 'job-name=hook' };
    const wait = { timeoutMs: 60_000 };

    const failing = 'script=echo no luck; echo why > /dev/termination-log; exit 3';
    const failure = install('retries=1', failing);
    const job = { resource: 'jobs', name: 'hook' };
    await k.waitFor(job, ({ status }: { status: { failed?: number } }) => status.failed, wait);
    await k.clock.advance('10s');
    t.match(await failure, { exitCode: 1, stderr: /pre-install.*(Failed|BackoffLimitExceeded)/s });
    const failed = await k.waitFor(jobPods, (pods: Pod[]) => pods.length === 2, wait);
    const terminated = { exitCode: 3, reason: 'Error', message: 'why\n' };
    for (const { status } of failed) t.has(status.containerStatuses, [{ state: { terminated } }]);
    t.match(await kubectl.ok(['logs', '-l', jobPods.labelSelector]), /^no luck\nno luck/);
    t.notMatch(await kubectl.ok(['get', 'events']), 'ProcessLimitation');

    await helm('uninstall', 'op');
    const script = 'script=kubectl create secret generic cert --from-literal=key=PEM';
    t.has(await install('retries=0', script), { exitCode: 0 });
    t.match(await kubectl.ok(['logs', 'job/hook']), /^secret\/cert created/);
    const log = () => kubectl.ok(['logs', 'deployment/op']);
    await eventually('the Pod logs a line', async () => (await log()).includes(' at '));
    t.match(await log(), /^PEM at (127\.0|10\.96)\.0\.1/);
  });
}

testAt(t, 'isolated', 'a reset and a fork resolve once the Pods are Ready', async (t) => {
  const metadata = { name: 'op', namespace: 'default' };
  const container = {
    name: 'op',
    image: 'node',
    args: ['-e', 'require("net").createServer((each) => each.destroy()).listen(8080)'],
    readinessProbe: { tcpSocket: { port: 8080 }, initialDelaySeconds: 1 },
  };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [container] } };
  const k = await startKeelson({ images: { node: [process.execPath] }, manifests: [pod] });
  t.teardown(() => k.stop());
  const isReady = async (server: Keelson) =>
    isPodReady((await (await server.fetch('/api/v1/namespaces/default/pods/op')).json()) as Pod);
  await k.waitFor({ resource: 'pods', name: 'op' }, isPodReady, { timeoutMs: 60_000 });
  await k.reset(await k.snapshot());
  t.ok(await isReady(k));
  await k.reset();
  t.ok(await isReady(k), 'although it was not in the state after the start');
  const fork = await k.fork();
  t.teardown(() => fork.stop());
  t.ok(await isReady(fork));
  await t.resolves(Promise.all([fork.reset(), fork.stop()]));
});
