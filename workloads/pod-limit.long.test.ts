/** The limit on Pods at its real size, for the workloads that have no `replicas` to reject. */
import t from 'tap';
import { inParallel } from '../base/async/in-parallel';
import { DAEMON_SETS, JOBS, PODS } from '../apiserver/controllers';
import { SIMULATED_PODS_MAX } from './pod-limit';
import { startSimulation } from './test-support';

const namespace = 'default';
const containers = [{ name: 'c', image: 'i' }];

t.test('a Job and a DaemonSet stop at the limit, and go on when there is room', async (t) => {
  const sim = await startSimulation(t, {
    controllers: ['nodes', 'node-lifecycle', 'job', 'daemonset'],
  });
  const { client } = sim;
  const filler = (index: number) => ({ metadata: { namespace: 'kube-public', name: `p${index}` } });
  const fill = (index: number) => client.create(PODS, { ...filler(index), spec: { containers } });
  await inParallel([...Array(SIMULATED_PODS_MAX - 2).keys()], 16, async (index) => {
    await fill(index);
  });
  const count = async () => {
    await sim.idle();
    return (await client.list(PODS, { namespace })).length;
  };

  const job = await client.create(JOBS, {
    metadata: { namespace, name: 'job' },
    spec: { parallelism: 4, template: { spec: { containers, restartPolicy: 'Never' } } },
  });
  t.equal(await count(), 2);
  const labels = { app: 'daemon' };
  const daemonSet = await client.create(DAEMON_SETS, {
    metadata: { namespace, name: 'daemon' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  });
  t.equal(await count(), 2);
  for (const workload of [job, daemonSet]) {
    t.match(
      (await sim.events(workload)).find(({ type }) => type === 'Warning'),
      {
        reason: 'FailedCreate',
        message: /at most 20000 Pods, and the cluster is full/,
      },
    );
  }
  await t.resolves(fill(SIMULATED_PODS_MAX), 'users can still create Pods');

  for (let index = 0; index < 10; index++) await client.delete(PODS, filler(index));
  await sim.advance(30_000);
  t.equal(await count(), 4 + 3);
});
