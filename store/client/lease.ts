/**
 * Leases that renew themselves and signal their loss.
 *
 * The store counts a TTL from when it receives a renewal, and never expires a lease early (S40).
 * The client counts from when it sent that renewal, and gives up sooner. So a running client
 * learns of the loss before the store deletes the lease's keys, even if it is partitioned. A client
 * that was blocked or asleep learns of it at its next check, since each check reads the clock.
 */
import { checkBeforeReads } from '../../base/async/checked-signal';
import { prepareRejection } from '../../base/async/rejections';
import { sharedAbortController } from '../../base/async/shared-abort';
import { hasCode } from '../../base/error';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import { finalError, isStoreError, storeError, type StoreError } from '../errors';
import type { LeaseGrant, TxnKv } from '../kv';
import { retryUnknown, retryUntilAborted } from './retry';

/** Renewing after a third of the TTL leaves time for a failover. */
export const RENEW_AFTER = 1 / 3;
/** The last tenth of the TTL covers clock drift and late timers. */
const LOST_AFTER = 0.9;

/** A lease that is renewed until it is revoked or lost. */
export interface Lease {
  /** For the `leaseId` option of a put. */
  readonly leaseId: string;
  /** As granted, which may be more than was requested. */
  readonly ttlSeconds: number;
  /** Aborts when the lease is lost or revoked, or the client closes. Its reason says which. */
  readonly signal: AbortSignal;
  /** Ends the lease and deletes its keys. Idempotent. If it rejects, the lease will expire. */
  revoke(): Promise<void>;
  /** Like `revoke`, but does not reject if the store is unavailable. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The calls that a lease makes. */
export type LeaseStore = Pick<TxnKv, 'grantLease' | 'keepAliveLease' | 'revokeLease'>;

interface LeaseHost {
  readonly kv: LeaseStore;
  readonly clock: Clock;
  readonly isTracked: boolean;
  /** The lease makes no more requests. Unless `hasEnded`, the store may still have it. */
  readonly onDone: (hasEnded: boolean) => void;
}

/** Implements {@link Lease}. */
export class RenewedLease implements Lease {
  readonly leaseId: string;
  readonly ttlSeconds: number;
  /** The first revocation of a lease that is still kept waits for this. */
  beforeRevoke: (() => Promise<void>) | undefined;
  readonly #host: LeaseHost;
  readonly #controller = sharedAbortController();
  readonly #keeping = sharedAbortController();
  /** What the last successful renewal proves, by the time at which it was sent. */
  #lostAtMs = Infinity;
  /** Takes the place of `#lostAtMs` once the lease is lost. */
  #lastedUntilMs: number | undefined;
  /** The renewals have stopped because the holder has revoked the lease, which is no loss. */
  #isReleased = false;
  #cancelDeadline: Cancel | undefined;
  #revoking: Promise<void> | undefined;

