/** The clients of leases and locks on a real cluster. */
import { once } from 'node:events';
import { Worker as Thread } from 'node:worker_threads';
import { RealClock } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import type { KvClient } from '../../../store/wire';
import type { HistoryRecord } from '../history/record';
import { leaseWorkers } from './lease-workers';
import type { LockThreadOptions } from './lock-thread';
import { lockWorkers } from './lock-workers';
import { nowMs, type Notebook } from './notebook';
import type { WorkloadsOptions } from './running-workloads';
import type { Stage, Worker } from './workload';

/** Creates the workers, and a thread for those that block their event loop. */
export class LeaseLoad {
  readonly workers: readonly Worker[];
  readonly #clients: KvClient[] = [];
  readonly #threads: Thread[] = [];

  constructor({ cluster, random, load }: WorkloadsOptions, notebook: Notebook) {
    const connect: Stage['connect'] = (replica) => {
      const kv = cluster.storeClient(replica === undefined ? {} : { replica });
      this.#clients.push(kv);
      return kv;
    };
    const stage = { random, clock: new RealClock(), nowMs, notebook, connect };
    const scale = { choosers: 30, alignedMax: 0.4 * load, keysMax: 1_000 };
    const thread = { dataDir: cluster.dataDir, seed: `${random.unit()}` };
    this.workers = [
      ...leaseWorkers(stage, { ...scale, replicas: () => cluster.replicas }),
      ...lockWorkers(stage, 'holder-1'),
      this.#onThread(thread, notebook),
    ];
  }

  close(): void {
    for (const client of this.#clients) client.close();
    for (const thread of this.#threads) void thread.terminate();
  }

  #onThread(workerData: LockThreadOptions, notebook: Notebook): Worker {
    const path = builtPath('cluster-test/fault-injection/load/lock-thread.ts');
    const thread = new Thread(path, { workerData });
    this.#threads.push(thread);
    const next = async (): Promise<void> => {
      thread.postMessage('next');
      const [records] = (await once(thread, 'message')) as [HistoryRecord[]];
      for (const record of records) notebook.add(record);
    };
    return { pauseMs: 100, next };
  }
}
