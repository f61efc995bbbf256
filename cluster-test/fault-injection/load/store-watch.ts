/** Watches a store range from a revision on, and records everything that is delivered. */
import { isStoreError, type KvWatch, type Revision, type WatchBatch } from '../../../store';
import type { KvClient } from '../../../store/wire';
import { nowMs, pause, type Notebook } from './notebook';
import { rangeOf } from './noted-store';
import { eventRecordOf } from './stored-text';

const RETRY_MS = 200;

/** The client, range and start revision of a watch. */
export interface StoreWatchOptions {
  readonly client: string;
  readonly kv: KvClient;
  readonly notebook: Notebook;
  readonly range: string;
  readonly after: number;
}

/** Starts on construction, and resumes if its watch fails. Owns its client. */
export class StoreWatch {
  readonly #options: StoreWatchOptions;
  readonly #running: Promise<void>;
  #reached: number;
  #watch: KvWatch | undefined;
  /** While this is pending, no events are consumed. */
  #rest: Promise<void> | undefined;
  #isRunning = true;

  constructor(options: StoreWatchOptions) {
    this.#options = options;
    this.#reached = options.after;
    this.#running = this.#run();
  }

  /** The revision up to which everything was delivered. */
  get reached(): number {
    return this.#reached;
  }

  /** Stops consuming for `ms`, so that events back up in the store. */
  async rest(ms: number): Promise<void> {
    this.#rest = pause(ms);
    await this.#rest;
    this.#rest = undefined;
  }

  /** Requests a progress notification; true if the watch has reached it, else undefined. */
  async isCurrent(): Promise<true | undefined> {
    try {
      const revision = (await this.#watch?.requestProgress()) ?? Infinity;
      return this.#reached >= revision || undefined;
    } catch (error) {
      ignoreStoreErrors(error);
      return undefined;
    }
  }

  /** Stops the watch, and records `error` as the reason; empty for a clean end. */
  async stop(error = ''): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    const { client, notebook } = this.#options;
    notebook.add({ kind: 'watchEnd', client, atMs: nowMs(), error });
    this.#watch?.close();
    this.#options.kv.close();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { client, kv, notebook, range } = this.#options;
    while (this.#isRunning) {
      const after = this.#reached;
      notebook.add({ kind: 'watch', client, atMs: nowMs(), range, label: '', after });
      this.#watch = kv.watch(rangeOf(range), { startRevision: (after + 1) as Revision });
      try {
        for await (const batch of this.#watch) {
          this.#note(batch);
          await this.#rest;
        }
      } catch (error) {
        ignoreStoreErrors(error);
        await pause(RETRY_MS);
      }
    }
  }

  #note(batch: WatchBatch): void {
    const { client, notebook } = this.#options;
    const atMs = nowMs();
    const { revision } = batch;
    this.#reached = Math.max(this.#reached, revision);
    if (batch.kind === 'progress') {
      notebook.add({ kind: 'progress', client, atMs, revision });
      return;
    }
    for (const event of batch.events) notebook.add(eventRecordOf(client, atMs, event));
  }
}

/** A watch that fails with a store error is resumed; any other error is a bug. */
function ignoreStoreErrors(error: unknown): void {
  if (!isStoreError(error)) throw error;
}
