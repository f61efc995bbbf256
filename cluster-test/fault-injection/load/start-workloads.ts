/** Starts all workloads on a cluster, keeps them running through every fault, and stops them. */
import { setMaxListeners } from 'node:events';
import { RealClock } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import { HistoryWriter } from '../history/history-file';
import { bank, openAccounts } from './bank';
import { controllers } from './controllers';
import { elections } from './elections';
import { etcdObservers } from './etcd-observers';
import { LeaseLoad } from './lease-load';
import { leases } from './leases';
import { Notebook } from './notebook';
import { objectLocks } from './object-locks';
import { objectLists, objectReadsAtRevisions, objects } from './objects';
import { observers } from './observers';
import { openedWatches } from './opened-watches';
import { Overload } from './overload';
import { Place } from './place';
import { registerLists, registers, steadyReads } from './registers';
import type { RunningWorkloads, WorkloadsOptions } from './running-workloads';
import { slowObserver } from './slow-observer';
import { wordLists } from './word-lists';
import type { Worker, Workload } from './workload';

const WORKLOADS: readonly Workload[] = [
  registers,
  registerLists,
  steadyReads,
  wordLists,
  bank,
  leases,
  observers,
  slowObserver,
  etcdObservers,
  objects,
  objectLists,
  objectReadsAtRevisions,
  objectLocks,
  openedWatches,
  elections,
  controllers,
];

/** Beside the clients of leases, these show for how long writes were unavailable. */
const BESIDE_LEASES: readonly Workload[] = [registers];

/** Resolves when the initial objects are written and all clients are running. */
export async function startWorkloads(options: WorkloadsOptions): Promise<RunningWorkloads> {
  const { cluster, random, load, historyPath } = options;
  const writer = new HistoryWriter(historyPath);
  const notebook = new Notebook(writer);
  const place = new Place(cluster, random, notebook);
  await place.prepare();
  await openAccounts(place.store('bank-0'));
  const clock = new RealClock();
  // At a low load a pause can last a minute, for which the end of the run must not wait.
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const work = async ({ next, pauseMs }: Worker): Promise<void> => {
    const own = random.fork('pauses');
    while (!stop.signal.aborted) {
      await next();
      await delay(clock, 2 * pauseMs * own.unit() * (100 / load), stop.signal);
    }
  };
  const leaseLoad = options.workload === 'leases' ? new LeaseLoad(options, notebook) : undefined;
  const workers = (leaseLoad === undefined ? WORKLOADS : BESIDE_LEASES).flatMap((of) => of(place));
  const lanes = Promise.all([...workers, ...(leaseLoad?.workers ?? [])].map(work));
  // A client that throws is a bug, which `finish` reports.
  lanes.catch(() => stop.abort());
  const overload = new Overload(cluster, notebook);
  let isOpen = true;
  const close = (): void => {
    stop.abort();
    if (!isOpen) return;
    isOpen = false;
    // The writer first: an end of the reference watch would mark the history as complete.
    writer.close();
    place.close();
    leaseLoad?.close();
  };
  return {
    get operations() {
      return notebook.operations;
    },
    get writtenBytes() {
      return notebook.writtenBytes;
    },
    errors: notebook.errors,
    acknowledged: notebook.acknowledged,
    overload: (own) => overload.start(own),
    finish: async () => {
      stop.abort();
      await lanes;
      await place.finish();
      close();
    },
    close,
  };
}
