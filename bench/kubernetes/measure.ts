/** Measures keelson and its peer, and prints them side by side. */
import { setTimeout } from 'node:timers/promises';
import type { ApiCluster } from '../api/cluster';
import { sumUsage } from '../harness/process-usage';
import { runH2load, type Amount, type Load, type Run } from './h2load';

/** The user who sends all measured requests. */
export const USER = 'bench';
const ROUNDS = 2;

/** keelson's, then the peer's. */
export type Pair<T> = readonly [T, T];

/** A run, and the CPU time that the whole cluster took for it. */
export interface Sample extends Run {
  readonly cpuSeconds: number;
}

/** Applies a load to one cluster. */
export async function sample(cluster: ApiCluster, load: Load, amount: Amount): Promise<Sample> {
  const before = cpuSecondsOf(cluster);
  const run = await runH2load(cluster.target(USER), load, amount);
  return { ...run, cpuSeconds: cpuSecondsOf(cluster) - before };
}

/** Applies a load to both clusters without measuring. */
export async function warmUp(
  clusters: Pair<ApiCluster>,
  load: Load,
  amount: Amount,
): Promise<void> {
  for (const cluster of clusters) await sample(cluster, load, amount);
}

/** Applies a load in turns, so that a change in the machine's speed affects both. */
export async function alternate(
  clusters: Pair<ApiCluster>,
  load: Load,
  amount: Amount,
): Promise<Pair<Sample>> {
  let ours: Sample = { requests: 0, seconds: 0, cpuSeconds: 0 };
  let theirs = ours;
  for (let round = 0; round < ROUNDS; round++) {
    ours = add(ours, await sample(clusters[0], load, amount));
    theirs = add(theirs, await sample(clusters[1], load, amount));
  }
  return [ours, theirs];
}

/** The percentage of one CPU that a cluster takes during the next `seconds`. */
export async function cpuPercent(cluster: ApiCluster, seconds: number): Promise<number> {
  const before = cpuSecondsOf(cluster);
  await setTimeout(seconds * 1_000);
  return (100 * (cpuSecondsOf(cluster) - before)) / seconds;
}

/** Prints the rates and the CPU time per request. */
export function printSamples(title: string, [ours, theirs]: Pair<Sample>): void {
  const rate = ({ requests, seconds }: Sample): number => requests / seconds;
  const cost = ({ requests, cpuSeconds }: Sample): number => (cpuSeconds / requests) * 1e6;
  console.log(title);
  printRatio('requests per second', [rate(ours), rate(theirs)]);
  printRatio('CPU µs per request', [cost(ours), cost(theirs)]);
}

/** Prints both values and their ratio. */
export function printRatio(label: string, [ours, theirs]: Pair<number>): void {
  const cells = [ours, theirs, ours / theirs].map((value) => value.toFixed(value < 100 ? 2 : 0));
  printRow(`  ${label}`, cells);
}

/** Prints one line of the table. */
export function printRow(label: string, cells: readonly string[]): void {
  console.log(label.padEnd(24) + cells.map((cell) => cell.padStart(16)).join(''));
}

function cpuSecondsOf({ pids, supervisor }: ApiCluster): number {
  return sumUsage(supervisor === undefined ? pids : [supervisor, ...pids]).cpuSeconds;
}

function add(a: Sample, b: Sample): Sample {
  return {
    requests: a.requests + b.requests,
    seconds: a.seconds + b.seconds,
    cpuSeconds: a.cpuSeconds + b.cpuSeconds,
  };
}
