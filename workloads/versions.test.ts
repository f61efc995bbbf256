/** What the controllers write in each Kubernetes version, and after a move to a later one. */
import t from 'tap';
import * as kinds from '../apiserver/controllers';
import { conditionOf, PODS, type Kind, type StoredObject } from '../apiserver/controllers';
import { isAtLeast, KUBERNETES_VERSIONS, type FeatureSettings } from '../apiserver/features';
import { clientOf } from '../apiserver/test-support/controlled-api';
import { allPlugins } from '../apiserver/test-support/guarded-api';
import { TestApi } from '../apiserver/test-support/test-api';
import { SIMULATED_CONTROLLER_NAMES, simulatedWorkloads } from '.';
import type { Simulation } from './test-support';
import * as manifests from './test-support/manifests';
import { APP, startPodSimulation, type PodSimulation } from './test-support/pods';

const namespace = 'default';
const named = (name: string) => ({ metadata: { namespace, name } });
const sized = (cpu: string) => manifests.app({ resources: { requests: { cpu } } });
const SCRATCH = manifests.mounting({ ephemeral: { volumeClaimTemplate: manifests.claim()[3] } });
const ALL: readonly manifests.Manifest[] = [
  manifests.claim(),
  manifests.service({ app: 'web' }),
  manifests.web({ ...manifests.withClaim, ...sized('1') }, manifests.RECREATE),
  manifests.workload('StatefulSet', SCRATCH),
  manifests.workload('DaemonSet'),
  manifests.job('once'),
];

function start(t: Parameters<typeof startPodSimulation>[0], server: FeatureSettings) {
  return startPodSimulation(t, {
    controllers: SIMULATED_CONTROLLER_NAMES,
    workloads: { nodes: { count: 1, cpu: '4' } },
    server,
  });
}

async function create(sim: Simulation, all: readonly manifests.Manifest[]): Promise<void> {
  for (const [apiVersion, kind, name, rest] of all) {
    const resource = kinds.kindOf(apiVersion, kind, `${kind.toLowerCase()}s`);
    await sim.client.create(resource, { ...named(name), ...rest });
  }
  await sim.advance(2_000);
}

async function first<T extends StoredObject>({ client }: Simulation, kind: Kind<T>): Promise<T> {
  const all = await client.list(kind);
  return all.find(({ metadata }) => metadata.name !== 'kubernetes')!;
}

/** The writes that the controllers send when they look at every settled workload again. */
async function repeatedWrites(sim: Simulation): Promise<string[]> {
  const writes = async (): Promise<string[]> => {
    const { json } = await sim.api.get('/keelson/v1/requests?user=system:apiserver&verb=update');
    return json.items.map((each) => JSON.stringify(each));
  };
  const before = await writes();
  if (before.length === 0) throw new Error('No write of a controller was recorded');
  const { DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS, JOBS, NODES } = kinds;
  const sets: Kind[] = [DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS, JOBS];
  for (const kind of [...sets, PODS, NODES, kinds.ENDPOINTS, kinds.PERSISTENT_VOLUME_CLAIMS]) {
    for (const object of await sim.client.list(kind)) {
      await sim.client.patch(kind, object, { metadata: { finalizers: ['example.com/seen'] } });
      await sim.client.patch(kind, object, {
        metadata: { finalizers: object.metadata.finalizers ?? null },
      });
    }
  }
  await sim.idle();
  return (await writes()).filter((each) => !before.includes(each));
}

async function resize(sim: PodSimulation, cpu: string): Promise<kinds.Pod> {
  await sim.client.patch(PODS, named('sized'), { spec: sized(cpu) }, { subresource: 'resize' });
  return sim.pod('sized');
}

