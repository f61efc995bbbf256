/** Simulated workloads in real processes: under `keelson serve`, and with a killed API server. */
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import type { Job } from '../../../apiserver/controllers';
import { connectStore } from '../../../runtime/library/store/connect-store';
import { startCluster } from '../../../testing';
import { Kubectl } from '../../launch/kubectl';
import { ManualHosts } from './manual-hosts';

const onLinux = { skip: process.platform !== 'linux' && 'needs 127.0.0.0/8' };

t.test('serve passes --workloads and its options to the API server', onLinux, async (t) => {
  const [replica, api] = (await freePorts(2)) as [number, number];
  const hosts = new ManualHosts(t.testdir(), { replica, api });
  t.teardown(() => hosts.close());
  const kubectl = (line: string) => hosts.run('a', `kubectl --kubeconfig prod/kubeconfig ${line}`);
  await hosts.run('a', 'keelson init --data-dir prod --members a=10.0.0.1:2379');
  hosts.start('a', 'keelson serve --data-dir prod/bundles/a --workloads=-job --nodes=2');
  await hosts.logged('a', /ready .*process=serve/);
  await kubectl('create job off --image=off');
  await kubectl('create deployment web --image=web --replicas=2');
  t.match(await kubectl('rollout status deployment/web'), 'successfully rolled out');
  t.match(await kubectl('get pods -o name'), /^(pod\/web-\S+\n){2}$/);
  t.equal(await kubectl('get nodes -o name'), 'node/keelson-node-1\nnode/keelson-node-2\n');
});

const REPLICAS = { deployment: 60, statefulset: 20, daemonset: 10 };
const COMPLETIONS = 40;
/** Three kills fall within the 90 Pods of one rollout. */
const CREATIONS_PER_KILL = 22;

function workload(kind: string, image: string) {
  const name = kind.toLowerCase() as keyof typeof REPLICAS;
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image }] } };
  const size = kind === 'DaemonSet' ? {} : { replicas: REPLICAS[name] };
  const spec = { ...size, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind, metadata: { name }, spec };
}

t.test('SIGKILL of the API server in mid-rollout causes no duplicate Pods', async (t) => {
  await using cluster = await startCluster({
    replicas: 1,
    workloads: true,
    nodes: REPLICAS.daemonset,
  });
  await using store = connectStore({ dataDir: cluster.dataDir });
  const prefix = '/registry/pods/default/';
  const startRevision = (await store.list({ prefix })).revision;
  // The store sees every Pod, also one that a controller deletes again.
  const events = store.watch({ prefix }, { startRevision }).events()[Symbol.asyncIterator]();
  const created: Record<string, number> = {};
  /** Counts the next Pod, and returns its workload. */
  const nextCreation = async (): Promise<string> => {
    for (let next = await events.next(); next.done !== true; next = await events.next()) {
      const { kind, keyValue, previous } = next.value;
      if (kind !== 'put' || previous !== undefined) continue;
      const [owner = ''] = keyValue.key.toString().slice(prefix.length).split('-');
      created[owner] = (created[owner] ?? 0) + 1;
      return owner;
    }
    throw new Error('The watch has ended');
  };

  const kubectl = new Kubectl(cluster.kubeconfigPath);
  const spec = { restartPolicy: 'Never', containers: [{ name: 'c', image: 'i' }] };
  const job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'job' },
    spec: { completions: COMPLETIONS, parallelism: 4, template: { spec } },
  };
  for (const image of ['v1', 'v2']) {
    const kinds = ['Deployment', 'StatefulSet', 'DaemonSet'];
    await cluster.apply([job, ...kinds.map((kind) => workload(kind, image))]);
    for (let kills = 0; kills < 3; kills++) {
      for (let count = 0; count < CREATIONS_PER_KILL; count++) await nextCreation();
      await cluster.restart('apiserver-1');
    }
    for (const name of Object.keys(REPLICAS))
      await kubectl.ok(['rollout', 'status', `${name}/${name}`]);
    await kubectl.ok(['wait', 'job/job', '--for=condition=Complete', '--timeout=50s']);
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `end-${image}` },
      spec,
    });
    while ((await nextCreation()) !== 'end');
  }
  const twice = Object.entries(REPLICAS).map(([name, count]) => [name, 2 * count]);
  t.same(created, { ...Object.fromEntries(twice), job: COMPLETIONS, end: 2 });
  t.match(await cluster.list<Job>({ resource: 'jobs' }), [
    { status: { succeeded: COMPLETIONS, failed: undefined } },
  ]);
});
