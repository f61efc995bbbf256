/**
 * Runs seeded scenarios on two servers: one with the simulated controllers, and one with the real
 * kube-controller-manager and kube-scheduler beside the simulated kubelet. After each step both
 * must settle in the same state, and both must have kept the step's invariants at every revision.
 * `KEELSON_SEEDS=from..to` chooses other seeds, and `KEELSON_SCENARIOS=pattern` some scenarios.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createTwoFilesPatch } from 'diff';
import t, { type Test } from 'tap';
import { stringify } from 'yaml';
import { NAMESPACES, NODES, SERVICE_ACCOUNTS, settleAll } from '../../../apiserver/controllers';
import { sameJson } from '../../../apiserver/machinery/json';
import { inParallel } from '../../../base/async/in-parallel';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { nodeName } from '../../../workloads/simulated-node';
import * as apps from './apps-scenarios';
import * as batch from './batch-scenarios';
import { comparableState } from './comparable-state';
import { DELETION_SCENARIOS } from './deletion-scenarios';
import { violations } from './invariants';
import { LONG_SCENARIOS } from './long-scenarios';
import * as nodeScenarios from './node-scenarios';
import { missingRealControllers } from './real-controllers';
import { ObjectSet, type RecordedCluster } from './recorded-cluster';
import type { Scenario, Step } from './scenario';
import * as services from './service-scenarios';
import { startSides, type Sides } from './sides';
import * as volumes from './volume-scenarios';

/** Scenarios that run at the same time on one pair of servers. */
interface Group {
  readonly scenarios: Readonly<Record<string, Scenario>>;
  /** Whether each has three Nodes to itself. Only then is it compared where Pods run. */
  readonly hasOwnNodes: boolean;
  readonly concurrency: number;
}

const GROUPS: readonly Group[] = [
  {
    scenarios: {
      ...(isLongRun && LONG_SCENARIOS),
      ...apps,
      ...batch,
      ...services,
      ...DELETION_SCENARIOS,
    },
    hasOwnNodes: false,
    concurrency: 16,
  },
  {
    scenarios: { ...nodeScenarios, ...volumes },
    hasOwnNodes: true,
    concurrency: isLongRun ? 8 : 4,
  },
];
const WANTED = new RegExp(process.env['KEELSON_SCENARIOS'] ?? '');
const STEPS = isLongRun ? 10 : 4;
const [FROM = 0, TO = isLongRun ? 6 : 1] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];

/** The real Job controller batches for a second, and creation times must differ between steps. */
const QUIET_MS = 1_200;
/** The real scheduler refreshes its messages every 30 s, and under load real Events come late. */
const AGREEMENT_TIMEOUT_MS = 90_000;
/** The longest timer that a step waits for is a CronJob's next minute. */
const UNTIL_MS_MAX = 90_000;

/** One scenario with one seed. */
interface Run {
  readonly sides: Sides;
  readonly namespace: string;
  readonly nodes: readonly string[];
  readonly hasOwnNodes: boolean;
}

