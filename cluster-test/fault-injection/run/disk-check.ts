/** After the load, stops all processes gracefully and verifies the replicas' stored data. */
import type { Breach } from '../check/verdict';
import { READING_TIMEOUT_MS, runKeelson } from '../../../testing/faults/command';
import type { TestCluster } from '../harness/test-cluster';
import type { FaultSpan } from '../harness/time-line';

/** Reports each member whose data is damaged although no fault corrupted it. */
export async function checkDisks(
  cluster: TestCluster,
  faults: readonly FaultSpan[],
): Promise<readonly Breach[]> {
  const stop = (names: readonly string[]): Promise<unknown> =>
    Promise.all(names.map((name) => cluster.process(name).stop()));
  await stop(cluster.apiServers);
  await stop(cluster.replicas);
  // The scrubber may not have reached a flipped bit yet.
  const rotten = faults.flatMap(({ name, targets }) => (name === 'rot-state' ? targets : []));
  const sound = cluster.replicas.filter((name) => !rotten.includes(name));
  const checks = sound.map(async (name): Promise<readonly Breach[]> => {
    try {
      await runKeelson(['verify', cluster.directoryOf(name)], { timeout: READING_TIMEOUT_MS });
      return [];
    } catch (error) {
      const what = (error as Error).message;
      return [{ rule: 'stored data is intact', what, records: [] }];
    }
  });
  return (await Promise.all(checks)).flat();
}
