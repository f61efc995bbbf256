/** The cost of an idle cluster. */
import { startApiCluster } from './cluster';
import { processUsage } from '../harness/process-usage';

/** Until what a start leaves behind is done. */
const SETTLE_MS = 15_000;
const MEASURED_MS = 40_000;

/** CPU time of each process at rest. */
export async function benchIdle(): Promise<void> {
  const cluster = await startApiCluster([]);
  try {
    const { pids, apiServer } = cluster;
    const usage = (): readonly number[] => pids.map((pid) => processUsage(pid).cpuSeconds);
    await pause(SETTLE_MS);
    const before = usage();
    await pause(MEASURED_MS);
    for (const [i, after] of usage().entries()) {
      const share = (after - (before[i] ?? 0)) / (MEASURED_MS / 1000);
      const name = pids[i] === apiServer ? 'API server' : 'replica';
      console.log(`  ${name.padEnd(10)} ${(share * 100).toFixed(1)} % of a CPU`);
    }
  } finally {
    await cluster.close();
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