for (const kubernetesVersion of KUBERNETES_VERSIONS) {
  const since = (version: typeof kubernetesVersion) => isAtLeast(kubernetesVersion, version);

  void t.test(`Kubernetes ${kubernetesVersion}`, async (t) => {
    const sim = await start(t, { kubernetesVersion });
    await create(sim, ALL);

    await t.test('workloads complete, and then nothing is written', async (t) => {
      const terminatingReplicas = since('1.35') ? 0 : undefined;
      for (const kind of [kinds.DEPLOYMENTS, kinds.REPLICA_SETS]) {
        const { status } = await first<kinds.Deployment | kinds.ReplicaSet>(sim, kind);
        t.strictSame([status.readyReplicas, status.terminatingReplicas], [1, terminatingReplicas]);
      }
      t.equal((await first(sim, kinds.STATEFUL_SETS)).status.readyReplicas, 1);
      t.equal((await first(sim, kinds.DAEMON_SETS)).status.numberReady, 1);
      t.equal(conditionOf(await first(sim, kinds.JOBS), 'Complete')?.status, 'True');
      t.equal((await first(sim, kinds.PERSISTENT_VOLUME_CLAIMS)).status.phase, 'Bound');
      const { metadata, subsets } = await first(sim, kinds.ENDPOINTS);
      t.equal(subsets?.[0]?.addresses?.length, 3);
      t.equal('endpoints.kubernetes.io/managed-by' in (metadata.labels ?? {}), since('1.33'));
      const { nodeInfo } = (await first(sim, kinds.NODES)).status;
      t.equal(nodeInfo?.kubeletVersion, `v${kubernetesVersion}.0+keelson`);
      t.equal(nodeInfo?.kubeProxyVersion, since('1.33') ? '' : nodeInfo?.kubeletVersion);
      const revisions = JSON.stringify(await sim.client.list(kinds.CONTROLLER_REVISIONS));
      t.equal(revisions.split('"creationTimestamp":null').length - 1, since('1.34') ? 0 : 3);
      t.strictSame(await repeatedWrites(sim), []);
      t.strictSame((await sim.api.get('/keelson/v1/findings?workloads=true')).json.items, []);
      t.strictSame(sim.warnings, []);
    });

    await t.test('the scheduler and the kubelet report what the version has', async (t) => {
      const pod = await sim.run('sized', sized('1'));
      const generation = since('1.34') ? 1 : undefined;
      t.equal(pod.status.observedGeneration, generation);
      t.equal(conditionOf(pod, 'Ready')?.observedGeneration, generation);
      const { resources, allocatedResources } = pod.status.containerStatuses![0]!;
      const requests = since('1.33') ? { cpu: '1' } : undefined;
      t.strictSame([resources?.requests, allocatedResources], [requests, requests]);
      if (since('1.33')) await resize(sim, '2');
      t.strictSame((await sim.story('sized')).join().match(/Resize\w+/g) ?? [], [
        ...(since('1.35') ? ['ResizeStarted'] : []),
        ...(since('1.34') ? ['ResizeCompleted'] : []),
      ]);
      const cloning = await sim.run('git', manifests.mounting({ gitRepo: { repository: 'r' } }));
      t.equal(cloning.status.phase, since('1.33') ? 'Pending' : 'Running');
      const taint = (taints: kinds.Node['spec']['taints']) =>
        sim.client.patch(
          kinds.NODES,
          { metadata: { name: 'keelson-node-1' } },
          { spec: { taints } },
        );
      await taint([{ key: 'a', value: 'b', effect: 'NoSchedule' }]);
      await sim.idle();
      const { message } = conditionOf(await sim.run('intolerant'), 'PodScheduled')!;
      t.match(message, since('1.34') ? 'untolerated taint(s).' : 'untolerated taint {a: b}.');
      await taint([]);
    });

    await t.test('Recreate waits for terminating Pods', async (t) => {
      const removeRule = await sim.rule({ action: 'slow-stop', match: {}, ms: 10_000 });
      const spec = { template: { spec: { containers: [{ ...APP, image: 'shop/app:2' }] } } };
      await sim.client.patch(kinds.DEPLOYMENTS, named('web'), { spec });
      await sim.advance(5_000);
      t.equal((await sim.client.list(kinds.REPLICA_SETS)).length, 1);
      await sim.advance(6_000);
      t.match((await first(sim, kinds.DEPLOYMENTS)).status, { updatedReplicas: 1 });
      await removeRule();
    });

    await t.test('a suspended Job keeps its start time before 1.36, and resumes', async (t) => {
      await sim.rule({ action: 'run', match: { name: 'paused-*' } });
      await create(sim, [manifests.job('paused')]);
      const statusWith = async (suspend: boolean) => {
        await sim.client.patch(kinds.JOBS, named('paused'), { spec: { suspend } });
        await sim.advance(2_000);
        return (await sim.client.get(kinds.JOBS, 'default/paused'))!.status;
      };
      t.equal((await statusWith(true)).startTime === undefined, since('1.36'));
      t.match(await statusWith(false), { active: 1, conditions: [{ reason: 'JobResumed' }] });
    });

    await t.test('a namespace loses its Pods first from 1.33 on', async (t) => {
      const doomed = await sim.client.create(kinds.NAMESPACES, { metadata: { name: 'doomed' } });
      await sim.idle();
      const metadata = { namespace: 'doomed', name: 'held', finalizers: ['example.com/hold'] };
      await sim.client.create(PODS, { metadata, spec: { containers: [APP] } });
      await sim.client.delete(kinds.NAMESPACES, doomed);
      await sim.advance(1_000);
      const accounts = await sim.client.list(kinds.SERVICE_ACCOUNTS, { namespace: 'doomed' });
      t.equal(accounts.length, since('1.33') ? 1 : 0);
    });
  });
}

void t.test('1.32 with InPlacePodVerticalScaling reports a resize in status.resize', async (t) => {
  const featureGates = { InPlacePodVerticalScaling: true };
  const sim = await start(t, { kubernetesVersion: '1.32', featureGates });
  const other = await sim.run('other', sized('2'));
  await sim.run('sized', sized('1'));
  t.equal((await resize(sim, '3')).status.resize, 'Deferred');
  await sim.client.delete(PODS, other);
  const { status } = await sim.pod('sized');
  t.equal(status.resize, undefined);
  t.strictSame(status.containerStatuses?.[0]?.resources, { requests: { cpu: '3' } });
});

