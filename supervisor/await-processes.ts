/** Decides from each process's first start whether a cluster can come up. */
import { CommandError } from '../base/failure';
import type { StartResult } from './children/supervised-child';

type Start = Promise<StartResult>;

/**
 * Rejects as soon as an API server or most replicas have failed: the cause is then in the
 * configuration or the data, and no restart removes it. Exactly half of the replicas may fail,
 * because one of them can be a learner, which does not count towards quorum. A founding
 * needs every replica (S68).
 */
export async function awaitProcesses(
  replicas: readonly Start[],
  apiServers: readonly Start[],
  isFounding: boolean,
): Promise<void> {
  await Promise.all([
    tolerate('Replica', replicas, isFounding ? 0 : Math.floor(replicas.length / 2)),
    tolerate('API server', apiServers, 0),
  ]);
}

async function tolerate(
  role: string,
  starts: readonly Start[],
  failuresMax: number,
): Promise<void> {
  let failures = 0;
  await Promise.all(
    starts.map(async (start) => {
      const { failure } = await start;
      if (failure === undefined) return;
      failures += 1;
      if (failures > failuresMax) throw new CommandError(`${role} failed to start: ${failure}`);
    }),
  );
}
