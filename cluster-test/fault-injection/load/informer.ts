/**
 * A client that caches a selection of objects, as controllers do. It lists once, then watches,
 * resumes from the last revision when its watch ends, and lists again only if that revision is
 * too old (410). At the end its cache must match the stored state.
 */
import type { Random } from '../../../base/ports/random';
import type { Found } from '../history/record';
import type { Followed } from './api-connection';
import type { ApiObject } from './api-resources';
import { nowMs, pause, type Notebook } from './notebook';
import type { NotedApi } from './noted-api';

interface WatchLine {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: ApiObject;
}

const TYPES = { ADDED: 'added', MODIFIED: 'modified', DELETED: 'deleted' } as const;
const RETRY_MS = 100;

/** An informer that starts on construction. */
export class Informer {
  readonly label: string;
  readonly api: NotedApi;
  readonly #notebook: Notebook;
  readonly #random: Random;
  readonly #running: Promise<void>;
  readonly #copy = new Map<string, Found>();
  /** 0 if it has to list first. */
  #reached = 0;
  #followed: Followed | undefined;
  #isRunning = true;

  /** `label` selects the objects of one colour; empty for all. */
  constructor(api: NotedApi, label: string, notebook: Notebook, random: Random) {
    this.api = api;
    this.label = label;
    this.#notebook = notebook;
    this.#random = random;
    this.#running = this.#run();
  }

  /** The revision up to which the cache is current. */
  get reached(): number {
    return this.#reached;
  }

  /** The cached objects. */
  get copy(): readonly Found[] {
    return [...this.#copy.values()];
  }

  /** Records the cache as a final read, and stops. */
  async finish(): Promise<void> {
    const { client, resource } = this.api;
    const atMs = nowMs();
    this.#notebook.add({
      kind: 'read',
      client,
      startMs: atMs,
      endMs: atMs,
      error: '',
      range: resource.folder,
      label: this.label,
      freshness: 'final',
      revision: 0,
      found: this.copy,
    });
    await this.stop();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#followed?.close();
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      if (this.#reached === 0) await this.#list();
      if (this.#reached > 0) await this.#watch();
      await pause(RETRY_MS);
    }
  }

  async #list(): Promise<void> {
    // Informers may list a server's cached state; the watch delivers what that lacks.
    const freshness = this.#random.unit() < 0.5 ? 'past' : 'linearizable';
    const listed = await this.api.list({ freshness, label: this.label });
    if (listed === undefined) return;
    this.#copy.clear();
    for (const found of listed.found) this.#copy.set(found[0], found);
    this.#reached = listed.revision;
  }

  async #watch(): Promise<void> {
    const { client, resource, connection } = this.api;
    const { label } = this;
    const after = this.#reached;
    this.#notebook.add({
      kind: 'watch',
      client,
      atMs: nowMs(),
      range: resource.folder,
      label,
      after,
    });
    // Short watches, so that many of them resume in the middle of activity.
    const seconds = 3 + this.#random.below(20);
    const query = new URLSearchParams({
      watch: '1',
      allowWatchBookmarks: 'true',
      resourceVersion: String(after),
      timeoutSeconds: String(seconds),
    });
    if (label !== '') query.set('labelSelector', `colour=${label}`);
    const path = `${resource.path}?${query.toString()}`;
    const take = (line: string): void => {
      if (this.#isRunning && this.#reached > 0) this.#take(JSON.parse(line) as WatchLine);
    };
    this.#followed = connection.follow(path, take, (seconds + 3) * 1_000);
    const error = await this.#followed.ended;
    if (error === 'HTTP 410') this.#reached = 0;
    this.#notebook.add({ kind: 'watchEnd', client, atMs: nowMs(), error });
  }

  #take({ type, object }: WatchLine): void {
    const { client } = this.api;
    const atMs = nowMs();
    if (type === 'ERROR') {
      // Recover from any error event by listing again.
      this.#reached = 0;
      return;
    }
    if (type === 'BOOKMARK') {
      this.#reached = Number(object.metadata.resourceVersion);
      this.#notebook.add({ kind: 'progress', client, atMs, revision: this.#reached });
      return;
    }
    const found = this.api.foundOf(object);
    const [key, text, revision] = found;
    const isGone = type === 'DELETED';
    if (isGone) this.#copy.delete(key);
    else this.#copy.set(key, found);
    this.#reached = revision;
    this.#notebook.add({
      kind: 'event',
      client,
      atMs,
      type: TYPES[type],
      key,
      revision,
      version: 0,
      value: isGone ? '' : text,
      previous: isGone ? text : null,
    });
  }
}
