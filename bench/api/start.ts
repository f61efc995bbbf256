/** From the start of `keelson up` on an empty directory to its first answers. */
import { performance } from 'node:perf_hooks';
import { startApiCluster } from './cluster';
import { sumUsage } from '../harness/process-usage';

const TRIES = 5;

/** Starts new clusters, one after the other. */
export async function benchStart(): Promise<void> {
  for (let i = 0; i < TRIES; i++) {
    const start = performance.now();
    const cluster = await startApiCluster([]);
    const seconds = (performance.now() - start) / 1000;
    const { cpuSeconds } = sumUsage(cluster.pids);
    await cluster.close();
    console.log(
      `  ${seconds.toFixed(1)} s to the first acknowledged write, ` +
        `${cpuSeconds.toFixed(1)} CPU s of its servers`,
    );
  }
}
