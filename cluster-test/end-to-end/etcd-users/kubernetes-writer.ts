/** A client of kube-apiserver that writes through outages, and remembers what was acknowledged. */
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../fault-injection/harness/processes';
import type { KubeApiserver } from '../../launch/programs';

const PATH = '/api/v1/namespaces/default/configmaps';
const INTERVAL_MS = 50;

interface Stored {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

/** Creates ConfigMaps, one after another, until it is stopped. */
export class KubernetesWriter {
  /** Each as `name@resourceVersion`. */
  readonly acknowledged: string[] = [];
  /** Why each of the others failed. Their outcome is unknown. */
  readonly failures: string[] = [];
  readonly #server: KubeApiserver;
  readonly #ended: Promise<void>;
  #isStopped = false;

  constructor(server: KubeApiserver, prefix = 'written') {
    this.#server = server;
    this.#ended = this.#run(prefix);
  }

  /** Waits for more writes, and then until the watch cache has all that were ever acknowledged. */
  async check(): Promise<void> {
    const count = this.acknowledged.length + 5;
    await waitFor('kube-apiserver writes, and lists every write', async () => {
      if (this.acknowledged.length < count) throw new Error('No new write was acknowledged');
      const response = await this.#server.send(`${PATH}?resourceVersion=0`);
      const listed = new Set(((await json(response)) as { items: Stored[] }).items.map(idOf));
      const missing = this.acknowledged.slice(0, count).filter((id) => !listed.has(id));
      if (missing.length > 0) throw new Error(`Missing: ${missing.join()}`);
    });
  }

  /** Resolves when the last write has ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#ended;
  }

  async #run(prefix: string): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      await this.#create(`${prefix}-${number}`).catch((error: unknown) =>
        this.failures.push(String(error)),
      );
      await sleep(INTERVAL_MS);
    }
  }

  async #create(name: string): Promise<void> {
    const response = await this.#server.send(`${PATH}?timeout=5s`, { metadata: { name } });
    const body = (await json(response)) as Stored;
    if (response.statusCode !== 201) throw new Error(JSON.stringify(body));
    this.acknowledged.push(idOf(body));
  }
}

function idOf({ metadata }: Stored): string {
  return `${metadata.name}@${metadata.resourceVersion}`;
}
