/**
 * Workloads under injected faults and restarts. A watch counts every Pod that is ever created, so a
 * duplicate shows even if a controller deletes it again.
 */
import t, { type Test } from 'tap';
import { steppingClock } from '../base/test-support/still-clock';
import { SeededRandom } from '../base/ports/random';
import { isLongRun } from '../base/test-support/run-size';
import {
  CONTROLLER_NAMES,
  DAEMON_SETS,
  DEPLOYMENTS,
  JOBS,
  PODS,
  STATEFUL_SETS,
} from '../apiserver/controllers';
import { allPlugins } from '../apiserver/test-support/guarded-api';
import { TestApi, type TestWatch } from '../apiserver/test-support/test-api';
import { startSimulation, type Simulation } from './test-support';
import { simulatedWorkloads } from '.';

const SEEDS = Array.from({ length: isLongRun ? 3 : 1 }, (_, seed) => seed);
const CONTROLLERS = { user: 'system:apiserver' };
/** Each of the first three is rolled out twice, and the DaemonSet has three Nodes. */
const EXPECTED = { deployment: 16, statefulset: 6, daemonset: 6, job: 6 };

function workload(name: string, image: string) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image }] } };
  return {
    metadata: { namespace: 'default', name },
    spec: { selector: { matchLabels: labels }, template },
  };
}

/** Creates the workloads and updates them, calling `disturb` until each step is complete. */
async function rollOut(t: Test, sim: Simulation, disturb: () => Promise<void>): Promise<void> {
  const { client } = sim;
  const created = countCreations(
    await sim.api.watch('/api/v1/pods?watch=true&timeoutSeconds=1000000'),
  );
  await turn(sim);
  const { metadata, spec } = workload('job', 'v1');
  const template = { spec: { ...spec.template.spec, restartPolicy: 'Never' as const } };
  await client.create(JOBS, { metadata, spec: { completions: 6, parallelism: 3, template } });
  const kinds = [
    [DEPLOYMENTS, 8],
    [STATEFUL_SETS, 3],
    [DAEMON_SETS, undefined],
  ] as const;
  for (const image of ['v1', 'v2']) {
    for (const [{ apiVersion, kind, resource }, replicas] of kinds) {
      const { metadata, spec } = workload(kind.toLowerCase(), image);
      const body = { apiVersion, kind, metadata, spec: { ...spec, replicas } };
      await sim.api.apply(
        `/apis/apps/v1/namespaces/default/${resource}/${metadata.name}`,
        'test',
        body,
      );
    }
    const isComplete = async (): Promise<boolean> => {
      const pods = await client.list(PODS, { fieldSelector: 'status.phase!=Succeeded' });
      const isUpdated = pods.every(
        (pod) => pod.spec.containers[0]!.image === image && pod.status.phase === 'Running',
      );
      const job = await client.get(JOBS, 'default/job');
      return isUpdated && pods.length === 14 && job!.status.completionTime !== undefined;
    };
    for (let round = 0; !(await isComplete()); round++) {
      if (round === 2_000) throw new Error(`No rollout of ${image}: ${sim.warnings.at(-1)}`);
      await disturb();
    }
  }
  await client.create(PODS, { metadata: { ...metadata, name: 'last' }, spec: template.spec });
  t.same(await created, EXPECTED);
  t.match((await client.get(JOBS, 'default/job'))!.status, { succeeded: 6, failed: undefined });
}

/** Counts by workload, until the Pod `last` appears. */
async function countCreations(watch: TestWatch): Promise<Record<string, number>> {
  const created: Record<string, number> = {};
  for (;;) {
    const { type, object } = await watch.next();
    const owner = object.metadata.name.split('-')[0]!;
    if (owner === 'last') return created;
    if (type === 'ADDED') created[owner] = (created[owner] ?? 0) + 1;
  }
}

function turn({ clock }: Simulation): Promise<void> {
  return new Promise((resolve) => clock.after(0, resolve));
}

for (const seed of SEEDS) {
  t.test(`errors, lost responses and late watches cause no duplicate Pods (${seed})`, async (t) => {
    const sim = await startSimulation(t, { server: { control: { faults: true } } });
    const faults = [
      { action: 'error', code: 500, probability: 0.1 },
      { action: 'error', code: 429, probability: 0.05 },
      { action: 'commit-then-timeout', probability: 0.2 },
      { action: 'watch-lag', ms: 100, jitterMs: 400 },
      { action: 'watch-expire', ms: 2_000, jitterMs: 5_000, probability: 0.5 },
    ];
    for (const [index, fault] of faults.entries()) {
      const body = { ...fault, seed: `${seed}/${index}`, match: CONTROLLERS };
      t.equal((await sim.api.post('/keelson/v1/faults', body)).status, 201);
    }
    // Not `advance`, which would wait for the writes that wait for a late watch.
    await rollOut(t, sim, async () => {
      sim.clock.advance(200);
      await turn(sim);
    });
    const creates = '/keelson/v1/requests?verb=create&resource=pods';
    const lost = await sim.api.get(`${creates}&user=system:apiserver&status=504`);
    t.match(lost.json.items, [{ userAgent: /^keelson-(replicaset|statefulset|daemonset|job)$/ }]);
    const ofClients = (await sim.api.get(creates)).json.items;
    t.same([ofClients.length, ofClients[0]], [1, { ...ofClients[0], user: 'admin' }]);
  });

  t.test(`restarts of the API server cause no duplicate Pods (${seed})`, async (t) => {
    // This one only serves the test. The servers with the controllers share its store.
    const sim = await startSimulation(t, {
      controllers: [],
      server: { controllers: ['kept-objects'] },
    });
    const random = new SeededRandom(`restarts ${seed}`);
    const revision = () => sim.api.kv.currentRevision();
    let restarts = 0;
    await rollOut(t, sim, async () => {
      const options = {
        random: random.fork(String(++restarts)),
        controllers: CONTROLLER_NAMES,
        workloads: simulatedWorkloads(),
        admissionPlugins: allPlugins,
        bootstrap: [],
        sliceClock: steppingClock(),
        limits: { shutdownWatchSpreadMs: 0 },
        leadership: {
          run: (signal: AbortSignal, lead: (term: AbortSignal) => Promise<void>) => lead(signal),
        },
      };
      const api = new TestApi(options, sim.clock, sim.api.kv);
      await api.server.start();
      // It stops in the middle of its work, or when it has found nothing to do.
      const last = (await revision()) + 10 + random.below(30);
      for (let turns = 0; turns < 300 && (await revision()) < last; turns++) await turn(sim);
      await api.close();
      sim.clock.advance(1_000);
    });
    t.ok(restarts > 3, `${restarts} restarts`);
  });
}
