/**
 * A client that caches a selection of objects, as controllers do. It lists once, or asks
 * its watch for initial events. It resumes from the last revision when its watch ends, and lists
 * again if that revision is too old (410). At the end its cache must match the stored state.
 */
import type { Random } from '../../../base/ports/random';
import type { EventRecord, Found, ProgressRecord } from '../history/record';
import type { Followed } from './api-connection';
import { nowMs, pause, type Notebook } from './notebook';
import type { NotedApi } from './noted-api';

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
      // Occasional relists let a short run see both ways of listing, also under faults.
      if (this.#random.unit() < 0.25) this.#reached = 0;
      const isStreaming = this.#random.unit() < 0.5;
      if (this.#reached === 0 && !isStreaming) await this.#list();
      if (this.#reached > 0 || isStreaming) await this.#watch();
      await pause(RETRY_MS);
    }
  }

  async #list(): Promise<void> {
    // Informers may list a server's cached state; the watch delivers what that lacks.
    const freshness = this.#random.unit() < 0.5 ? 'past' : 'linearizable';
    const listed = await this.api.list({ freshness, label: this.label });
    if (listed === undefined) return;
    this.#replace(listed.found, listed.revision);
  }

  #replace(objects: readonly Found[], revision: number): void {
    this.#copy.clear();
    for (const found of objects) this.#copy.set(found[0], found);
    this.#reached = revision;
  }

  /** Resumes, or else asks for initial events, as client-go does by default. */
  async #watch(): Promise<void> {
    const { client, connection } = this.api;
    const { path, query, ...selection } = this.api.select(this, this.#reached || 'linearizable');
    const begin = (): void => {
      this.#notebook.add({
        kind: 'watch',
        client,
        atMs: nowMs(),
        ...selection,
        after: this.#reached,
      });
    };
    // Short watches, so that many of them resume in the middle of activity.
    const seconds = 3 + this.#random.below(20);
    query.set('watch', '1');
    query.set('allowWatchBookmarks', 'true');
    query.set('timeoutSeconds', String(seconds));
    let initial: Found[] | undefined;
    if (this.#reached > 0) begin();
    else {
      initial = [];
      query.set('sendInitialEvents', 'true');
      query.set('resourceVersionMatch', 'NotOlderThan');
    }
    const startMs = nowMs();
    const take = (line: string): void => {
      if (!this.#isRunning) return;
      const event = this.api.eventOf(line);
      // Recover from any error event by listing again.
      if (event === undefined) this.#reached = 0;
      else if (initial === undefined) this.#take(event);
      else if (event.kind === 'event') initial.push(foundOf(event));
      else {
        const { atMs: endMs, revision } = event;
        const call = { client, startMs, endMs, error: '', ...selection, revision, found: initial };
        this.#notebook.add({ kind: 'read', ...call, freshness: 'linearizable' });
        this.#replace(initial, revision);
        initial = undefined;
        begin();
      }
    };
    this.#followed = connection.follow(`${path}?${query.toString()}`, take, (seconds + 3) * 1_000);
    const error = await this.#followed.ended;
    if (error === 'HTTP 410') this.#reached = 0;
    this.#notebook.add({ kind: 'watchEnd', client, atMs: nowMs(), error });
  }

  #take(event: EventRecord | ProgressRecord): void {
    this.#reached = event.revision;
    this.#notebook.add(event);
    if (event.kind === 'progress') return;
    if (event.type === 'deleted') this.#copy.delete(event.key);
    else this.#copy.set(event.key, foundOf(event));
  }
}

function foundOf({ key, value, revision }: EventRecord): Found {
  return [key, value, revision, 0, 0];
}
