/** Workloads in the test kit: their options, and how they meet the clock and resets. */
import t from 'tap';
import type { Job, Node, Pod } from '../apiserver/controllers';
import { startKeelson, type Keelson } from './index';

const started = startKeelson({ workloads: ['-daemonset'], nodes: 2, nodeMemory: '1Gi' });
t.teardown(async () => (await started).stop());
t.afterEach(async () => (await started).reset());

const template = (restartPolicy: string) => ({
  metadata: { labels: { app: 'a' } },
  spec: { restartPolicy, containers: [{ name: 'c', image: 'i' }] },
});
const workload = (kind: string) => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name: 'a' },
  spec: { selector: { matchLabels: { app: 'a' } }, template: template('Always') },
});
const revisionOf = async (k: Keelson) => (await k.snapshot()).resourceVersion;

t.test('options size the Nodes and turn parts off; invalid ones are rejected', async (t) => {
  const k = await started;
  const nodes = await k.list<Node>({ resource: 'nodes' });
  t.same(
    nodes.map((node) => node.status.capacity?.['memory']),
    ['1Gi', '1Gi'],
  );
  await k.apply([workload('DaemonSet'), workload('ReplicaSet')]);
  await k.clock.advance(0);
  t.equal((await k.list<Pod>({ resource: 'pods' })).length, 1);
  await t.rejects(startKeelson({ nodes: 2 }), /"nodes" requires "workloads"/);
  await t.rejects(startKeelson({ workloads: ['-kublet'] }), /no part "kublet".*kubelet/);
  await t.rejects(startKeelson({ workloads: true, nodeCpu: 'many' }), /CPU must be a positive/);
});

t.test('an advance starts every run of a CronJob, each at its time', async (t) => {
  const k = await started;
  const jobTemplate = { spec: { template: template('Never') } };
  const spec = { schedule: '*/10 * * * *', successfulJobsHistoryLimit: 9, jobTemplate };
  await k.apply({ apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name: 'a' }, spec });
  await k.clock.advance('1h');
  const jobs = await k.list<Job>({ resource: 'jobs' });
  t.match(
    jobs.map((job) => job.status.startTime),
    Array(6).fill(/0:0\dZ$/),
  );
  t.equal(jobs.length, 6);
});

t.test('a Helm hook outlives its TTL, so that Helm sees it complete', async (t) => {
  const k = await started;
  const spec = { ttlSecondsAfterFinished: 0, template: template('Never') };
  const hook = { name: 'hook', annotations: { 'helm.sh/hook': 'pre-install' } };
  await k.apply(
    [hook, { name: 'plain' }].map((metadata) => ({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata,
      spec,
    })),
  );
  await k.clock.advance('10s');
  const jobs = await k.list<Job>({ resource: 'jobs' });
  t.same(
    jobs.map((job) => job.metadata.name),
    ['hook'],
  );
  await k.clock.advance('21s');
  t.same(await k.list<Job>({ resource: 'jobs' }), []);
});

t.test('a reset returns to the rules and the moment of a snapshot, and rests', async (t) => {
  const k = await started;
  const restarts = async () =>
    (await k.list<Pod>({ resource: 'pods' })).map(
      (pod) => pod.status.containerStatuses?.[0]?.restartCount,
    );
  await k.pods.add({ action: 'crash' });
  await k.apply(workload('Deployment'));
  const snapshot = await k.snapshot();
  const takenMs = Date.now();
  const before = await k.list<Pod>({ resource: 'pods' });
  await k.clock.advance('75s');
  t.same(await restarts(), [4]);
  await k.pods.clear();

  const resetMs = Date.now();
  await k.reset(snapshot);
  const { leadMs } = (await (await k.fetch('/keelson/v1/clock')).json()) as { leadMs: number };
  t.ok(leadMs <= takenMs - resetMs, 'the real time since the snapshot does not count');
  const specs = (pods: typeof before) => pods.map((pod) => [pod.metadata.uid, pod.status]);
  t.same(specs(await k.list<Pod>({ resource: 'pods' })), specs(before));
  t.equal((await k.pods.list()).length, 1);

  await k.reset();
  const revision = await revisionOf(k);
  await k.clock.advance('30m');
  t.equal(await revisionOf(k), revision, 'nothing is left to write');
  t.same(await restarts(), []);
});

t.test('manifests can use the stand-in for cert-manager, which errors name', async (t) => {
  const object = (kind: string, spec: object) => ({
    apiVersion: 'cert-manager.io/v1',
    kind,
    metadata: { name: 'a' },
    spec,
  });
  const manifests = [
    object('Certificate', { secretName: 'tls', commonName: 'a', issuerRef: { name: 'a' } }),
    object('Issuer', { selfSigned: {} }),
  ];
  await t.rejects(startKeelson({ manifests }), /is its CRD missing.*--cert-manager/);
  const k = await startKeelson({ workloads: true, certManager: true, manifests });
  t.teardown(() => k.stop());
  await k.reset();
  t.match(await k.list({ resource: 'secrets' }), [{ type: 'kubernetes.io/tls' }]);
});

t.test('a wait that times out says what is not Ready; findings do if asked', async (t) => {
  const k = await started;
  await k.pods.add({ action: 'pull-error' });
  await k.apply(workload('Deployment'));
  t.match(await k.findings({ workloads: true }), [
    { kind: 'not-ready', resource: 'deployments.apps', name: 'a', remedy: /pull-error/ },
  ]);
  t.same(await k.findings(), []);
  await t.rejects(
    k.waitFor({ resource: 'pods' }, () => false, { timeoutMs: 50 }),
    /\n\nnot-ready: Deployment default\/a is not Ready .*ImagePullBackOff.*\n {4}The Pod rule/,
  );
});
