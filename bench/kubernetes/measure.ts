/** Measures the rates and CPU time of Kubernetes API servers. */
import { setTimeout } from 'node:timers/promises';
import type { ApiCluster } from '../harness/api-cluster';
import type { Sample } from '../harness/comparison';
import { sumUsage } from '../harness/process-usage';
import { runH2load, type Amount, type Load } from './h2load';

/** The user who sends all measured requests. */
export const USER = 'bench';

/** Applies a load to one cluster. */
export async function sample(cluster: ApiCluster, load: Load, amount: Amount): Promise<Sample> {
  const before = cpuSecondsOf(cluster);
  const run = await runH2load(cluster.target(USER), load, amount);
  return { ...run, cpuSeconds: cpuSecondsOf(cluster) - before };
}

/** Applies a load to each cluster without measuring. */
export async function warmUp(
  clusters: readonly ApiCluster[],
  load: Load,
  amount: Amount,
): Promise<void> {
  for (const cluster of clusters) await sample(cluster, load, amount);
}

/** The percentage of one CPU that a cluster takes during the next `seconds`. */
export async function cpuPercent(cluster: ApiCluster, seconds: number): Promise<number> {
  const before = cpuSecondsOf(cluster);
  await setTimeout(seconds * 1_000);
  return (100 * (cpuSecondsOf(cluster) - before)) / seconds;
}

function cpuSecondsOf({ pids, supervisor }: ApiCluster): number {
  return sumUsage(supervisor === undefined ? pids : [supervisor, ...pids]).cpuSeconds;
}
