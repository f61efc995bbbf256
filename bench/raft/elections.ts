/** Full load for minutes with the settings of `keelson up`: counts spurious elections. */
import { FaultLoad, pause } from './fault-load';
import { startFaultKeelson } from './fault-keelson';
import type { RaftBenchOptions } from './options';

const IN_FLIGHT = 1_000;

/** Measures and prints. */
export async function benchElections({ minutes }: RaftBenchOptions): Promise<void> {
  const cluster = await startFaultKeelson('up');
  const load = new FaultLoad(cluster, { inFlight: IN_FLIGHT, isProbing: false });
  try {
    await load.flows(1_000);
    const before = (await cluster.leader()).term;
    load.forget();
    const endMs = performance.now() + minutes * 60_000;
    let puts = 0;
    while (performance.now() < endMs) {
      await pause(1_000);
      puts += load.acknowledged;
      load.forget();
    }
    const after = (await cluster.leader()).term;
    console.log(
      `  ${cluster.name}: ${String(after - before)} elections in ${String(minutes)} min of ` +
        `${String(IN_FLIGHT)} puts in flight (${(puts / minutes / 60).toFixed(0)}/s)`,
    );
  } finally {
    await load.stop();
    await cluster.close();
  }
}
