/**
 * The waiters of one client. To find an entry's predecessor, the store scans the whole queue, so n
 * waiters would cost n² reads. Beyond a few, the waiters of a queue therefore share one reader,
 * which follows the queue from its oldest entry.
 */
import { assert } from '../../base/assert';
import { abortable } from '../../base/async/abortable';
import { ABORTED } from '../../base/async/shared-abort';
import { firstEntry, OLDEST_FIRST, type FirstEntry } from './observe';
import {
  awaitRemoval,
  awaitTurn,
  queueRange,
  warnOfDataKey,
  type QueueEntry,
  type QueueLogger,
  type QueueStore,
} from './queue';

/** Up to this many wait on their own, since every release of any client wakes a shared reader. */
const SEPARATE_MAX = 16;
const PAGE_SIZE = 1_000;

/** Reads queues for all locks of a client. */
export class Waiters {
  readonly #store: QueueStore;
  readonly #logger: QueueLogger | undefined;
  readonly #queues = new Map<string, { count: number; reader?: QueueReader }>();
  readonly #firstReads = new Map<string, Promise<FirstEntry>>();

  constructor(store: QueueStore, logger?: QueueLogger) {
    this.#store = store;
    this.#logger = logger;
  }

  /** Like {@link awaitTurn}. */
  async awaitTurn(name: Uint8Array, entry: QueueEntry, signal: AbortSignal): Promise<void> {
    const id = name.join();
    const queue = this.#queues.get(id) ?? { count: 0 };
    this.#queues.set(id, queue);
    try {
      if (++queue.count <= SEPARATE_MAX)
        await awaitTurn(this.#store, name, entry, signal, this.#logger);
      else
        await (queue.reader ??= new QueueReader(this.#store, name, this.#logger)).reach(
          entry,
          signal,
        );
    } finally {
      if (--queue.count === 0) {
        assert(this.#queues.get(id) === queue, 'a queue is listed until its last waiter leaves');
        this.#queues.delete(id);
        queue.reader?.close();
      }
    }
  }

  /** Whether the entry is the oldest of its queue. Concurrent calls share a read. */
  async isFirst(name: Uint8Array, entry: QueueEntry): Promise<boolean> {
    const id = name.join();
    for (;;) {
      let read = this.#firstReads.get(id);
      read ??= firstEntry(this.#store, name).finally(() => this.#firstReads.delete(id));
      this.#firstReads.set(id, read);
      const { revision, first } = await read;
      if (revision < entry.createRevision) continue;
      if (first !== undefined) warnOfDataKey(this.#logger, name, first);
      return first?.leaseId === entry.leaseId;
    }
  }
}

class QueueReader {
  readonly #store: QueueStore;
  readonly #name: Uint8Array;
  readonly #logger: QueueLogger | undefined;
  readonly #closed = new AbortController();
  /** Oldest first. */
  readonly #waiting: (PromiseWithResolvers<void> & { readonly revision: number })[] = [];
  /** No entry that was created before this revision is left. */
  #reached = 0;
  #isReading = false;

  constructor(store: QueueStore, name: Uint8Array, logger: QueueLogger | undefined) {
    this.#store = store;
    this.#name = name;
    this.#logger = logger;
  }

  /** Resolves when no older entry is left. */
  async reach({ createRevision: revision }: QueueEntry, signal: AbortSignal): Promise<void> {
    if (revision <= this.#reached) return;
    const waiting = this.#waiting;
    const turn: PromiseWithResolvers<void> = Promise.withResolvers();
    const waiter = { ...turn, revision };
    waiting.splice(waiting.findLastIndex((each) => each.revision < revision) + 1, 0, waiter);
    if (!this.#isReading) void this.#read();
    await abortable(waiter.promise, signal).catch((error: unknown) => {
      if (waiting.includes(waiter)) waiting.splice(waiting.indexOf(waiter), 1);
      throw error;
    });
  }

  close(): void {
    this.#closed.abort(ABORTED);
  }

  async #read(): Promise<void> {
    const { signal } = this.#closed;
    const read = { limit: PAGE_SIZE, keysOnly: true, selection: OLDEST_FIRST, signal };
    assert(!this.#isReading, 'a queue has one reader');
    this.#isReading = true;
    try {
      while (this.#waiting.length > 0) {
        const { revision, keyValues } = await this.#store.list(queueRange(this.#name), read);
        if (keyValues.length === 0) this.#advance(revision);
        for (const entry of keyValues) {
          this.#advance(entry.createRevision);
          if (this.#waiting.length > 0) warnOfDataKey(this.#logger, this.#name, entry);
          await awaitRemoval(this.#store, entry, signal);
        }
      }
    } catch (error) {
      for (const { reject } of this.#waiting.splice(0)) reject(error);
    }
    this.#isReading = false;
  }

  #advance(revision: number): void {
    this.#reached = revision;
    while ((this.#waiting[0]?.revision ?? Infinity) <= revision) this.#waiting.shift()?.resolve();
  }
}
