/** Follows a range of the store from a revision on and notes all that is delivered. */
import { fromUtf8 } from '../../base/encoding/bytes';
import { isStoreError, type KvWatch, type Revision, type WatchBatch } from '../../store';
import type { KvClient } from '../../store/wire';
import { nowMs, pause, type Notebook } from './notebook';
import { rangeOf } from './noted-store';
import { storedText } from './stored-text';

const RETRY_MS = 200;

/** What it follows, and who it is. */
export interface StoreWatchOptions {
  readonly client: string;
  readonly kv: KvClient;
  readonly notebook: Notebook;
  readonly range: string;
  readonly after: number;
}

/** Runs from the moment it is made, and begins anew if its watch fails. Owns its client. */
export class StoreWatch {
  readonly #options: StoreWatchOptions;
  readonly #running: Promise<void>;
  #reached: number;
  #watch: KvWatch | undefined;
  /** Takes nothing before this resolves. */
  #rest: Promise<void> | undefined;
  #isRunning = true;

  constructor(options: StoreWatchOptions) {
    this.#options = options;
    this.#reached = options.after;
    this.#running = this.#run();
  }

  /** Everything up to here was delivered. */
  get reached(): number {
    return this.#reached;
  }

  /** Takes nothing for a while, so that what comes has to wait in the store. */
  async rest(ms: number): Promise<void> {
    this.#rest = pause(ms);
    await this.#rest;
    this.#rest = undefined;
  }

  /** Asks how far everything is; whether that was delivered already, undefined for not yet. */
  async isCurrent(): Promise<true | undefined> {
    try {
      const revision = (await this.#watch?.requestProgress()) ?? Infinity;
      return this.#reached >= revision || undefined;
    } catch (error) {
      ignoreStoreErrors(error);
      return undefined;
    }
  }

  /** Ends it, and notes why: empty for in order. */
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
    for (const { kind, keyValue, previous } of batch.events) {
      const key = fromUtf8(keyValue.key);
      const isNew = keyValue.createRevision === keyValue.modRevision;
      notebook.add({
        ...{ kind: 'event', client, atMs, key },
        type: kind === 'delete' ? 'deleted' : isNew ? 'added' : 'modified',
        revision: keyValue.modRevision,
        value: kind === 'delete' ? '' : storedText(key, keyValue.value),
        version: kind === 'delete' ? 0 : keyValue.version,
        previous: previous === undefined ? '' : storedText(key, previous.value),
      });
    }
  }
}

/** A watch that a fault has broken is begun anew; any other failure is a bug. */
function ignoreStoreErrors(error: unknown): void {
  if (!isStoreError(error)) throw error;
}
