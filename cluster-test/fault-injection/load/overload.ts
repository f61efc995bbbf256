/**
 * Hundreds of writers of 100 KB values, far more than a cluster can serve. Their requests are part
 * of the history, like any others.
 */
import type { Random } from '../../../base/ports/random';
import type { RunningCluster } from '../harness/running-cluster';
import { HEAVY } from '../history/places';
import { ANY } from '../history/record';
import { pause, type Notebook } from './notebook';
import { NotedStore } from './noted-store';
import { several } from './workload';

const WRITERS = 400;
const CONNECTIONS = 8;
const KEYS = 16;
/** The mean pause of a writer after a failed request. */
const BACKOFF_MS = 1_000;
/**
 * The store keeps every value until it is compacted, 5 minutes later, and the simulated disks keep
 * its files in memory. So only this many values may be stored within `RETAINED_MS`.
 */
const STORED_MAX = 2_500;
const RETAINED_MS = 6 * 60_000;
/** No key was changed at this revision. A write that expects it loads only links and WAL. */
const STALE_REVISION = 1;

/** The overloads of one run, which share a limit on stored bytes. */
export class Overload {
  readonly #cluster: RunningCluster;
  readonly #notebook: Notebook;
  /** When each write ended that may have been stored, oldest first. */
  readonly #storedMs: number[] = [];
  #writes = 0;

  constructor(cluster: RunningCluster, notebook: Notebook) {
    this.#cluster = cluster;
    this.#notebook = notebook;
  }

  /** Starts the writers. The result stops them, and resolves when their requests have ended. */
  start(random: Random): () => Promise<void> {
    const connections = several(CONNECTIONS, () => this.#cluster.storeClient());
    let isRunning = true;
    const work = async (number: number): Promise<void> => {
      const writer = new NotedStore(`overload-${number}`, random.pick(connections), this.#notebook);
      while (isRunning) {
        const isServed = await this.#write(writer, random);
        if (!isServed) await pause(2 * BACKOFF_MS * random.unit());
      }
    };
    const writers = Promise.all(several(WRITERS, work));
    // The caller awaits it later; it must not be an unhandled rejection before that.
    writers.catch(() => undefined);
    return async () => {
      isRunning = false;
      await writers.finally(() => connections.forEach((connection) => connection.close()));
    };
  }

  async #write(writer: NotedStore, random: Random): Promise<boolean> {
    const stored = this.#storedMs;
    while ((stored[0] ?? Infinity) < performance.now() - RETAINED_MS) stored.shift();
    // As the limit nears, fewer writes may be stored, so that later overloads store some too.
    const mayStore = random.below(STORED_MAX) >= stored.length;
    const key = `${HEAVY}${random.below(KEYS)}`;
    const expected = mayStore ? ANY : STALE_REVISION;
    const { outcome, error } = await writer.write([[key, `${++this.#writes}`, expected]]);
    if (mayStore && outcome !== 'refused') stored.push(performance.now());
    return error === '';
  }
}
