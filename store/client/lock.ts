/**
 * A lock: an entry in the queue of `store/lock`, on a lease of its own. Releasing revokes that
 * lease, so a write of the entry that is still in flight cannot take effect afterwards.
 */
import { checkFields, SIGNAL } from '../../base/arguments/check-fields';
import { onAbort } from '../../base/async/abortable';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { delay, type Clock } from '../../base/ports/clock';
import { storeError, type StoreError } from '../errors';
import { asRange, isInRange } from '../key-range';
import type { Compare, Operation, Revision, Txn, TxnResult } from '../kv';
import {
  awaitRemoval,
  enqueue,
  fenceOf,
  isQueued,
  leaseIdOf,
  type QueueEntry,
  type Waiters,
} from '../lock';
import { LIFELONG_TTL_SECONDS, LOCK_TTL_SECONDS } from '../limits';
import type { AbortableKvClient } from '../wire';
import { asBuffer } from './buffers';
import { toBytes } from './keys';
import type { RenewedLease } from './lease';
import type { Leases, LockTracker } from './leases';
import { INTEGER } from './options';
import { retryUntilAborted } from './retry';

/** How long a failed acquisition waits for the removal of its entry before it rejects. */
const CLEANUP_MS = 1_000;

/** Options of a lock or a campaign. */
export interface LockOptions {
  /**
   * How long the lock outlives a holder that has crashed or is blocked; 15 by default. In a shared
   * directory, the lock by default lasts while its process lives.
   */
  readonly ttlSeconds?: number;
  /** Cancels the wait. It has no effect once the lock is held. */
  readonly signal?: AbortSignal;
}

