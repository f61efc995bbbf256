/**
 * Stands between the store and a user's watch. The watch opens once the user may read its range,
 * and ends at the first batch after that permission or its password is gone. While a doubt is being
 * settled, by a password check or by catching up with the cluster, batches wait in the history.
 *
 * The previous values of the compact revision are compacted data. A watch that would show one to a
 * later user ends as compacted, because clients rely on these values (S31, S71).
 */
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { KeyRange, Revision, WatchBatch } from '../../kv';
import type { LastingCheck } from '../access/lasting-reader';
import type { UserStore } from '../access/user-store';
import type { WatchHandle, WatchSink } from './watch-source';

/** The watch that a guard protects. */
export interface GuardedWatch {
  readonly range: KeyRange;
  readonly startRevision: Revision;
  readonly sink: WatchSink;
  /** Opens it in the store. */
  open(sink: WatchSink): WatchHandle;
  /** The permission could not be checked here, so the client should try another replica. */
  onUndecided(error: StoreError): void;
}

/** A sink to the store, and a handle to the connection. */
export class WatchGuard implements WatchSink, WatchHandle {
  readonly takesParts = true;
  readonly startRevision: Revision;
  readonly #user: UserStore;
  readonly #watch: GuardedWatch;
  #handle: WatchHandle | undefined;
  /** Undefined during a check. */
  #refusal: LastingCheck | undefined;
  /** Asked for before the watch was open. */
  #progressAt: Revision | undefined;
  #isClosed = false;
  /** Decided when the watch opens: a later compaction hides nothing that it could not have read. */
  #hidesPrevious = false;

  constructor(user: UserStore, watch: GuardedWatch) {
    this.#user = user;
    this.#watch = watch;
    this.startRevision = watch.startRevision;
    if (user.mayRead(watch.range)) this.#admit();
    else this.#check();
  }

  offer(batch: WatchBatch): boolean {
    if (this.#refusal === undefined) return false;
    if (this.#refusal() === undefined) return this.#pass(batch);
    this.#check();
    return false;
  }

  end(error: StoreError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#watch.sink.end(error);
  }

  resume(): void {
    this.#handle?.resume();
  }

  progressAt(revision: Revision): void {
    if (this.#handle === undefined) this.#progressAt = revision;
    else this.#handle.progressAt(revision);
  }

  close(): void {
    this.#isClosed = true;
    this.#handle?.close();
  }

  #pass(batch: WatchBatch): boolean {
    if (!this.#hidesPrevious || !hasPreviousAt(this.startRevision, batch)) {
      return this.#watch.sink.offer(batch);
    }
    const message =
      `Cannot watch from revision ${this.startRevision}: its previous values are compacted, and ` +
      "older than the user's permission";
    const details = { compactRevision: this.startRevision + 1 };
    this.end(storeError('STORE_COMPACTED', message, { details }));
    // The store must not be called back while it offers.
    void Promise.resolve().then(() => this.close());
    return false;
  }

  #check(): void {
    this.#refusal = undefined;
    void this.#user.requireReading(this.#watch.range).then(
      () => {
        if (this.#isClosed) return;
        // The table may have changed again since the check.
        if (this.#user.mayRead(this.#watch.range)) this.#admit();
        else this.#check();
      },
      (error: unknown) => {
        if (!isStoreError(error)) throw error;
        if (this.#isClosed) return;
        this.close();
        if (error.retriable) this.#watch.onUndecided(error);
        else this.#watch.sink.end(error);
      },
    );
  }

  #admit(): void {
    this.#refusal = this.#user.lastingReader(this.#watch.range);
    if (this.#handle !== undefined) {
      this.#handle.resume();
      return;
    }
    this.#hidesPrevious = this.#user.hidesPrevious(this.#watch.range, this.startRevision);
    this.#handle = this.#watch.open(this);
    if (this.#progressAt !== undefined) this.#handle.progressAt(this.#progressAt);
  }
}

function hasPreviousAt(revision: Revision, batch: WatchBatch): boolean {
  if (batch.kind !== 'events') return false;
  return batch.events.some(
    (it) => it.keyValue.modRevision === revision && it.previous !== undefined,
  );
}
