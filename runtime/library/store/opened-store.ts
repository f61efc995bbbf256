/** The client of a store that this program runs, which it owns. */
import { checkArgument, checkFields, PATH, SIGNAL } from '../../../base/arguments/check-fields';
import { explainDenial, throwExplained } from '../../../base/node/disk/denial';
import { ElapsedClock } from '../../../base/node/elapsed-clock';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import { KeelsonError } from '../../../base/error';
import { describeWithCauses } from '../../../base/thrown';
import { isStoreError, type Revision, type StoreError } from '../../../store';
import {
  CLOSE_STEPS,
  StoreClient,
  type LockTracker,
  type RequestOptions,
} from '../../../store/client';
import type { AbortableKvClient } from '../../../store/wire';
import type * as Save from '../../../backup/save/library-snapshot';

/** Without a quorum no lease can be revoked, and `close` must not wait for one. */
const REVOKE_MS = 2_000;
const RETRY_MS = 100;

/** A running store, and the ways to reach it. */
export interface RunningStore {
  readonly clock: Clock;
  /** Connected to this program's own store. */
  readonly kv: AbortableKvClient;
  /** The way that `kv` takes, for a snapshot, which needs a connection of its own. */
  readonly network: Network;
  readonly address: string;
  /** Connects to any member. */
  readonly cluster: AbortableKvClient;
  readonly lockTracker?: LockTracker;
  readonly logger: Pick<Logger, 'warn'>;
  /** Resolves with the cause if the store stops by itself. */
  readonly failed: Promise<unknown>;
  /** Releases all that the store holds, also after a failure. It is called once. */
  stop(): Promise<void>;
}

/** What `openStore` resolves with. */
export class OpenedStore extends StoreClient {
  /**
   * Resolves after `close`. If the store fails or is removed from its cluster, it rejects once the
   * directory is released. Calls and watches then throw the same error, so it may be ignored.
   */
  readonly ended: Promise<void>;
  readonly #running: RunningStore;
  readonly #ending = Promise.withResolvers<StoreError | undefined>();
  #closing: Promise<void> | undefined;

  constructor(running: RunningStore) {
    const { kv, cluster } = running;
    super(kv, new ElapsedClock(), running);
    this.#running = running;
    this.ended = this.#ending.promise.then(async (failure) => {
      if (failure !== undefined) this[CLOSE_STEPS].abortLeases(failure);
      kv.close(failure);
      cluster.close(failure);
      await running.stop();
      if (failure !== undefined) throw failure;
    });
    this.ended.catch(() => undefined);
    void running.failed.then((cause) => this.#ending.resolve(toFailure(cause)));
  }

  /** Waits, without a time limit, until the cluster has a quorum and this member has caught up. */
  async ready(options: RequestOptions = {}): Promise<void> {
    checkFields('ready', options, { signal: SIGNAL });
    for (;;) {
      try {
        await this.currentRevision(options);
        return;
      } catch (error) {
        if (this.#closing !== undefined || !isStoreError(error) || !error.retriable) throw error;
        // The reason may itself be retriable, as that of a lost lock is.
        if (error === options.signal?.reason) throw error;
      }
      await delay(this.#running.clock, RETRY_MS);
    }
  }

  /**
   * Saves a backup for `restoreStore` while the store serves. It has every write that
   * was acknowledged before the call. The file appears once it is complete and verified. A file
   * that it replaces stays under the name `kept`, unless it is an earlier backup of this store.
   */
  async saveSnapshot(
    path: string,
    options: RequestOptions = {},
  ): Promise<{
    readonly revision: Revision;
    readonly keys: number;
    readonly bytes: number;
    readonly kept?: string;
  }> {
    checkArgument('saveSnapshot', 'path', path, PATH);
    checkFields('saveSnapshot', options, { signal: SIGNAL });
    // Unlike the download, a read waits for a host or a leader, and fails if the store is closed.
    await this.currentRevision(options);
    const { saveSnapshot } = require('../../../backup/save/library-snapshot') as typeof Save;
    return saveSnapshot(path, this.#running, options.signal).catch(throwExplained);
  }

  /**
   * Aborts the signals of this client's leases and locks, and waits up to 5 s for the callbacks of
   * its locks. Then it releases them all, hands leadership over, and stops the store. Await your
   * writes first: one that is still in flight fails with the outcome `unknown`.
   */
  // eslint-disable-next-line @typescript-eslint/no-misused-promises -- it works unawaited too
  override close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  override [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    await this[CLOSE_STEPS].drain();
    const revoked = new AbortController();
    const limit = delay(this.#running.clock, REVOKE_MS, revoked.signal);
    await Promise.race([super[Symbol.asyncDispose](), limit]);
    revoked.abort();
    this.#ending.resolve(undefined);
    await Promise.allSettled([this.ended]);
  }
}

/** Never retriable: a retry loop would spin on a store that does not come back. */
function toFailure(cause: unknown): StoreError {
  const code = isStoreError(cause) ? cause.code : 'STORE_STOPPED';
  const why = describeWithCauses(explainDenial(cause));
  return new KeelsonError(code, `The store has stopped: ${why}`, { retriable: false, cause });
}
