/** One round of measurements of the test kit, and of the real control plane. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { builtPath } from '../../base/node/package-info';
import { HttpsConnection, type ConnectionTarget } from '../clients/https-connection';
import { startControlPlane } from '../harness/control-plane';
import { processUsage, sumUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';
import type { Step, StepResult } from './subject';

/** What is measured on both sides. */
export interface Sample {
  readonly startMs: number;
  readonly startCpuMs: number;
  readonly createsPerSecond: number;
  readonly createCpuMs: number;
  readonly residentMb: number;
}

/** What only the test kit can do. */
export interface KitSample extends Sample {
  readonly resetMs: number;
  readonly forkMs: number;
  readonly forkMb: number;
}

const CREATES = 500;
const RESET_OBJECTS = 20;
const REPEATS = 10;

/** Memory is that of kube-apiserver alone; CPU time includes etcd. */
export async function measureControlPlane(): Promise<Sample> {
  const plane = await startControlPlane();
  try {
    return {
      startMs: plane.startMs,
      startCpuMs: cpuMs(plane.pids),
      residentMb: residentMb(plane.apiServer),
      ...(await measureCreates(plane.target('root'), plane.pids)),
    };
  } finally {
    await plane.close();
  }
}

/** Memory and CPU time are those of the whole process, Node and the test's thread included. */
export async function measureKit(): Promise<KitSample> {
  const child = fork(builtPath('bench/test-kit/subject.ts'), { execArgv: [] });
  const exited = new AbortController();
  child.on('exit', () => exited.abort(new Error('The measured process exited')));
  const run = async (step: Step): Promise<StepResult> => {
    child.send(step);
    return (await once(child, 'message', { signal: exited.signal }))[0] as StepResult;
  };
  try {
    const sample = await runSteps(run, child.pid ?? 0);
    await run('stop');
    return sample;
  } finally {
    if (child.connected) child.disconnect();
  }
}

async function runSteps(run: (step: Step) => Promise<StepResult>, pid: number): Promise<KitSample> {
  const { elapsedMs, url, tls } = await run('start');
  const start = { startMs: elapsedMs, startCpuMs: cpuMs([pid]), residentMb: residentMb(pid) };
  const target = { url, authority: tls.ca, token: '', identity: tls };
  const creates = await measureCreates(target, [pid]);
  await run('reset');
  const resets: number[] = [];
  for (let i = 0; i < REPEATS; i++) {
    await createConfigMaps(target, RESET_OBJECTS);
    resets.push((await run('reset')).elapsedMs);
  }
  const beforeMb = residentMb(pid);
  const forks: number[] = [];
  for (let i = 0; i < REPEATS; i++) forks.push((await run('fork')).elapsedMs);
  const forkMb = (residentMb(pid) - beforeMb) / REPEATS;
  return { ...start, ...creates, resetMs: median(resets), forkMs: median(forks), forkMb };
}

async function measureCreates(
  target: ConnectionTarget,
  pids: readonly number[],
): Promise<Pick<Sample, 'createsPerSecond' | 'createCpuMs'>> {
  const cpuBeforeMs = cpuMs(pids);
  const beganMs = performance.now();
  await createConfigMaps(target, CREATES);
  return {
    createsPerSecond: (CREATES * 1000) / (performance.now() - beganMs),
    createCpuMs: (cpuMs(pids) - cpuBeforeMs) / CREATES,
  };
}

async function createConfigMaps(target: ConnectionTarget, count: number): Promise<void> {
  const connection = await HttpsConnection.open(target);
  try {
    for (let i = 0; i < count; i++) {
      const metadata = { name: `bench-${i}`, labels: { app: 'bench' } };
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { a: 'x'.repeat(200) } };
      await connection.send('POST', '/api/v1/namespaces/default/configmaps', JSON.stringify(body));
    }
  } finally {
    connection.close();
  }
}

/** The middle value. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return percentile(sorted, 0.5);
}

function cpuMs(pids: readonly number[]): number {
  return sumUsage(pids).cpuSeconds * 1000;
}

function residentMb(pid: number): number {
  return processUsage(pid).residentBytes / 1e6;
}
