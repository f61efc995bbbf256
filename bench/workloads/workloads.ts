/** `npm run bench -- workloads`: the simulated controllers on `startKeelson()`. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { builtPath } from '../../base/node/package-info';
import {
  missingRealControllers,
  runRealControllers,
} from '../../cluster-test/differential/controllers/real-controllers';
import type { Owner } from '../../cluster-test/launch/programs';
import { startKeelson, type KeelsonOptions } from '../../testing';
import { processUsage } from '../harness/process-usage';
import { median } from '../test-kit/measure';
import type { Step, StepResult } from './subject';

/** The parts, by the names that `--only` takes. */
export const WORKLOAD_PARTS = {
  start: benchStart,
  replicas: benchReplicas,
  scale: benchScale,
  images: benchImages,
};

const START_ROUNDS = 5;
const POD_ROUNDS = 20;
const REPLICAS = 1_000;
const SCALES = [2_500, 10_000];
const PODS_PER_NODE = 100;

/** A process with a started server. */
interface Subject {
  readonly pid: number;
  readonly startMs: number;
  readonly run: (step: Step) => Promise<StepResult>;
  /** Stops other programs before the server. */
  readonly owner: Owner;
}

/** Runs the parts and prints their tables. Returns the exit code. */
export async function benchWorkloads(
  parts: readonly (keyof typeof WORKLOAD_PARTS)[],
): Promise<number> {
  const missing = parts.includes('replicas') && missingRealControllers();
  if (missing !== false) {
    console.error(`The part replicas needs programs that are ${missing}`);
    return 2;
  }
  for (const part of parts) await WORKLOAD_PARTS[part]();
  return 0;
}

async function benchStart(): Promise<void> {
  const startMs = (options: KeelsonOptions): Promise<number> =>
    withSubject(options, (subject) => Promise.resolve(subject.startMs));
  // Fills the code cache.
  await startMs({ workloads: true });
  const without: number[] = [];
  const withWorkloads: number[] = [];
  for (let round = 0; round < START_ROUNDS; round++) {
    without.push(await startMs({}));
    withWorkloads.push(await startMs({ workloads: true }));
  }
  const plain = median(without);
  const full = median(withWorkloads);
  printHead('', 'without workloads', 'with', 'share');
  printRow(
    '`startKeelson()`',
    `${plain.toFixed(0)} ms`,
    `${full.toFixed(0)} ms`,
    (full / plain).toFixed(2),
  );
}

/** Both sides have the same API server and kubelet, and have run one Pod before. */
async function benchReplicas(): Promise<void> {
  const nodes = REPLICAS / PODS_PER_NODE;
  const readyMs = async ({ run }: Subject): Promise<number> => {
    await run({ kind: 'deploy', replicas: 1 });
    return (await run({ kind: 'deploy', replicas: REPLICAS })).elapsedMs;
  };
  const real = await withSubject({ workloads: ['nodes', 'kubelet'], nodes }, async (subject) => {
    const { kubeconfigPath } = await subject.run({ kind: 'kubeconfig' });
    runRealControllers(subject.owner, kubeconfigPath, ['deployment', 'replicaset']);
    return readyMs(subject);
  });
  const ours = await withSubject({ workloads: true, nodes }, readyMs);
  printHead('', 'real controller manager and scheduler', 'simulated', 'share');
  printRow(`${REPLICAS} replicas ready`, seconds(real), seconds(ours), (ours / real).toFixed(2));
}

/** Memory is the growth of the process's peak. */
async function benchScale(): Promise<void> {
  printHead('Pods', 'Nodes', 'until ready', 'per Pod', 'memory', 'per Pod');
  for (const replicas of SCALES) {
    const nodes = replicas / PODS_PER_NODE;
    await withSubject({ workloads: true, nodes }, async ({ run, pid }) => {
      const before = processUsage(pid).residentBytes;
      const { elapsedMs } = await run({ kind: 'deploy', replicas });
      const bytes = processUsage(pid).residentPeakBytes - before;
      const time = [seconds(elapsedMs), `${(elapsedMs / replicas).toFixed(1)} ms`];
      const memory = [
        `${(bytes / 1e6).toFixed(0)} MB`,
        `${(bytes / 1e3 / replicas).toFixed(0)} kB`,
      ];
      printRow(String(replicas), String(nodes), ...time, ...memory);
    });
  }
}

/** The process prints the time at which it runs. The first Pod also loads the code. */
async function benchImages(): Promise<void> {
  printHead("from a Pod's creation to its process", 'first', 'median', 'slowest');
  for (const forced of [{}, { imageLevel: 'shared' }] as const) {
    const k = await startKeelson({ images: { clock: 'date +%s%3N' }, ...forced });
    const delays: number[] = [];
    for (let round = 0; round < POD_ROUNDS; round++) {
      const spec = { restartPolicy: 'Never', containers: [{ name: 'clock', image: 'clock' }] };
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: `pod-${round}` }, spec };
      const createdMs = Date.now();
      await k.apply(pod);
      await k.waitFor<{ status: { phase: string } }>(
        pod,
        (each) => each.status.phase === 'Succeeded',
      );
      const log = await k.fetch(`/api/v1/namespaces/default/pods/pod-${round}/log`);
      delays.push(Number(await log.text()) - createdMs);
    }
    const cells = [delays[0], median(delays), Math.max(...delays)].map((ms) => `${String(ms)} ms`);
    printRow(String(k.imageLevel), ...cells);
    await k.stop();
  }
}

async function withSubject<T>(
  options: KeelsonOptions,
  use: (subject: Subject) => Promise<T>,
): Promise<T> {
  const child = fork(builtPath('bench/workloads/subject.ts'), { execArgv: [] });
  const failed = new AbortController();
  child.on('exit', () => failed.abort(new Error('The measured process exited')));
  const run = async (step: Step): Promise<StepResult> => {
    child.send(step);
    return (await once(child, 'message', { signal: failed.signal }))[0] as StepResult;
  };
  const cleanUps: (() => unknown)[] = [];
  const owner: Owner = {
    teardown: (cleanUp) => cleanUps.unshift(cleanUp),
    fail: (message, { log }) => failed.abort(new Error(`${message}\n${log}`)),
  };
  try {
    const { elapsedMs } = await run({ kind: 'start', options });
    owner.teardown(() => (failed.signal.aborted ? undefined : run({ kind: 'stop' })));
    return await use({ pid: child.pid ?? 0, startMs: elapsedMs, run, owner });
  } finally {
    for (const cleanUp of cleanUps) await cleanUp();
    if (child.connected) child.disconnect();
  }
}

function printHead(...cells: readonly string[]): void {
  console.log(`\n| ${cells.join(' | ')} |\n|${'---|'.repeat(cells.length)}`);
}

function printRow(...cells: readonly string[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