/** What the holder of a lock and the leader of an election have in common. */
export interface Ownership {
  /** `NAME/LEASE`. */
  readonly key: Buffer;
  /** Keys that are put with this lease are deleted when the lock is released or expires. */
  readonly leaseId: string;
  /** Greater than that of every earlier holder, so another system can reject their requests. */
  readonly fencingRevision: Revision;
  /** A comparison for `txn`, which holds only until the lock is released or lost. */
  readonly fence: Compare;
  /** Aborts when the lock is lost or released, or the client closes. Its reason says which. */
  readonly signal: AbortSignal;
  /** Releases the lock, and does not reject if the store is unavailable. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A lock that was acquired. */
export interface Lock extends Ownership {
  /** Idempotent. If it rejects, the lock will expire. */
  release(): Promise<void>;
}

/** What locks and elections need of their client. */
export interface LockHost {
  readonly kv: AbortableKvClient;
  readonly clock: Clock;
  readonly leases: Leases;
  readonly waiters: Waiters;
  readonly lockTracker?: LockTracker | undefined;
}

/** An entry and the lease that keeps it. */
export interface Claim {
  readonly entry: QueueEntry;
  readonly lease: RenewedLease;
}

/** A checked request for a lock. */
export interface LockRequest extends LockOptions {
  readonly name: Uint8Array;
  readonly value: Uint8Array;
}

/** Checks and encodes the name of a lock or an election. */
export function toName(caller: string, name: unknown): Uint8Array {
  const bytes = toBytes(caller, 'name', name);
  // Its queue would be every key that starts with a slash.
  if (bytes.length === 0) throw new TypeError(`${caller}: "name" must not be empty`);
  return bytes;
}

/** Checks the arguments of a lock. */
export function toLockRequest(caller: string, name: unknown, given: LockOptions): LockRequest {
  const options = checkFields(caller, given, { ttlSeconds: INTEGER, signal: SIGNAL });
  return { ...options, name: toName(caller, name), value: EMPTY_BYTES };
}

/** Waits for the lock. */
export function acquire(host: LockHost, request: LockRequest): Promise<Claim> {
  return enter(host, request, (claim) => awaitGrant(host, request.name, claim));
}

/** Takes the lock if no other client holds it or waits for it. */
export async function tryAcquire(host: LockHost, request: LockRequest): Promise<Claim | undefined> {
  const { claim, isFirst } = await enter(host, request, async (claim) => ({
    claim,
    isFirst: await host.waiters.isFirst(request.name, claim.entry),
  }));
  if (isFirst) return claim;
  await claim.lease[Symbol.asyncDispose]();
  return undefined;
}

/** What the caller receives once its claim is first in the queue. */
export function ownershipOf({ entry, lease }: Claim): Ownership {
  return {
    key: asBuffer(entry.key),
    leaseId: lease.leaseId,
    fencingRevision: entry.createRevision,
    fence: fenceOf(entry),
    signal: lease.signal,
    [Symbol.asyncDispose]: () => lease[Symbol.asyncDispose](),
  };
}

/** Turns a claim that is first in the queue into a `Lock`. */
export function lockOf(claim: Claim): Lock {
  return { ...ownershipOf(claim), release: () => claim.lease.revoke() };
}

/** The leases whose locks operations could delete. Undefined for any, if one deletes a range. */
export function leasesAtRisk(operations: readonly Operation[]): string[] | undefined {
  const ranges = operations.flatMap((each) => (each.kind === 'deleteRange' ? [each.range] : []));
  return ranges.every((each) => 'key' in each)
    ? ranges.map(({ key }) => leaseIdOf(key))
    : undefined;
}

/** Whether the branch of a transaction that ran has deleted keys of a range with this key. */
export function hasDeleted(txn: Txn, result: TxnResult, key: Uint8Array | undefined): boolean {
  return (result.succeeded ? txn.success : txn.failure).some((operation, i) => {
    const own = result.results[i];
    if (operation.kind === 'txn')
      return own?.kind === 'txn' && hasDeleted(operation.txn, own.result, key);
    if (operation.kind !== 'deleteRange' || own?.kind !== 'deleteRange') return false;
    return own.deleted > 0 && key !== undefined && isInRange(key, asRange(operation.range));
  });
}

/** The failure of an entry that was deleted by another client, or together with its lease. */
export function deleted({ key }: QueueEntry): StoreError {
  const message = `Lock ${asBuffer(key).toString()} is lost: its key was deleted`;
  return storeError('STORE_KEY_NOT_FOUND', message);
}

/** Resolves with the failure of an entry that no longer exists. */
export async function findLoss(
  { kv }: LockHost,
  { entry }: Claim,
): Promise<StoreError | undefined> {
  return (await isQueued(kv, entry)) ? undefined : deleted(entry);
}

/** Runs `wait` on a new lease, which the signal aborts meanwhile. A failure revokes the lease. */
export async function onLockLease<T>(
  host: LockHost,
  { ttlSeconds, signal }: LockOptions,
  wait: (lease: RenewedLease) => Promise<T>,
): Promise<T> {
  const lease = await grantFor(host, ttlSeconds, signal);
  const stopListening = onAbort(signal, (reason) => lease.abort(reason));
  try {
    const result = await wait(lease);
    lease.signal.throwIfAborted();
    return result;
  } catch (error) {
    const cleanup = new AbortController();
    await Promise.race([
      lease[Symbol.asyncDispose](),
      delay(host.clock, CLEANUP_MS, cleanup.signal),
    ]);
    cleanup.abort();
    throw lease.failureOfLock(error);
  } finally {
    stopListening();
  }
}

/** Aborts the claim's signal when its entry is deleted. */
export function watchClaim({ kv, clock }: LockHost, { entry, lease }: Claim): void {
  retryUntilAborted(clock, lease.kept, () => awaitRemoval(kv, entry, lease.kept)).then(
    () => lease.lose(deleted(entry)),
    (error: unknown) => lease.lose(error),
  );
}

/** Resolves when the claim holds the lock: the queue `name` has no older entry. */
export async function awaitGrant(
  { kv, waiters }: LockHost,
  name: Uint8Array,
  claim: Claim,
): Promise<Claim> {
  const { entry, lease } = claim;
  await waiters.awaitTurn(name, entry, lease.signal);
  if (await isQueued(kv, entry)) return claim;
  throw deleted(entry);
}

/** A lease that does not expire is safe only if the store ends it when this process dies. */
async function grantFor(
  { leases, lockTracker }: LockHost,
  ttlSeconds: number | undefined,
  signal: AbortSignal | undefined,
): Promise<RenewedLease> {
  if (ttlSeconds === undefined && lockTracker?.register() === true) {
    const lease = await leases.grant(LIFELONG_TTL_SECONDS, signal, lockTracker);
    if (lease.isTracked) return lease;
    await lease[Symbol.asyncDispose]();
  }
  return leases.grant(ttlSeconds ?? LOCK_TTL_SECONDS, signal, lockTracker);
}

/** Joins the queue and runs `decide`, through failovers. On a failure it leaves the queue. */
function enter<T>(
  host: LockHost,
  request: LockRequest,
  decide: (claim: Claim) => Promise<T>,
): Promise<T> {
  const { name, value } = request;
  return onLockLease(host, request, async (lease) => {
    const retry = <R>(send: () => Promise<R>): Promise<R> =>
      retryUntilAborted(host.clock, lease.signal, send);
    const entry = await retry(() => enqueue(host.kv, { name, value, leaseId: lease.leaseId }));
    watchClaim(host, { entry, lease });
    return retry(() => decide({ entry, lease }));
  });
}