/** The real side does not tell when it has settled, so both must be quiet and agree. */
async function difference({ sides, namespace, hasOwnNodes }: Run, step: Step): Promise<string[]> {
  const both = [sides.real, sides.ours];
  const deadlineMs = performance.now() + AGREEMENT_TIMEOUT_MS;
  for (let pauseMs = 200; ;) {
    await sleep(pauseMs);
    const isQuiet = both.every((side) => side.quietMs(namespace) >= QUIET_MS);
    const isLate = performance.now() > deadlineMs;
    if (!isQuiet && !isLate) continue;
    const states = both.map((side) => comparableState(side.changes(namespace), hasOwnNodes));
    const isSame = sameJson(states[0], states[1]);
    if (isSame && isQuiet) return [];
    if (isSame && isLate) return ['the sides agree, but one keeps writing'];
    if (isLate) {
      const options = { sortMapEntries: true, lineWidth: 0, aliasDuplicateObjects: false };
      const [a = '', b = ''] = states.map((state) => stringify(state, options));
      return [createTwoFilesPatch('real', 'ours', a, b, '', '', { context: 8 })];
    }
    for (const { client } of both) await step.refresh?.(client, namespace);
    pauseMs = 1_000;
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

async function runStep(run: Run, step: Step): Promise<string[]> {
  const { sides, namespace } = run;
  const runs = Object.entries({ ours: sides.ours, real: sides.real }).map(([name, side]) => ({
    name,
    side,
    from: side.changes(namespace).length,
  }));
  const [ours, real] = await Promise.all(
    runs.map(({ side }) => step.run(side.client, namespace).then(() => 'ok', String)),
  );
  if (ours !== real) return [`the step's result is ${ours}, but ${real} on the real side`];
  if (ours !== 'ok' && step.mayFail !== true) return [`the step failed: ${ours}`];
  // On a busy machine, two sides that have not begun would be quiet and agree too.
  await Promise.all([sides.idle(), sleep(Math.max(step.waitMs ?? 0, QUIET_MS))]);
  const missed = await Promise.all(
    runs.map(async ({ name, side }) =>
      (await reaches(side, namespace, step)) ? [] : [`${name} did not reach the step's end`],
    ),
  );
  return [
    ...missed.flat(),
    ...(await difference(run, step)),
    ...runs.flatMap(({ name, side, from }) =>
      violations(side.changes(namespace), from, step.invariants ?? []).map(
        (text) => `${name}, ${text}`,
      ),
    ),
  ];
}

async function runScenario(t: Test, run: Run, scenario: Scenario, title: string): Promise<void> {
  const { sides, namespace, nodes } = run;
  const clients = [sides.ours.client, sides.real.client];
  for (const client of clients) {
    const metadata = { name: 'default', namespace };
    await client.create(NAMESPACES, { metadata: { name: namespace } });
    // Pods need it, and the controller that creates it may be late.
    const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata };
    await client.patch(SERVICE_ACCOUNTS, account, account, { type: 'apply' });
  }
  const titles: string[] = [];
  let problems: string[] = [];
  for (const step of scenario(new SeededRandom(namespace), nodes)) {
    titles.push(step.title);
    problems = await runStep(run, step);
    if (problems.length > 0 || titles.length === STEPS) break;
  }
  const details = { steps: titles.join('\n'), problems: problems.join('\n') };
  const isRecorded = sides.real.changes(namespace).length > 1;
  t.ok(problems.length === 0 && isRecorded, `${title}: ${titles.length} steps`, details);
  // Frees the Nodes for later scenarios.
  for (const client of clients) {
    await client.delete(NAMESPACES, { metadata: { name: namespace } });
    for (const name of run.hasOwnNodes ? nodes : []) {
      const spec = { taints: null, unschedulable: false };
      await client.patch(NODES, { metadata: { name } }, { spec });
    }
  }
}

async function runGroup(t: Test, { scenarios, hasOwnNodes, concurrency }: Group): Promise<void> {
  const wanted = Object.entries(scenarios).filter(([name]) => WANTED.test(name));
  if (wanted.length === 0) return;
  const sides = await startSides(t, hasOwnNodes ? 3 * concurrency : 3);
  const free = Array.from({ length: concurrency }, (_, index) =>
    [1, 2, 3].map((number) => nodeName(number + (hasOwnNodes ? 3 * index : 0))),
  );
  const seeds = Array.from({ length: TO - FROM }, (_, index) => FROM + index);
  const runs = seeds.flatMap((seed) =>
    wanted.map(([name, scenario]) => ({ name, scenario, seed })),
  );
  await inParallel(runs, concurrency, async ({ name, scenario, seed }) => {
    const nodes = free.pop() ?? [];
    const run = { sides, namespace: `${name.toLowerCase()}-${seed}`, nodes, hasOwnNodes };
    await runScenario(t, run, scenario, `${name}, KEELSON_SEEDS=${seed}..${seed + 1}`);
    free.push(nodes);
  });
}

const timeout = Math.max(1_200_000, (TO - FROM) * 100_000);
t.setTimeout(timeout);
const skip = missingRealControllers();

t.test('workloads settle as with the real controllers', { skip, timeout }, (t) =>
  settleAll(GROUPS.map((group) => runGroup(t, group))),
);
