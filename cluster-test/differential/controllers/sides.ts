/** Two servers to compare: one with keelson's controllers, and one with Kubernetes' own. */
import { setMaxListeners } from 'node:events';
import { NODES } from '../../../apiserver/controllers';
import { isLongRun } from '../../../base/test-support/run-size';
import { startKeelson, type Keelson } from '../../../testing';
import type { Owner } from '../../launch/programs';
import { realControllersVersion, runRealControllers } from './real-controllers';
import { RecordedCluster } from './recorded-cluster';
import { POD_RULES } from './scenario';

/** What neither real program does: the kubelet and a CSI driver. Quotas are keelson's too. */
const REAL_SIDE = {
  workloads: ['nodes', 'kubelet', 'storage-class', 'volume-provisioner', 'volume-attacher'],
  controllers: ['*', '-garbage-collection', '-storage-protection'],
};
const REAL_CONTROLLERS = [
  'deployment',
  'replicaset',
  'replicationcontroller',
  'statefulset',
  'daemonset',
  'job',
  'cronjob',
  'ttl-after-finished',
  'endpoint',
  'endpointslice',
  'endpointslicemirroring',
  'persistentvolume-binder',
  'attachdetach',
  'ephemeral-volume',
  'garbagecollector',
  'pvc-protection',
  'pv-protection',
  'podgc',
  'nodelifecycle',
  'taint-eviction-controller',
];

/** The two servers, each with the record of its changes. */
export interface Sides {
  readonly ours: RecordedCluster;
  readonly real: RecordedCluster;
  /** Resolves when the simulated controllers are idle. */
  readonly idle: () => Promise<unknown>;
}

/** Starts both with this many Nodes, as the version of the real controllers. */
export async function startSides(t: Owner, nodes: number): Promise<Sides> {
  const shared = { nodes, kubernetesVersion: realControllersVersion() };
  const [real, { kubeconfigPath }] = await startSide(t, { ...REAL_SIDE, ...shared });
  for (const node of await real.client.list(NODES)) {
    const annotations = { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' };
    await real.client.patch(NODES, node, { metadata: { annotations } });
  }
  // Each resync repeats the Events of waiting claims. More of them would queue up under load.
  runRealControllers(t, kubeconfigPath, REAL_CONTROLLERS, isLongRun ? 10 : 2);
  const [ours, { clock }] = await startSide(t, { workloads: true, ...shared });
  return { ours, real, idle: () => clock.advance(0) };
}

async function startSide(
  t: Owner,
  options: Parameters<typeof startKeelson>[0],
): Promise<[RecordedCluster, Keelson]> {
  const server = await startKeelson(options);
  t.teardown(() => server.stop());
  for (const rule of POD_RULES) await server.pods.add(rule);
  const cluster = new RecordedCluster(server);
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const recording = cluster.record(stop.signal);
  t.teardown(() => {
    stop.abort();
    return recording;
  });
  return [cluster, server];
}
