/** The service `Lease`. */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Cancel } from '../../../base/ports/clock';
import { STORE_LIMITS } from '../../limits';
import type { Access } from '../access';
import { onDuplex, onUnary, type Call, type Implementation, type Receiver } from '../grpc';
import { Lease, type Of } from '../proto';
import { refusal } from '../refusals';
import { headerOf, type ServedMember } from '../served-member';
import type { UserStore } from '../../wire';

type KeepAliveRequest = Of<typeof Lease.keepAlive.request>;
type KeepAliveResponse = Of<typeof Lease.keepAlive.response>;

/** Concurrent renewals per stream. */
const RENEWALS_MAX = 256;
/** How long a response waits for earlier ones, whose leases may be waiting for their revokes. */
const ORDER_MS = 250;

/** Implements the `Lease` service on a member's store. */
export function leaseCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [
    onUnary(Lease.grant, async ({ ttl, leaseId: chosen }, call) => {
      if (ttl > STORE_LIMITS.leaseTtlSecondsMax) throw refusal('leaseTtlTooLarge');
      // The store raises a short TTL to its minimum. etcd does so for zero and negative ones too.
      const granted = await access.storeOf(call).grantLease(Math.max(1, ttl), {
        trace: call.trace,
        ...(chosen !== NO_ID && { leaseId: chosen }),
      });
      const { revision, leaseId, ttlSeconds } = granted;
      return { header: headerOf(member, revision), leaseId, ttl: ttlSeconds };
    }),
    onUnary(Lease.revoke, async ({ leaseId }, call) => {
      const { revision } = await access.storeOf(call).revokeLease(leaseId, { trace: call.trace });
      return { header: headerOf(member, revision) };
    }),
    onDuplex(Lease.keepAlive, (call) => new KeepAlives(member, call, access.storeOf(call))),
    onUnary(Lease.timeToLive, async ({ leaseId, keys: withKeys }, call) => {
      const { revision, ...lease } = await access
        .storeOf(call)
        .leaseTimeToLive(leaseId, { withKeys });
      const { remainingSeconds: ttl, ttlSeconds: grantedTtl, keys } = lease;
      return { header: headerOf(member, revision), leaseId, ttl, grantedTtl, keys };
    }),
    onUnary(Lease.leases, async (_, call) => {
      const { revision, leaseIds } = await access.storeOf(call).leaseList();
      const leases = leaseIds.map((leaseId) => ({ leaseId }));
      return { header: headerOf(member, revision), leases };
    }),
  ];
}

/**
 * Serves a keep-alive stream, responding in request order unless that takes long. A client renews
 * all its leases on one stream, so renewals run concurrently and share the round that confirms
 * leadership.
 */
class KeepAlives implements Receiver<KeepAliveRequest> {
  readonly #member: ServedMember;
  readonly #call: Call<KeepAliveResponse>;
  readonly #store: UserStore;
  #inFlight = 0;
  /** Resolves when all requests so far have their responses. */
  #answered: Promise<void> = Promise.resolve();

  constructor(member: ServedMember, call: Call<KeepAliveResponse>, store: UserStore) {
    this.#member = member;
    this.#call = call;
    this.#store = store;
  }

  receive({ leaseId }: KeepAliveRequest): Promise<void> | undefined {
    this.#inFlight += 1;
    const sent = this.#answer(leaseId, this.#answered);
    this.#answered = Promise.all([this.#answered, sent]).then(() => undefined);
    this.#answered.catch((error: unknown) => this.#call.end(error));
    return this.#inFlight < RENEWALS_MAX ? undefined : sent;
  }

  finished(): void {
    // After a failure, the call has already ended.
    this.#answered.then(
      () => this.#call.end(),
      () => undefined,
    );
  }

  drained(): void {
    // The pump resumes reading on its own, and pending responses are small.
  }

  closed(): void {
    // Renewals in flight need no cancellation.
  }

  async #answer(leaseId: string, before: Promise<void>): Promise<void> {
    const trace = this.#call.trace?.next();
    const renewal = this.#store.keepAliveLease(leaseId);
    // A failure surfaces below, after the earlier responses are sent.
    await renewal.catch(() => {
      // The stream's own trace gets the error, and counts the rejection.
      trace?.end('failed');
      return before;
    });
    trace?.end('ok');
    const { revision, ttlSeconds } = await renewal;
    let cancel: Cancel | undefined;
    const isLate = new Promise<void>((end) => (cancel = this.#member.clock.after(ORDER_MS, end)));
    await Promise.race([before, isLate]).finally(cancel);
    this.#call.send({ header: headerOf(this.#member, revision), leaseId, ttl: ttlSeconds });
    this.#inFlight -= 1;
  }
}
