/** Autoscalers without metrics. */
import t from 'tap';
import { DEPLOYMENTS, kindOf, type HorizontalPodAutoscaler } from '../../apiserver/controllers';
import { objectAt } from '../../apiserver/machinery/fields';
import { startSimulation, type Simulation } from '../test-support';
import { APP } from '../test-support/pods';

const AUTOSCALERS = kindOf<HorizontalPodAutoscaler>(
  'autoscaling/v2',
  'HorizontalPodAutoscaler',
  'horizontalpodautoscalers',
);
const named = (name: string) => ({ metadata: { namespace: 'default', name } });

let sim: Simulation;

t.before(async () => {
  sim = await startSimulation(t, { controllers: ['autoscaler'] });
});

function autoscale(name: string, apiVersion: string, kind: string, target = name) {
  const scaleTargetRef = { apiVersion, kind, name: target };
  const spec = { minReplicas: 3, maxReplicas: 5, scaleTargetRef };
  return sim.client.create(AUTOSCALERS, { ...named(name), spec });
}

async function reasons(name: string) {
  await sim.idle();
  const { status } = (await sim.client.get(AUTOSCALERS, `default/${name}`)) ?? {};
  return status?.conditions?.map(({ reason }) => reason).join();
}

t.test('an autoscaler applies its bounds, and says that it has no metrics', async (t) => {
  const replicasAfter = async (replicas?: number) => {
    if (replicas !== undefined)
      await sim.client.patch(DEPLOYMENTS, named('web'), { spec: { replicas } });
    await sim.idle();
    return (await sim.client.get(DEPLOYMENTS, 'default/web'))?.spec.replicas;
  };
  await autoscale('web', 'apps/v1', 'Deployment');
  t.equal(await reasons('web'), 'FailedGetScale');
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [APP] } };
  const spec = { selector: { matchLabels: labels }, template };
  await sim.client.create(DEPLOYMENTS, { ...named('web'), spec });
  t.equal(await replicasAfter(), 3);
  t.equal(await reasons('web'), 'SucceededGetScale,FailedGetResourceMetric');
  t.same([await replicasAfter(4), await replicasAfter(9)], [4, 5]);
  t.equal(await replicasAfter(9), 9, 'another writer is answered only every 15 s');
  await sim.advance(15_000);
  t.equal(await replicasAfter(), 5);
  await autoscale('rival', 'apps/v1', 'Deployment', 'web');
  t.equal(await reasons('web'), 'SucceededGetScale,AmbiguousSelector');
  t.equal(await replicasAfter(0), 0);
  t.equal(await reasons('web'), 'SucceededGetScale,ScalingDisabled');
  const before = await sim.api.kv.currentRevision();
  await sim.advance(60_000);
  t.equal(await sim.api.kv.currentRevision(), before, 'idle');
});

t.test('it scales a custom resource that is defined later', async (t) => {
  await autoscale('one', 'example.com/v1', 'Pool');
  t.equal(await reasons('one'), 'FailedGetScale');
  const scale = { specReplicasPath: '.spec.size', statusReplicasPath: '.status.size' };
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  await sim.api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'pools.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'pools', kind: 'Pool' },
      versions: [{ name: 'v1', served: true, storage: true, schema, subresources: { scale } }],
    },
  });
  await sim.idle();
  const path = '/apis/example.com/v1/namespaces/default/pools';
  const body = { apiVersion: 'example.com/v1', kind: 'Pool', ...named('one'), spec: { size: 1 } };
  await sim.client.send({ method: 'POST', path, body });
  t.equal(await reasons('one'), 'SucceededGetScale,InvalidSelector');
  t.equal(objectAt(await sim.client.find(`${path}/one`), 'spec')['size'], 3);
  t.same(sim.warnings, []);
});