void t.test('a move from 1.32 to the latest version rolls nothing out again', async (t) => {
  const old = await start(t, { kubernetesVersion: '1.32' });
  await create(old, ALL);
  const rolledOut = async ({ client }: Pick<Simulation, 'client'>): Promise<string[]> => {
    const kept: Kind[] = [PODS, kinds.REPLICA_SETS, kinds.CONTROLLER_REVISIONS];
    const lists = await Promise.all(kept.map((kind) => client.list(kind)));
    return lists.flat().map(({ metadata }) => metadata.uid);
  };
  const before = await rolledOut(old);
  await old.api.close();
  const options = {
    kubernetesVersion: 'latest',
    controllers: kinds.CONTROLLER_NAMES,
    workloads: simulatedWorkloads({ nodes: { count: 1, cpu: '4' } }),
    admissionPlugins: allPlugins,
    leadership: { run: (signal, lead) => lead(signal) },
  } satisfies ConstructorParameters<typeof TestApi>[0];
  const api = new TestApi(options, old.clock, old.api.kv);
  t.teardown(() => api.close());
  await api.server.start();
  const client = clientOf(api);
  // A write stores each template as the new version spells it.
  for (const kind of [kinds.DEPLOYMENTS, kinds.STATEFUL_SETS, kinds.DAEMON_SETS] as Kind[]) {
    await client.patch(kind, named('web'), { spec: { revisionHistoryLimit: 5 } });
  }
  await api.server.idle();
  t.strictSame(await rolledOut({ client }), before);
  const { status } = (await client.get(kinds.DEPLOYMENTS, 'default/web'))!;
  t.match(status, { observedGeneration: 2, terminatingReplicas: 0, updatedReplicas: 1 });
});

void t.test('in 1.37, claims report their use, and a StatefulSet has maxUnavailable', async (t) => {
  const sim = await start(t, { kubernetesVersion: '1.37' });
  const updateStrategy = { rollingUpdate: { maxUnavailable: '50%' } };
  const spec = { replicas: 5, podManagementPolicy: 'Parallel', updateStrategy };
  await create(sim, [
    manifests.claim(),
    manifests.workload('StatefulSet', manifests.withClaim, spec),
  ]);
  const unused = async () =>
    conditionOf(await first(sim, kinds.PERSISTENT_VOLUME_CLAIMS), 'Unused')?.status;
  const pendingAfter = async (change: object): Promise<string[]> => {
    await sim.client.patch(kinds.STATEFUL_SETS, named('web'), { spec: { ...change } });
    await sim.advance(60_000);
    const pods = await sim.client.list(PODS, { fieldSelector: 'status.phase=Pending' });
    return pods.map(({ metadata }) => metadata.name);
  };
  t.equal(await unused(), 'False');
  t.same(await pendingAfter({ template: { spec: sized('100') } }), ['web-3', 'web-4']);
  t.same(await pendingAfter({ template: { spec: sized('1m') } }), [], 'stuck Pods are replaced');
  await pendingAfter({ replicas: 0 });
  t.equal(await unused(), 'True');
});

void t.test('in 1.38, a StatefulSet with Recreate first deletes all old Pods', async (t) => {
  const sim = await start(t, { kubernetesVersion: '1.38' });
  const spec = { replicas: 3, updateStrategy: { type: 'Recreate' } };
  await create(sim, [manifests.workload('StatefulSet', sized('1m'), spec)]);
  const stateAfter = async (cpu: string) => {
    await sim.client.patch(kinds.STATEFUL_SETS, named('web'), {
      spec: { template: { spec: sized(cpu) } },
    });
    await sim.advance(120_000);
    const pods = await sim.client.list(PODS);
    const progress = conditionOf(await first(sim, kinds.STATEFUL_SETS), 'Progressing');
    return [pods.map(({ status }) => status.phase), progress?.reason];
  };
  const running = ['Running', 'Running', 'Running'];
  t.same(await stateAfter('1m'), [running, undefined]);
  t.same(await stateAfter('100'), [['Pending'], 'RecreateInProgress']);
  t.same(await stateAfter('2m'), [running, 'RecreateCompleted']);
});

void t.test('from 1.38, maxUnavailable is a share of the Pods above the partition', async (t) => {
  for (const [kubernetesVersion, pending] of Object.entries({ '1.37': 2, '1.38': 1 })) {
    const sim = await start(t, { kubernetesVersion });
    const updateStrategy = { rollingUpdate: { maxUnavailable: '50%', partition: 2 } };
    const spec = { replicas: 4, podManagementPolicy: 'Parallel', updateStrategy };
    await create(sim, [manifests.workload('StatefulSet', sized('1m'), spec)]);
    await sim.advance(60_000);
    await sim.client.patch(kinds.STATEFUL_SETS, named('web'), {
      spec: { template: { spec: sized('100') } },
    });
    await sim.advance(60_000);
    const pods = await sim.client.list(PODS, { fieldSelector: 'status.phase=Pending' });
    t.equal(pods.length, pending, kubernetesVersion);
  }
});
