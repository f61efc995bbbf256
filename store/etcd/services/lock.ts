/** Acquires a lock on behalf of an etcd client, for the `Lock` and `Election` services. */
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { NO_ID } from '../../../base/encoding/hex-id';
import { awaitTurn, dequeue, enqueue, isQueued, type QueueEntry } from '../../lock';
import { GrpcError } from '../grpc';
import { toGrpcError } from '../refusals';
import type { UserStore } from '../../wire';

/** The store and clock that acquiring a lock needs. */
export interface TurnParts {
  readonly store: Pick<
    UserStore,
    'get' | 'grantLease' | 'keepAliveLease' | 'list' | 'txn' | 'watch'
  >;
  readonly clock: Clock;
  readonly logger?: Pick<Logger, 'warn'> | undefined;
}

/** A client's request for a lock or an election. */
export interface WantedTurn {
  readonly name: Uint8Array;
  /** With `NO_ID`, a lease is granted and renewed for as long as the client waits. */
  readonly leaseId: string;
  readonly value?: Uint8Array;
  readonly signal: AbortSignal;
}

const OWN_LEASE_SECONDS = 60;

/** Joins the queue, and resolves once the client holds the lock. A failure leaves the queue. */
export async function takeTurn(parts: TurnParts, wanted: WantedTurn): Promise<QueueEntry> {
  const { store, clock } = parts;
  const { name, signal } = wanted;
  const waiting = new AbortController();
  const leaseId =
    wanted.leaseId === NO_ID ? (await store.grantLease(OWN_LEASE_SECONDS)).leaseId : wanted.leaseId;
  const renew = async (): Promise<void> => {
    for (;;) {
      await delay(clock, (OWN_LEASE_SECONDS * 1_000) / 3, waiting.signal);
      if (waiting.signal.aborted) return;
      await store.keepAliveLease(leaseId);
    }
  };
  // Without a leader renewals fail, but so does the wait, which reports the error.
  if (wanted.leaseId === NO_ID) renew().catch(() => undefined);
  let place: QueueEntry | undefined;
  try {
    place = await enqueue(store, { ...wanted, leaseId });
    await awaitTurn(store, name, place, signal, parts.logger);
    if (await isQueued(store, place)) return place;
    throw new GrpcError('unknown', 'mutex: session is expired');
  } catch (error) {
    // Otherwise later waiters would be blocked until this lease expires. If leaving fails too, the
    // caller gets the original error, but a bug is rethrown.
    if (place !== undefined) await dequeue(store, place).catch(toGrpcError);
    throw error;
  } finally {
    waiting.abort();
  }
}
