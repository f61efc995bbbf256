/** A kubelet's view of its Pods: a list, then a watch that resumes at its last resourceVersion. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from './connection';

/** What the load reads of a Pod. */
export interface Pod {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
  readonly status?: { readonly message?: string };
}

/** Counts that all watches of a load share. */
export interface WatchCounts {
  /** Watches that the server has accepted and not ended. */
  open: number;
  /** Watches that ended before the load did. */
  closed: number;
  /** Watches that were opened again at their last position, and not rejected with 410. */
  resumed: number;
  /** Lists that were repeated, because a watch could not resume. */
  relists: number;
}

type WatchEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'; readonly object: Pod }
  | { readonly type: 'ERROR'; readonly object: { readonly code: number } };

interface PodWatchOptions {
  readonly connection: Connection;
  readonly node: string;
  readonly counts: WatchCounts;
  readonly onPod: (pod: Pod) => void;
  /** Stops it, once the connection is closed too. */
  readonly signal: AbortSignal;
}

/** client-go's first backoff is 0.8 to 1.6 s. */
const RETRY_MS = 800;

/** Follows the Pods of one Node. */
export class PodWatch {
  readonly #options: PodWatchOptions;
  readonly #path: string;
  /** Undefined while a list is needed. */
  #resourceVersion: string | undefined;
  /** Whether a watch has been open since the last list, and whether the open one resumed it. */
  #hasWatched = false;
  #isResumed = false;

  constructor(options: PodWatchOptions) {
    this.#options = options;
    this.#path = `/api/v1/pods?fieldSelector=spec.nodeName%3D${options.node}`;
  }

  /** Resolves when the first watch is open. */
  start(): Promise<void> {
    return new Promise((resolve, reject) => void this.#run(resolve).catch(reject));
  }

  async #run(onOpen: () => void): Promise<void> {
    while (!this.#options.signal.aborted) {
      this.#resourceVersion ??= await this.#list();
      if (this.#resourceVersion !== undefined) await this.#watch(this.#resourceVersion, onOpen);
      await sleep(RETRY_MS + randomInt(RETRY_MS), undefined, { ref: false });
    }
  }

  async #list(): Promise<string | undefined> {
    const { connection, onPod } = this.#options;
    const { status, text } = await connection.send('GET', `${this.#path}&resourceVersion=0`);
    if (status !== 200) return undefined;
    const list = JSON.parse(text) as { metadata: { resourceVersion: string }; items: Pod[] };
    list.items.forEach(onPod);
    return list.metadata.resourceVersion;
  }

  async #watch(resourceVersion: string, onOpen: () => void): Promise<void> {
    const { connection, counts, signal } = this.#options;
    const query = `watch=1&allowWatchBookmarks=true&resourceVersion=${resourceVersion}`;
    const stream = connection.open('GET', `${this.#path}&${query}`);
    stream.on('response', ({ ':status': status }) => {
      if (status === 410) this.#expire();
      if (status !== 200) return void stream.resume();
      counts.open += 1;
      this.#isResumed = this.#hasWatched;
      this.#hasWatched = true;
      if (this.#isResumed) counts.resumed += 1;
      stream.on('close', () => {
        counts.open -= 1;
        this.#isResumed = false;
        if (!signal.aborted) counts.closed += 1;
      });
      let partial = '';
      stream.setEncoding('utf8').on('data', (chunk: string) => {
        const lines = (partial + chunk).split('\n');
        partial = lines.pop() ?? '';
        for (const line of lines) this.#receive(JSON.parse(line) as WatchEvent);
      });
      onOpen();
    });
    await new Promise((resolve) => stream.on('close', resolve));
  }

  #receive(event: WatchEvent): void {
    if (event.type === 'ERROR') {
      // As in client-go, only a rejection for load keeps the position.
      if (event.object.code !== 429) this.#expire();
      return;
    }
    this.#resourceVersion = event.object.metadata.resourceVersion;
    if (event.type !== 'BOOKMARK') this.#options.onPod(event.object);
  }

  #expire(): void {
    this.#resourceVersion = undefined;
    this.#hasWatched = false;
    this.#options.counts.relists += 1;
    // The 410 of a watch is its first event.
    if (this.#isResumed) this.#options.counts.resumed -= 1;
  }
}
