/** Grants the leases of one client, and ends them and their locks' callbacks when it closes. */
import { abortable } from '../../base/async/abortable';
import { delay, type Clock } from '../../base/ports/clock';
import type { StoreError } from '../errors';
import type { LeaseGrant } from '../kv';
import { LIFELONG_TTL_SECONDS } from '../limits';
import { retryUnknown } from './retry';
import { Section, type HeldLock } from './section';
import { isGone, notFound, RENEW_AFTER, RenewedLease, type LeaseStore } from './lease';

/** With the 2 s that `openStore` allows for revocations, this fits Docker's 10 s after SIGTERM. */
const CALLBACKS_MS = 5_000;

/** Has a store revoke the leases of this process's locks when the process dies. */
export interface LockTracker {
  /** Whether the store will notice that death. It is called before a lifelong lease is granted. */
  register(): boolean;
  /** Returns what to call once the client is done with the lease; undefined after a failure. */
  track(leaseId: string): ((needsRevoke: boolean) => void) | undefined;
}

/** The leases of one client. */
export class Leases {
  readonly #kv: LeaseStore;
  readonly #clock: Clock;
  /** Renewed, or with a revocation in flight. */
  readonly #open = new Set<RenewedLease>();
  /** By the id of their lease. */
  readonly #running = new Map<string, Section>();
  #closedBy: StoreError | undefined;

  constructor(kv: LeaseStore, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
  }

  /** Grants a lease and starts to renew it. */
  async grant(
    ttlSeconds: number,
    signal?: AbortSignal,
    tracker?: LockTracker,
  ): Promise<RenewedLease> {
    signal?.throwIfAborted();
    const granting = this.#start(ttlSeconds, tracker);
    return abortable(granting, signal).catch((error: unknown) => {
      granting.then((abandoned) => abandoned.revoke()).catch(() => undefined);
      throw error;
    });
  }

  /** Runs `work`, and rejects if the lock was lost before it returned. `drain` waits for it. */
  async hold<T>(lease: RenewedLease, lock: HeldLock, work: () => T): Promise<Awaited<T>> {
    if (lease.signal.aborted) throw lease.failureOfLock(lease.signal.reason);
    const section = new Section(lease, lock, this.#clock);
    this.#running.set(lease.leaseId, section);
    lease.beforeRevoke = () => section.inspect();
    try {
      const result = await work();
      const isOwnAct = section.isGivenUp && isGone(lease.kept.reason);
      if (!isOwnAct) lease.throwIfLost();
      await section.throwIfDeleted();
      return result;
    } catch (error) {
      throw this.#closedBy === undefined ? lease.failureOfLock(error) : error;
    } finally {
      lease.beforeRevoke = undefined;
      this.#running.delete(lease.leaseId);
      section.finished.resolve();
    }
  }

  /** Passes on a write, and notes the held locks that its result `ends`: of `leaseIds`, or any. */
  ending<R>(
    write: Promise<R>,
    leaseIds: readonly string[] | undefined,
    ends: (result: R, section: Section) => boolean,
  ): Promise<R> {
    if (this.#running.size === 0) return write;
    const sections =
      leaseIds?.flatMap((id) => this.#running.get(id) ?? []) ?? this.#running.values();
    const held = [...sections].filter(({ lease }) => !lease.kept.aborted);
    const noted = write.then((result) => {
      for (const section of held) section.isGivenUp ||= ends(result, section);
      return result;
    });
    for (const section of held) section.expect(noted);
    return noted;
  }

  /**
   * Sends a revocation. Its result cannot show whether a held lock's key was still there, so that
   * is read first.
   */
  async revoking<R>(leaseId: string, revoke: () => Promise<R>, signal?: AbortSignal): Promise<R> {
    const section = this.#running.get(leaseId);
    if (section === undefined || section.lease.kept.aborted) return revoke();
    let wasHeld = false;
    const revoked = abortable(section.readBeforeRevoke(), signal).then((loss) => {
      wasHeld = loss === undefined && !isGone(section.lease.kept.reason);
      return revoke();
    });
    return this.ending(revoked, [leaseId], () => wasHeld);
  }

  /** Aborts all signals, renews on while it waits for the callbacks of `hold`, and then closes. */
  async drain(reason: StoreError): Promise<void> {
    this.#closedBy ??= reason;
    for (const lease of this.#open) lease.notify(reason);
    if (this.#running.size > 0) {
      const finished = new AbortController();
      void Promise.all([...this.#running.values()].map((each) => each.finished.promise)).then(() =>
        finished.abort(),
      );
      await delay(this.#clock, CALLBACKS_MS, finished.signal);
    }
    this.close(reason);
  }

  /** Stops all renewals, and starts no new one. */
  close(reason: StoreError): void {
    this.#closedBy ??= reason;
    for (const lease of this.#open) lease.abort(reason);
  }

  /** Revokes all leases, as far as the store is available. */
  async revokeAll(): Promise<void> {
    await Promise.all([...this.#open].map((lease) => lease[Symbol.asyncDispose]()));
  }

  async #start(ttlSeconds: number, tracker: LockTracker | undefined): Promise<RenewedLease> {
    const { grant, sentMs } = await this.#grant(ttlSeconds);
    if (this.#closedBy !== undefined) {
      // A lifelong lease would never expire.
      await this.#kv.revokeLease(grant.leaseId).catch(() => undefined);
      throw this.#closedBy;
    }
    const untrack = tracker?.track(grant.leaseId);
    const lease: RenewedLease = new RenewedLease(grant, sentMs, {
      kv: this.#kv,
      clock: this.#clock,
      isTracked: untrack !== undefined,
      onDone: (hasEnded) => {
        if (this.#open.delete(lease)) untrack?.(!hasEnded && ttlSeconds === LIFELONG_TTL_SECONDS);
      },
    });
    this.#open.add(lease);
    return lease;
  }

  async #grant(ttlSeconds: number): Promise<{ grant: LeaseGrant; sentMs: number }> {
    const requestedMs = this.#clock.monotonicMs();
    const grant = await retryUnknown(() => this.#kv.grantLease(ttlSeconds));
    const grantedMs = this.#clock.monotonicMs();
    if (grantedMs - requestedMs < grant.ttlSeconds * 1000 * RENEW_AFTER) {
      return { grant, sentMs: requestedMs };
    }
    // After a wait for a connection or a leader, too little of the TTL is known to be left.
    const renewal = await this.#kv.keepAliveLease(grant.leaseId);
    if (renewal.ttlSeconds === 0) throw notFound(grant.leaseId);
    return { grant, sentMs: grantedMs };
  }
}
