/** Creates and tracks the clients of a run, and reads the final state after the load. */
import type { Random } from '../../../base/ports/random';
import type { RunningCluster } from '../harness/running-cluster';
import { TIMELINE } from '../history/record';
import { ApiConnection } from './api-connection';
import { CONFIG_MAPS, NAMESPACE, type ApiResource } from './api-resources';
import { EtcdWatchStream, type EtcdWatch } from './etcd-watch-stream';
import { Informer } from './informer';
import { pause, type Notebook } from './notebook';
import { NotedApi } from './noted-api';
import { NotedStore } from './noted-store';
import { StoreWatch } from './store-watch';
import type { Workplace } from './workload';

const RETRY_MS = 100;
/** Timeout for each setup or final step, which must succeed in a cluster without faults. */
const RETRY_TIMEOUT_MS = 60_000;

/** The `Workplace` of a real cluster. */
export class Place implements Workplace {
  readonly random: Random;
  readonly notebook: Notebook;
  readonly #cluster: RunningCluster;
  readonly #clients: { close(): void }[] = [];
  readonly #watches = new Map<string, StoreWatch>();
  readonly #informers: Informer[] = [];
  #startRevision = 0;

  constructor(cluster: RunningCluster, random: Random, notebook: Notebook) {
    this.#cluster = cluster;
    this.random = random;
    this.notebook = notebook;
  }

  get startRevision(): number {
    return this.#startRevision;
  }

  readonly store = (client: string, replica?: string): NotedStore => {
    const kv = this.#cluster.storeClient(replica === undefined ? {} : { replica });
    return this.#keep(new NotedStore(client, kv, this.notebook));
  };

  readonly api = (client: string, resource: ApiResource, server?: string): NotedApi => {
    const connection = new ApiConnection(this.#cluster, this.random.fork(`to ${client}`), server);
    return this.#keep(new NotedApi(client, resource, connection, this.notebook));
  };

  readonly watch = (client: string, range: string, after: number): StoreWatch => {
    const kv = this.#cluster.storeClient();
    const watch = new StoreWatch({ client, kv, notebook: this.notebook, range, after });
    this.#watches.set(client, watch);
    return watch;
  };

  readonly reached = (): ReturnType<Workplace['reached']> => {
    const revisions = [...this.#watches.values()].map(({ reached }) => reached);
    return { slowest: Math.min(...revisions), fastest: Math.max(...revisions) };
  };

  readonly etcdWatches = (watches: readonly EtcdWatch[]): EtcdWatchStream =>
    new EtcdWatchStream(this.#cluster.etcdSession(), this.notebook, watches);

  readonly informer = (client: string, resource: ApiResource, label = ''): Informer => {
    const api = this.api(client, resource);
    const informer = new Informer(api, label, this.notebook, this.random.fork(client));
    this.#informers.push(informer);
    return informer;
  };

  /** Starts the reference watch, and creates the workloads' namespace. */
  async prepare(): Promise<void> {
    const everything = this.store(TIMELINE);
    const begin = await insist('the store can be read', () => everything.read(''));
    this.#startRevision = begin.revision;
    this.watch(TIMELINE, '', begin.revision);
    const { connection } = this.api('preparation', CONFIG_MAPS);
    const namespace = { metadata: { name: NAMESPACE } };
    await insist('there is a namespace', async () => {
      const { status } = await connection.send('POST', '/api/v1/namespaces', namespace);
      return status === 201 || status === 409 || undefined;
    });
  }

  /** Lets all watches catch up, reads everything from each server, and ends the reference watch. */
  async finish(): Promise<void> {
    const timeline = this.#watches.get(TIMELINE);
    try {
      for (const replica of this.#cluster.replicas) {
        const client = this.store(`${replica}, at the end`, replica);
        await insist(`${replica} responds`, () => client.read('/load/registers/1'));
        await client.read('', { freshness: 'final' });
      }
      for (const { name } of this.#cluster.apiServerPlaces) {
        const client = this.api(`${name}, at the end`, CONFIG_MAPS, name);
        await insist(`${name} responds`, () => client.list());
        await client.list({ freshness: 'final' });
      }
      for (const watch of this.#watches.values()) {
        await insist('a watch gets everything', () => watch.isCurrent());
        if (watch !== timeline) await watch.stop();
      }
      for (const informer of this.#informers) await this.#finishInformer(informer);
      await timeline?.stop();
    } catch (error) {
      if (!(error instanceof RetryTimeout)) throw error;
      await timeline?.stop(error.message);
    }
  }

  close(): void {
    for (const each of [...this.#watches.values(), ...this.#informers]) void each.stop();
    for (const client of this.#clients) client.close();
  }

  /** Gives an informer's cache time to catch up, then records it as it is. */
  async #finishInformer(informer: Informer): Promise<void> {
    const { api, label } = informer;
    const lister = this.api(`${api.client}, compared`, api.resource);
    const { found } = await insist('objects can be listed', () => lister.list({ label }));
    const wanted = found.map(String).sort().join();
    const isSame = (): boolean => informer.copy.map(String).sort().join() === wanted;
    for (let waitedMs = 0; !isSame() && waitedMs < RETRY_TIMEOUT_MS; waitedMs += RETRY_MS) {
      await pause(RETRY_MS);
    }
    await informer.finish();
  }

  #keep<T extends { close(): void }>(client: T): T {
    this.#clients.push(client);
    return client;
  }
}

class RetryTimeout extends Error {}

/** Retries until there is a result, for up to `RETRY_TIMEOUT_MS`. */
async function insist<T>(what: string, ask: () => Promise<T | undefined>): Promise<T> {
  const deadlineMs = performance.now() + RETRY_TIMEOUT_MS;
  while (performance.now() < deadlineMs) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    await pause(RETRY_MS);
  }
  throw new RetryTimeout(`Not within ${RETRY_TIMEOUT_MS / 1_000} s: ${what}`);
}
