/**
 * A callback that runs under a lock (S47). The lease's deadline shows whether the lock can have
 * expired. But another client may have deleted it, and a watch reports that too late. So the holder
 * reads its key before the release. The revocation could not tell: if its response is lost, its
 * repetition finds the lease gone.
 */
/// <reference lib="es2024.promise" preserve="true" />
import { hasCode } from '../../base/error';
import { delay, type Clock } from '../../base/ports/clock';
import { errorAfter, isStoreError, storeError, type StoreError } from '../errors';
import { RETRY_DELAY_MS } from './retry';

/** As long as a request waits by default. */
const OVERLOAD_MS = 10_000;
const UNCONFIRMED =
  'The callback has run, but the store did not confirm that its lock was still held';

/** What a section needs of its lock. */
export interface HeldLock {
  /** The key whose deletion by this client is no loss, if the callback is given it. */
  readonly key?: Uint8Array;
  /** Reads the lock's key, and resolves with the error to report if it is gone. */
  readonly findLoss: () => Promise<StoreError | undefined>;
}

interface SectionLease {
  readonly kept: AbortSignal;
  readonly lastsUntilMs: number;
  lose(reason: unknown): void;
}

/** Decides whether the lock was deleted under its callback. */
export class Section {
  readonly lease: SectionLease;
  readonly key: Uint8Array | undefined;
  readonly finished: PromiseWithResolvers<void> = Promise.withResolvers();
  /** This client has deleted the lock's key, or revoked its lease. */
  isGivenUp = false;
  readonly #lock: HeldLock;
  readonly #clock: Clock;
  readonly #ownWrites = new Set<Promise<unknown>>();
  #inspecting: Promise<void> | undefined;
  #beforeRevoke: Promise<unknown> | undefined;
  #loss: StoreError | undefined;

  constructor(lease: SectionLease, lock: HeldLock, clock: Clock) {
    this.lease = lease;
    this.key = lock.key;
    this.#lock = lock;
    this.#clock = clock;
  }

  /** Notes a write that may set `isGivenUp`, since the callback need not await it. */
  expect(write: Promise<unknown>): void {
    const forget = (): boolean => this.#ownWrites.delete(write);
    this.#ownWrites.add(write);
    write.then(forget, forget);
  }

  /** Reads the key, once: when the callback releases the lock, or else when it has returned. */
  inspect(): Promise<void> {
    return (this.#inspecting ??= this.#inspect());
  }

  /** Reads the key before the callback revokes the lease by its id. */
  readBeforeRevoke(): Promise<StoreError | undefined> {
    return (this.#beforeRevoke = this.#findLoss());
  }

  /** For when the callback has returned. */
  async throwIfDeleted(): Promise<void> {
    await (this.lease.kept.aborted ? this.#inspecting : this.inspect());
    if (this.#loss === undefined) return;
    await Promise.allSettled(this.#ownWrites);
    if (this.isGivenUp) return;
    this.lease.lose(this.#loss);
    throw this.#loss;
  }

  /** Resolves with the error to report, unless a read shows that the key is still there. */
  async #findLoss(): Promise<StoreError | undefined> {
    try {
      const loss = await this.#read();
      if (loss === undefined || this.#clock.monotonicMs() < this.lease.lastsUntilMs) return loss;
      // The lease may have expired only after the callback was done with the lock.
      return storeError('STORE_TIMEOUT', `${UNCONFIRMED}: it was gone when the store responded`);
    } catch (cause) {
      if (!isStoreError(cause)) throw cause;
      const { kept } = this.lease;
      if (hasCode(kept.reason, 'STORE_KEY_NOT_FOUND')) return kept.reason;
      return errorAfter(cause, cause.code, `${UNCONFIRMED}: ${cause.message}`);
    }
  }

  async #inspect(): Promise<void> {
    // The release must not overtake the callback's revocation, which would then reject.
    [this.#loss] = await Promise.all([this.#findLoss(), this.#beforeRevoke]);
  }

  /** The client itself repeats a read through failovers, but not after an overload. */
  async #read(): Promise<StoreError | undefined> {
    const untilMs = this.#clock.monotonicMs() + OVERLOAD_MS;
    for (;;) {
      try {
        return await this.#lock.findLoss();
      } catch (error) {
        const hasTime = this.#clock.monotonicMs() < Math.min(untilMs, this.lease.lastsUntilMs);
        if (!hasTime || !hasCode(error, 'STORE_OVERLOADED')) throw error;
      }
      await delay(this.#clock, RETRY_DELAY_MS);
    }
  }
}
