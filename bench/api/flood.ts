/** A thread that sends reads as one user, many at a time, until it is told to stop. */
import { parentPort, workerData } from 'node:worker_threads';
import { ApiClient, type ApiTarget } from './cluster';

/** What the thread is to do. */
export interface Flood {
  readonly target: ApiTarget;
  readonly path: string;
  readonly inFlight: number;
}

/** How its requests ended. */
export interface FloodResult {
  readonly served: number;
  readonly refused: number;
}

async function flood({ target, path, inFlight }: Flood): Promise<void> {
  const client = new ApiClient(target);
  const state = { served: 0, refused: 0, isStopped: false };
  parentPort?.once('message', () => (state.isStopped = true));
  const worker = async (): Promise<void> => {
    while (!state.isStopped) {
      if ((await client.send('GET', path)) === 200) state.served += 1;
      else state.refused += 1;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  client.close();
  const { served, refused } = state;
  parentPort?.postMessage({ served, refused } satisfies FloodResult);
}

if (parentPort !== null) void flood(workerData as Flood);
