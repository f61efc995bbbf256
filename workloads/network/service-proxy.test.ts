/** What the network of the running Pods is told. */
import t from 'tap';
import type { ClusterView } from '..';
import { APP, startPodSimulation } from '../test-support/pods';
import { FakeRuntime } from '../test-support/processes';

void t.test('the API gives up port 6443 only while a Pod has it for TCP', async (t) => {
  let apiIps: readonly string[] = [];
  const follow = (view: ClusterView): Promise<void> => {
    apiIps = view.apiNodeIps();
    return Promise.resolve();
  };
  const runtime = Object.assign(new FakeRuntime('isolated'), { network: { follow } });
  const sim = await startPodSimulation(t, { workloads: { runtime } });
  const onNode = { nodeName: 'keelson-node-1', hostNetwork: true };
  const server = (protocol: 'TCP' | 'UDP') => ({
    ...APP,
    name: 'server',
    ports: [{ containerPort: 6443, protocol }],
  });

  await sim.run('udp', { ...onNode, containers: [server('UDP')] });
  t.same(apiIps, ['198.19.0.1']);
  await sim.run('sidecar', {
    ...onNode,
    initContainers: [{ ...server('TCP'), restartPolicy: 'Always' }],
  });
  t.same(apiIps, []);
  const warnings = async (name: string) =>
    (await sim.story(name)).filter((line) => line.includes('the API server has port 6443')).length;
  t.same([await warnings('udp'), await warnings('sidecar')], [0, 1]);
  await sim.client.send({ method: 'DELETE', path: '/api/v1/namespaces/default/pods/sidecar' });
  await sim.idle();
  t.same(apiIps, ['198.19.0.1']);
});
