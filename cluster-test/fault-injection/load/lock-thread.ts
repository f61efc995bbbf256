/** The thread of the lock holders that block their event loop; `lease-load.ts` starts it. */
import { parentPort, workerData } from 'node:worker_threads';
import { RealClock, systemRandom } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { createKvClient } from '../../../store/wire';
import type { HistoryRecord } from '../history/record';
import { lockWorkers } from './lock-workers';
import { nowMs } from './notebook';
import type { Stage } from './workload';

/** What the thread is started with. */
export interface LockThreadOptions {
  readonly dataDir: string;
  readonly seed: string;
}

const { dataDir, seed } = workerData as LockThreadOptions;
const { network, endpoints } = openStoreAccess({ dataDir });
const clock = new RealClock();
const { random } = systemRandom();
const records: HistoryRecord[] = [];
const stage: Stage = {
  random: new SeededRandom(seed),
  clock,
  // All threads count `performance.now()` from the start of the process.
  nowMs,
  notebook: { add: (record) => void records.push(record) },
  connect: () => createKvClient({ network, clock, random, endpoints, followsMembers: true }),
  block: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
};
const workers = lockWorkers(stage, 'blocker-1');

// Each message asks for one operation of every worker. A rejection is a bug, and ends the thread.
parentPort?.on('message', () => {
  void Promise.all(workers.map(({ next }) => next())).then(() => {
    parentPort?.postMessage(records.splice(0));
  });
});
