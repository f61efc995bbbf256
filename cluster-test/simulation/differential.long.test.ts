/**
 * Runs seeded scenarios on two servers: one with the simulated controllers, and one with the real
 * kube-controller-manager and kube-scheduler beside the simulated kubelet. After each step both
 * must settle in the same state, and both must have kept the step's invariants at every revision.
 * `KEELSON_SEEDS=from..to` chooses other seeds.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createTwoFilesPatch } from 'diff';
import t, { type Test } from 'tap';
import { NAMESPACES, NODES } from '../../apiserver/controllers';
import { inParallel } from '../../base/async/in-parallel';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import { startKeelson, type Keelson } from '../../testing';
import * as apps from './apps-scenarios';
import * as batch from './batch-scenarios';
import { comparableState } from './comparable-state';
import { violations } from './invariants';
import { LONG_SCENARIOS } from './long-scenarios';
import { missingRealControllers, runRealControllers } from './real-controllers';
import { ObjectSet, RecordedCluster } from './recorded-cluster';
import { POD_RULES, type Scenario, type Step } from './scenario';

const SCENARIOS: Record<string, Scenario> = {
  ...(isLongRun && LONG_SCENARIOS),
  ...apps,
  ...batch,
};
const STEPS = isLongRun ? 10 : 3;
const [FROM = 0, TO = isLongRun ? 6 : 1] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];

/** The real Job controller batches for a second, and creation times must differ between steps. */
const QUIET_MS = 1_200;
const QUIET_TIMEOUT_MS = 15_000;
/** The longest timer that a step waits for is a CronJob's next minute. */
const UNTIL_MS_MAX = 90_000;

/** What neither real program does. Garbage collection and quotas are keelson's on both sides. */
const SHARED_PARTS = ['nodes', 'kubelet', 'storage-class', 'volume-provisioner', 'volume-attacher'];
const REAL_CONTROLLERS = [
  ...['deployment', 'replicaset', 'statefulset', 'daemonset', 'job', 'ttl-after-finished'],
  ...['endpoint', 'endpointslice', 'persistentvolume-binder', 'attachdetach'],
  ...(isLongRun ? ['cronjob', 'replicationcontroller'] : []),
];

interface Sides {
  readonly ours: RecordedCluster;
  readonly real: RecordedCluster;
  /** Resolves when the simulated controllers are idle. */
  readonly idle: () => Promise<unknown>;
}

async function startSide(t: Test, workloads: true | string[]): Promise<[RecordedCluster, Keelson]> {
  const server = await startKeelson({ workloads });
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

async function startSides(t: Test): Promise<Sides> {
  const [real, { kubeconfigPath }] = await startSide(t, SHARED_PARTS);
  for (const node of await real.client.list(NODES)) {
    const annotations = { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' };
    await real.client.patch(NODES, node, { metadata: { annotations } });
  }
  runRealControllers(t, kubeconfigPath, REAL_CONTROLLERS);
  const [ours, { clock }] = await startSide(t, true);
  return { ours, real, idle: () => clock.advance(0) };
}

/** The real side does not tell when it has settled, so both must be quiet and agree. */
async function difference({ ours, real }: Sides, namespace: string): Promise<string[]> {
  const quietMs = (): number => Math.min(ours.quietMs(namespace), real.quietMs(namespace));
  const deadlineMs = performance.now() + 4 * QUIET_TIMEOUT_MS;
  for (;;) {
    await sleep(200);
    const isLate = quietMs() > QUIET_TIMEOUT_MS || performance.now() > deadlineMs;
    if (quietMs() < QUIET_MS && !isLate) continue;
    const [a = '', b = ''] = [real, ours].map((side) => comparableState(side.changes(namespace)));
    if (a === b && quietMs() >= QUIET_MS) return [];
    if (isLate) return [createTwoFilesPatch('real', 'ours', a, b, '', '', { context: 8 })];
  }
}

async function reaches(
  side: RecordedCluster,
  namespace: string,
  { until }: Step,
): Promise<boolean> {
  const deadlineMs = performance.now() + UNTIL_MS_MAX;
  while (until?.(new ObjectSet(side.changes(namespace))) === false) {
    if (performance.now() > deadlineMs) return false;
    await sleep(200);
  }
  return true;
}

async function runStep(sides: Sides, namespace: string, step: Step): Promise<string[]> {
  const runs = Object.entries({ ours: sides.ours, real: sides.real }).map(([name, side]) => ({
    name,
    side,
    from: side.changes(namespace).length,
  }));
  await Promise.all(runs.map(({ side }) => step.run(side.client, namespace)));
  // On a busy machine, two sides that have not begun would be quiet and agree too.
  await Promise.all([sides.idle(), sleep(Math.max(step.waitMs ?? 0, QUIET_MS))]);
  const missed = await Promise.all(
    runs.map(async ({ name, side }) =>
      (await reaches(side, namespace, step)) ? [] : [`${name} did not reach the step's end`],
    ),
  );
  return [
    ...missed.flat(),
    ...(await difference(sides, namespace)),
    ...runs.flatMap(({ name, side, from }) =>
      violations(side.changes(namespace), from, step.invariants ?? []).map(
        (text) => `${name}, ${text}`,
      ),
    ),
  ];
}

async function runScenario(t: Test, sides: Sides, name: string, seed: number): Promise<void> {
  const namespace = `${name.toLowerCase()}-${seed}`;
  for (const { client } of [sides.ours, sides.real]) {
    await client.create(NAMESPACES, { metadata: { name: namespace } });
  }
  const titles: string[] = [];
  let problems: string[] = [];
  for (const step of SCENARIOS[name]!(new SeededRandom(namespace))) {
    titles.push(step.title);
    problems = await runStep(sides, namespace, step);
    if (problems.length > 0 || titles.length === STEPS) break;
  }
  const title = `${name}, KEELSON_SEEDS=${seed}..${seed + 1}: ${titles.length} steps`;
  const details = { steps: titles.join('\n'), problems: problems.join('\n') };
  t.ok(problems.length === 0 && sides.real.changes(namespace).length > 1, title, details);
  // Frees the Nodes for later scenarios.
  for (const { client } of [sides.ours, sides.real]) {
    await client.delete(NAMESPACES, { metadata: { name: namespace } });
  }
}

const timeout = 1_200_000;
t.setTimeout(timeout);
const skip = missingRealControllers();

t.test('workloads settle as with the real controllers', { skip, timeout }, async (t) => {
  const sides = await startSides(t);
  const seeds = Array.from({ length: TO - FROM }, (_, index) => FROM + index);
  const runs = seeds.flatMap((seed) => Object.keys(SCENARIOS).map((name) => ({ name, seed })));
  await inParallel(runs, 16, ({ name, seed }) => runScenario(t, sides, name, seed));
});
