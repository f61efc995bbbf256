/** The real Helm and kubectl on simulated workloads: what users do with a chart, end to end. */
import t, { type Test } from 'tap';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import type { Job } from '../../../apiserver/controllers';
import { startCluster, startKeelson } from '../../../testing';
import { findHelm, Kubectl, run } from '../../launch/kubectl';
import {
  missingRealControllers,
  runRealControllers,
} from '../../differential/controllers/real-controllers';

/** Not the Pod of `helm test`. */
const WEB_PODS = { resource: 'pods', labelSelector: 'pod-template-hash' };

/** All that Helm 3 and 4 say about a crashing release. Neither looks at its Pods. */
const UPGRADE_FAILURES = {
  v27: /^Error: UPGRADE FAILED: context deadline exceeded\n$/,
  v36:
    'Error: UPGRADE FAILED: resource Deployment/default/web not ready. ' +
    'status: InProgress, message: Pending termination: 1\ncontext deadline exceeded\n',
};

/** Starts a cluster. The same checks pass on the real controllers and scheduler. */
async function start(t: Test, controllers: 'simulated' | 'real') {
  const k = await startKeelson({ workloads: controllers === 'simulated' || ['nodes', 'kubelet'] });
  t.teardown(() => k.stop());
  if (controllers === 'real') runRealControllers(t, k.kubeconfigPath, ['deployment', 'replicaset']);
  return k;
}

const PAIRS = [
  ['v36', 'simulated'],
  ['v27', 'simulated'],
  ['v36', 'real'],
  ['v27', 'real'],
] as const;

for (const [release, controllers] of isLongRun ? PAIRS : PAIRS.slice(0, 1)) {
  const title = `the chart of \`helm create\` installs, fails and rolls back (${release}, ${controllers})`;
  t.test(title, { skip: controllers === 'real' && missingRealControllers() }, async (t) => {
    const k = await start(t, controllers);
    const home = t.testdir();
    const env = { HELM_CACHE_HOME: home, HELM_CONFIG_HOME: home, HELM_DATA_HOME: home };
    const helm = (...args: string[]) =>
      run(findHelm(release), ['--kubeconfig', k.kubeconfigPath, ...args], { env });
    const succeeds = async (...args: string[]) => {
      const result = await helm(...args);
      t.equal(result.exitCode, 0, `helm ${args.join(' ')}: ${result.stderr}`);
      return result.stdout;
    };
    const kubectl = new Kubectl(k.kubeconfigPath);
    const images = () => {
      const output = '-o=jsonpath={.items[*].spec.containers[0].image}';
      return kubectl.ok(['get', 'pods', '-l', WEB_PODS.labelSelector, output]);
    };
    const chart = `${home}/web`;
    const upgrade = (tag: string) => ['upgrade', 'web', chart, '--wait', `--set=image.tag=${tag}`];

    await succeeds('create', chart);
    await succeeds('install', 'web', chart, '--wait', '--set=image.tag=v1');
    t.match(await succeeds('test', 'web'), /Phase:\s+Succeeded/);
    await succeeds(...upgrade('v2'));
    await k.waitFor(WEB_PODS, (pods) => pods.length === 1);
    t.equal(await images(), 'nginx:v2');

    await k.pods.add({ action: 'crash', match: { image: 'nginx:v3' }, logs: 'no config' });
    t.match(await helm(...upgrade('v3'), '--timeout=3s'), {
      exitCode: 1,
      stderr: UPGRADE_FAILURES[release],
    });
    const [, crashing = ''] =
      /^(\S+) +0\/1 +CrashLoopBackOff/m.exec(await kubectl.ok(['get', 'pods'])) ?? [];
    t.match(await kubectl.ok(['logs', crashing, '--previous']), 'no config');
    if (controllers === 'simulated') {
      await k.clock.advance('11m');
      t.match(await kubectl.run(['rollout', 'status', 'deployment/web']), {
        exitCode: 1,
        stderr: 'exceeded its progress deadline',
      });
    }

    await succeeds('rollback', 'web', '1', '--wait');
    await k.waitFor(WEB_PODS, (pods) => pods.length === 1);
    t.equal(await images(), 'nginx:v1');
    await succeeds('uninstall', 'web', '--wait');
  });
}

t.test('kubectl drain respects a PodDisruptionBudget', async (t) => {
  await using k = await startKeelson({ workloads: true, nodes: 2 });
  const kubectl = new Kubectl(k.kubeconfigPath);
  const nodes = () => kubectl.ok(['get', 'pods', '-o=jsonpath={.items[*].spec.nodeName}']);
  await kubectl.ok(['create', 'deployment', 'web', '--image=web', '--replicas=2']);
  await kubectl.ok(['create', 'pdb', 'web', '--selector=app=web', '--min-available=1']);
  await kubectl.ok(['rollout', 'status', 'deployment/web']);
  await kubectl.ok(['drain', 'keelson-node-1']);
  t.equal(await nodes(), 'keelson-node-2 keelson-node-2');

  t.match(await kubectl.run(['drain', 'keelson-node-2', '--timeout=3s']), {
    exitCode: 1,
    stderr: "would violate the pod's disruption budget",
  });
  t.equal(await nodes(), 'keelson-node-2', 'one Pod stays, as its replacement fits nowhere');
  await kubectl.ok(['uncordon', 'keelson-node-1']);
  await kubectl.ok(['drain', 'keelson-node-2']);
  t.equal(await nodes(), 'keelson-node-1 keelson-node-1');
});

t.test('a durable cluster carries on after a restart, and has no clock', async (t) => {
  await using cluster = await startCluster({ replicas: 1, workloads: true, nodeCpu: '2' });
  const kubectl = new Kubectl(cluster.kubeconfigPath);
  await kubectl.ok(['create', 'deployment', 'web', '--image=web', '--replicas=30']);
  await cluster.restart('apiserver-1');
  await kubectl.ok(['rollout', 'status', 'deployment/web']);
  t.equal((await cluster.list({ resource: 'pods' })).length, 30);
  t.match(await cluster.list({ resource: 'nodes' }), [{ status: { capacity: { cpu: '2' } } }]);
  t.notOk('clock' in cluster);
  const advance = await cluster.fetch('/keelson/v1/clock/advance', { method: 'POST', body: '{}' });
  t.match(await advance.text(), /a durable cluster never serves it/);
});

const skip = !isLongRun && LONG_RUN_ONLY;

t.test('a year of a CronJob meets the limit, while the server responds', { skip }, async (t) => {
  await using k = await startKeelson({ workloads: true });
  const kubectl = new Kubectl(k.kubeconfigPath);
  await kubectl.ok(['create', 'cronjob', 'tick', '--image=tick', '--schedule=* * * * *']);
  let isDone = false;
  const advancing = k.clock.advance('365d').finally(() => (isDone = true));
  await k.waitFor({ resource: 'jobs' }, (jobs) => jobs.length >= 3);
  t.equal((await k.fetch('/readyz')).status, 200);
  t.notOk(isDone);
  await t.rejects(advancing, /at most 500 steps/);
  const interrupted = t.rejects(k.clock.advance('365d'), /reset or stopped/);
  const [before] = await k.list<Job>({ resource: 'jobs' });
  await k.waitFor({ resource: 'jobs', name: before!.metadata.name }, 'deleted');
  await k.reset();
  await interrupted;
});
