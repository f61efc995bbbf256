/**
 * A client's watch under the hub's orders. A paused one is closed in the store, and is opened again
 * at the first revision that it has not sent. The store then decides by itself whether that is
 * compacted, as it does for a client that reconnects.
 */
import { storeError, type StoreError } from '../../errors';
import type { KeyRange, Revision, WatchBatch, WatchFilter } from '../../kv';
import type { TappedWatch, WatchHandle, WatchSink, WatchSource } from '../../wire';
import type { WatchOrder } from '../messages';
import type { HubLine } from './hub-line';

/** What a watch needs of its member. */
export interface SeenWatchOptions {
  readonly line: HubLine;
  readonly id: number;
  readonly store: WatchSource;
  readonly startRevision: Revision;
  /** Resolves when the hub lets it open. */
  readonly admission: Promise<unknown>;
  /** Resolves when the member has applied all that the cluster has, or cannot find that out. */
  readonly catchUp: () => Promise<void>;
  readonly disconnect: (error: StoreError) => void;
}

interface Opened {
  readonly range: KeyRange;
  readonly sink: WatchSink;
  readonly filter: WatchFilter | undefined;
}

/** A handle to the protocol, and a sink to the store. */
export class SeenWatch implements TappedWatch {
  readonly admitted: Promise<boolean>;
  startRevision: Revision;
  readonly #options: SeenWatchOptions;
  #opened: Opened | undefined;
  #inner: WatchHandle | undefined;
  /** The first revision of which nothing was sent. */
  #next: Revision;
  /** The first lasts until the hub has applied its faults to the open watch. */
  #pauses = 1;
  /** The rest of a revision is still to be sent, which no pause interrupts. */
  #isInRevision = false;
  /** A progress request that has no response yet. */
  #progressAt: Revision | undefined;
  #isClosed = false;

  constructor(options: SeenWatchOptions) {
    this.#options = options;
    this.startRevision = this.#next = options.startRevision;
    this.admitted = options.admission.then(() => !this.#isClosed);
  }

  openWatch(range: KeyRange, start: Revision, sink: WatchSink, filter?: WatchFilter): WatchHandle {
    const { line, id, store } = this.#options;
    if (this.#isClosed) return this;
    const revision = store.localRevision();
    this.#opened = { range, sink, filter };
    this.startRevision = this.#next = start === 0 ? ((revision + 1) as Revision) : start;
    line.watches.set(id, (order) => this.#obey(order));
    const result = { kind: 'watch', revision } as const;
    void line.ask({ kind: 'served', id, result }).then(() => this.#unpause());
    return this;
  }

  resume(): void {
    this.#inner?.resume();
  }

  progressAt(revision: Revision): void {
    this.#progressAt = Math.max(revision, this.#progressAt ?? 0) as Revision;
    this.#inner?.progressAt(revision);
  }

  close(): void {
    this.#finish();
    this.#closeInner();
  }

  #obey(order: WatchOrder['kind'] | 'free'): void {
    const { line, id, catchUp, disconnect } = this.#options;
    const confirm = (): void => line.tell({ kind: 'watch-done', id, next: this.#next });
    if (order === 'close') {
      this.close();
      disconnect(storeError('STORE_STOPPED', 'Watch closed by a keelson fault'));
    } else if (order === 'pause') {
      this.#pauses += 1;
      if (!this.#isInRevision) this.#closeInner();
      confirm();
    } else {
      if (order === 'free') this.#pauses = Math.min(this.#pauses, 1);
      void catchUp().then(() => {
        this.#unpause();
        confirm();
      });
    }
  }

  #unpause(): void {
    if (this.#pauses === 0 || --this.#pauses > 0) return;
    if (this.#isClosed || this.#isInRevision || this.#opened === undefined) return;
    const { range, sink, filter } = this.#opened;
    const seen: WatchSink = {
      takesParts: sink.takesParts === true,
      offer: (batch) => this.#offer(sink, batch),
      end: (error) => {
        this.#finish(error);
        sink.end(error);
      },
    };
    this.#closeInner();
    this.#inner = this.#options.store.openWatch(range, this.#next, seen, filter);
    if (this.#progressAt !== undefined) this.#inner.progressAt(this.#progressAt);
  }

  #offer(sink: WatchSink, batch: WatchBatch): boolean {
    const { line, id } = this.#options;
    const { revision } = batch;
    if ((this.#pauses > 0 && !this.#isInRevision) || !sink.offer(batch)) return false;
    this.#next = Math.max(this.#next, revision + 1) as Revision;
    this.#isInRevision = batch.kind === 'events' && batch.more === true;
    if (batch.kind === 'progress' && revision >= (this.#progressAt ?? 0)) {
      this.#progressAt = undefined;
    }
    if (!this.#isInRevision && !this.#isClosed) line.tell({ kind: 'watch-sent', id, revision });
    return true;
  }

  #closeInner(): void {
    this.#inner?.close();
    this.#inner = undefined;
  }

  #finish(error?: StoreError): void {
    if (this.#isClosed) return;
    const { line, id } = this.#options;
    this.#isClosed = true;
    line.watches.delete(id);
    const failure = error && { code: error.code, outcome: 'none' as const };
    line.tell({ kind: 'watch-end', id, ...(failure && { failure }) });
  }
}