  constructor({ leaseId, ttlSeconds }: LeaseGrant, sentMs: number, host: LeaseHost) {
    this.leaseId = leaseId;
    this.ttlSeconds = ttlSeconds;
    this.#host = host;
    checkBeforeReads(this.signal, () => this.#checkDeadline());
    this.#renew(sentMs).catch((error: unknown) => this.lose(error));
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether a `LockTracker` has recorded it. */
  get isTracked(): boolean {
    return this.#host.isTracked;
  }

  /** Aborts when the renewals stop. While the client closes, that is later than `signal`. */
  get kept(): AbortSignal {
    return this.#keeping.signal;
  }

  /** The monotonic time before which no expiry can have deleted its lock. */
  get lastsUntilMs(): number {
    return this.#lastedUntilMs ?? this.#lostAtMs;
  }

  /** Aborts the signal alone. The first reason counts. */
  notify(reason: unknown): void {
    this.#checkDeadline();
    this.#controller.abort(reason);
  }

  /** Stops the renewals and aborts the signal. */
  abort(reason: unknown): void {
    this.#checkDeadline();
    this.#cancelDeadline?.();
    this.#keeping.abort(reason);
    this.#controller.abort(reason);
  }

  /** Like `abort`, and the client no longer revokes the lease when it is disposed of. */
  lose(reason: unknown): void {
    if (this.kept.aborted) return;
    const wasDeleted = isGone(reason) && this.#host.clock.monotonicMs() < this.#lostAtMs;
    this.#lastedUntilMs = wasDeleted ? Infinity : this.#lostAtMs;
    this.#lostAtMs = Infinity;
    this.#host.onDone(false);
    this.abort(reason);
  }

  /** Throws if the lease may have ended, unless its holder has revoked it in time. */
  throwIfLost(): void {
    this.#checkDeadline();
    if (!this.#isReleased) this.kept.throwIfAborted();
  }

  /**
   * Returns `error`, for a call for a lock to reject with. A timeout is final for the calls with
   * this lease's signal, but another call for the lock gets a new lease. The error is changed and
   * not copied, because programs compare it with the signal's reason.
   */
  failureOfLock(error: unknown): unknown {
    if (error !== this.kept.reason || !hasCode(error, 'STORE_TIMEOUT')) return error;
    // A waiter's own signal may have aborted with the timeout of another lease.
    if (this.#lastedUntilMs !== undefined) Reflect.set(error, 'retriable', true);
    return error;
  }

  revoke(): Promise<void> {
    this.#checkDeadline();
    const preparing = this.kept.aborted ? undefined : this.beforeRevoke?.();
    if (!this.kept.aborted) this.#isReleased = true;
    this.abort(finalError('STORE_STOPPED', `Lease ${this.leaseId} was released`));
    // One promise for all callers, so that a disposal handles a revocation that nothing awaits.
    this.#revoking ??= prepareRejection(this.#revoke(preparing), () => this.#host.clock);
    return this.#revoking;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.revoke();
    } catch (error) {
      // The lease expires by itself, and a rejection would hide the result of the caller's block.
      if (!isStoreError(error)) throw error;
    }
  }

  async #renew(firstSentMs: number): Promise<never> {
    const { kv, clock } = this.#host;
    const ttlMs = this.ttlSeconds * 1000;
    let sentMs = firstSentMs;
    const msUntil = (share: number): number =>
      Math.max(0, sentMs + ttlMs * share - clock.monotonicMs());
    for (;;) {
      this.kept.throwIfAborted();
      this.#lostAtMs = sentMs + ttlMs * LOST_AFTER;
      this.#cancelDeadline?.();
      this.#cancelDeadline = clock.after(msUntil(LOST_AFTER), () => {
        // A renewal's response may have arrived while the event loop was blocked.
        this.#cancelDeadline = clock.after(0, () => this.#timeOut());
      });
      await delay(clock, msUntil(RENEW_AFTER), this.kept);
      this.#checkDeadline();
      const renewal = await retryUntilAborted(clock, this.kept, () => {
        sentMs = clock.monotonicMs();
        return kv.keepAliveLease(this.leaseId);
      });
      if (renewal.ttlSeconds === 0) throw notFound(this.leaseId);
    }
  }

  #checkDeadline(): void {
    if (!this.kept.aborted && this.#host.clock.monotonicMs() >= this.#lostAtMs) this.#timeOut();
  }

  #timeOut(): void {
    const message = `Lease ${this.leaseId} is lost: no renewal succeeded within its TTL`;
    const causes = 'The store may be unreachable or without a quorum, or this process was paused';
    this.lose(finalError('STORE_TIMEOUT', `${message} of ${this.ttlSeconds} s. ${causes}`));
  }

  async #revoke(preparing: Promise<void> | undefined): Promise<void> {
    let hasEnded = true;
    try {
      if (preparing !== undefined) await preparing;
      await retryUnknown(() => this.#host.kv.revokeLease(this.leaseId));
    } catch (error) {
      if (hasCode(error, 'STORE_LEASE_NOT_FOUND')) return;
      hasEnded = false;
      this.#revoking = undefined;
      throw error;
    } finally {
      this.#host.onDone(hasEnded);
    }
  }
}

/** Whether the store has reported the lease or its key as missing. */
export function isGone(reason: unknown): boolean {
  return hasCode(reason, 'STORE_KEY_NOT_FOUND') || hasCode(reason, 'STORE_LEASE_NOT_FOUND');
}

/** The error of a lease that the store no longer has. */
export function notFound(leaseId: string): StoreError {
  return storeError('STORE_LEASE_NOT_FOUND', `Lease ${leaseId} is lost: it expired or was revoked`);
}
