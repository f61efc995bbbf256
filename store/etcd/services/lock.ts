/** Acquires a lock on behalf of an etcd client, for the `Lock` and `Election` services. */
import { delay, type Clock } from '../../../base/ports/clock';
import { NO_ID } from '../../../base/encoding/hex-id';
import { awaitTurn, dequeue, enqueue, isQueued, type QueueEntry } from '../../lock';
import { GrpcError } from '../grpc';
import { toGrpcError } from '../refusals';
import type { UserStore } from '../user-store';

/** What turns are taken in. */
export interface TurnParts {
  readonly store: Pick<
    UserStore,
    'get' | 'grantLease' | 'keepAliveLease' | 'list' | 'txn' | 'watch'
  >;
  readonly clock: Clock;
}

/** What a client stands in line for. */
export interface WantedTurn {
  readonly name: Uint8Array;
  /** `NO_ID`: one is granted, and renewed as long as the client waits. */
  readonly leaseId: string;
  readonly value?: Uint8Array;
  readonly signal: AbortSignal;
}

const OWN_LEASE_SECONDS = 60;

/** Stands in line and resolves when it is the client's turn; whoever leaves gives its place up. */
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
  // Without a leader there is no renewal, and no turn either: the wait fails by itself.
  if (wanted.leaseId === NO_ID) renew().catch(() => undefined);
  let place: QueueEntry | undefined;
  try {
    place = await enqueue(store, { ...wanted, leaseId });
    await awaitTurn(store, name, place, signal);
    if (await isQueued(store, place)) return place;
    throw new GrpcError('unknown', 'mutex: session is expired');
  } catch (error) {
    // Else all behind it would wait for nobody until its lease ends. If it cannot leave, the caller
    // still hears of what came first; but a bug is thrown again.
    if (place !== undefined) await dequeue(store, place).catch(toGrpcError);
    throw error;
  } finally {
    waiting.abort();
  }
}
