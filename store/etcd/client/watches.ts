/** Serves an etcd client's watches with the store's watch feed, on top of {@link EtcdChanges}. */
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { isStoreError } from '../../errors';
import { openLocalWatch, WatchFeed } from '../../feed';
import type { KeyRange, KvWatch, Revision, WatchFilter, WatchOptions } from '../../kv';
import type { WatchHandle, WatchSink, WatchSource } from '../../wire';
import type { EtcdCalls } from './calls';
import { EtcdChanges, type ChangesOwner } from './changes';

export interface EtcdWatchesOptions {
  readonly calls: EtcdCalls;
  readonly random: Random;
  readonly logger: Logger;
  /** Linearizable. */
  readonly currentRevision: () => Promise<Revision>;
  /** Called on a bug. The process must then exit. */
  readonly fail: (error: unknown) => void;
}

const PROGRESS_MS = 10 * 60 * 1_000;
const TOLD_TIMEOUT_MS = 1_000;

/** Opens watches. The first one starts the underlying etcd watch. */
export class EtcdWatches implements WatchSource {
  readonly #options: EtcdWatchesOptions;
  readonly #changes: EtcdChanges;
  readonly #feed: WatchFeed;
  /** Watches without a start revision that are still fetching the current one. */
  readonly #opening = new Set<Promise<void>>();
  #isFollowing = false;

  constructor(options: EtcdWatchesOptions) {
    const { calls, random, logger, fail } = options;
    this.#options = options;
    this.#changes = new EtcdChanges(calls, logger);
    const { clock } = calls;
    const state = this.#changes;
    this.#feed = new WatchFeed({ state, clock, random, progressMs: PROGRESS_MS, fail });
  }

  open(range: KeyRange, options: WatchOptions): KvWatch {
    this.#follow();
    const currentRevision = async (): Promise<Revision> => {
      await this.opened();
      const revision = await this.#options.currentRevision();
      await this.#changes.reached(revision);
      return revision;
    };
    return openLocalWatch({ source: this, currentRevision }, range, options);
  }

  /** Resolves once all watches opened so far are certain to see later writes. */
  async opened(): Promise<void> {
    if (this.#opening.size > 0) await Promise.all(this.#opening);
  }

  /**
   * Waits for a write's events, so that caches see a write before its response, as with keelson's
   * replicas. The wait is short, so that a broken watch delays responses only briefly.
   */
  async told(revision: Revision): Promise<void> {
    if (!this.#isFollowing) return;
    await this.#changes.reached(revision, TOLD_TIMEOUT_MS).catch(() => undefined);
  }

  localRevision(): Revision {
    return this.#changes.revision();
  }

  openWatch(
    range: KeyRange,
    startRevision: Revision,
    sink: WatchSink,
    filter?: WatchFilter,
  ): WatchHandle {
    if (startRevision !== 0) return this.#feed.openWatch(range, startRevision, sink, filter);
    let handle: WatchHandle | undefined;
    let isClosed = false;
    const opening = this.#options.currentRevision().then(
      (revision) => {
        const start = (revision + 1) as Revision;
        if (!isClosed) handle = this.#feed.openWatch(range, start, sink, filter);
      },
      (error: unknown) => {
        if (isStoreError(error)) sink.end(error);
        else this.#options.fail(error);
      },
    );
    this.#opening.add(opening);
    void opening.then(() => this.#opening.delete(opening));
    return {
      startRevision,
      resume: () => handle?.resume(),
      progressAt: (revision) => handle?.progressAt(revision),
      close: () => {
        isClosed = true;
        handle?.close();
      },
    };
  }

  close(): void {
    this.#changes.close();
    this.#feed.stop();
  }

  #follow(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const owner: ChangesOwner = {
      published: ({ changes, throughRevision: revision }) => {
        const compactRevision = this.#changes.compactRevision();
        this.#feed.publish({ changes, revision, compactRevision });
      },
      jumped: () => this.#feed.restored(),
    };
    this.#changes.follow(owner, this.#options.currentRevision).catch(this.#options.fail);
  }
}
