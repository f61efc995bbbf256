/** The watches of a client of etcd: the store's own feed on what {@link EtcdChanges} brings. */
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { isStoreError } from '../../errors';
import { openLocalWatch, WatchFeed } from '../../feed';
import type { KeyRange, KvWatch, Revision, WatchFilter, WatchOptions } from '../../kv';
import type { WatchHandle, WatchSink, WatchSource } from '../../wire';
import type { EtcdCalls } from './calls';
import { EtcdChanges, type ChangesOwner } from './changes';

/** What they are made of. */
export interface EtcdWatchesOptions {
  readonly calls: EtcdCalls;
  readonly random: Random;
  readonly logger: Logger;
  /** Linearizable. */
  readonly currentRevision: () => Promise<Revision>;
  /** Told of a bug: the process must end. */
  readonly fail: (error: unknown) => void;
}

const PROGRESS_MS = 10 * 60 * 1_000;
const TOLD_TIMEOUT_MS = 1_000;

/** Opens watches; etcd is followed from the first one on. */
export class EtcdWatches implements WatchSource {
  readonly #options: EtcdWatchesOptions;
  readonly #changes: EtcdChanges;
  readonly #feed: WatchFeed;
  /** Watches of what follows the present, which is being asked for. */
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

  /** What is written after this is seen by all watches that were opened before. */
  async opened(): Promise<void> {
    if (this.#opening.size > 0) await Promise.all(this.#opening);
  }

  /**
   * Events of a write come before its answer, as with our own replicas: who has the answer finds a
   * cache that knows of it. An answer does not wait long for a watch that is broken.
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
