/**
 * The lease calls. Times come from the leader, which alone measures them (S46). Keys come from this
 * member's own state, because they may be too many for a message between members.
 */
import { authRefused, KeySet } from '../../auth';
import type { LeaseList, LeaseRenewal, LeaseTimeToLive, Revision } from '../../kv';
import type { LeaseKeysOptions, RenewalOptions, ServedLeases, ServedStore } from '../../wire';
import type { LeaseKeeper } from './lease-keeper';

/** A call on the leader. */
export type LeaseCall<T> = (clocks: ServedLeases) => Promise<T>;

type LocalState = Pick<ServedStore, 'attachedKeys' | 'auth' | 'currentRevision' | 'localRevision'>;

/** The sources of lease responses. */
export interface LeaderLeasesOptions {
  readonly keeper: LeaseKeeper;
  readonly revision: () => Revision;
  readonly store: LocalState;
}

/** Serves lease calls from this member's own timers, or fails with `RAFT_NOT_LEADER`. */
export class LeaderLeases implements ServedLeases {
  readonly #options: LeaderLeasesOptions;

  constructor(options: LeaderLeasesOptions) {
    this.#options = options;
  }

  keepAliveLease(leaseId: string, options?: RenewalOptions): Promise<LeaseRenewal> {
    const { keeper, store } = this.#options;
    if (options?.isUnchecked !== true) return keeper.renew(leaseId);
    return keeper.renew(leaseId, () => {
      if (!store.auth().isEnabled || options.authRevision === store.auth().revision) return;
      throw authRefused('userNameEmpty', 'authentication was enabled');
    });
  }

  leaseTimeToLive(leaseId: string, options?: LeaseKeysOptions): Promise<LeaseTimeToLive> {
    const { keeper, revision, store } = this.#options;
    if (options?.firstOutside) return this.#firstOutside(leaseId, options.firstOutside);
    return withLocalKeys(store, { ...options, leaseId }, async () => {
      const left = (await keeper.timeLeft(leaseId)) ?? { ttlSeconds: 0, remainingSeconds: -1 };
      return { revision: revision(), leaseId, ...left, keys: [] };
    });
  }

  async leaseList(): Promise<LeaseList> {
    const leaseIds = await this.#options.keeper.list();
    return { revision: this.#options.revision(), leaseIds };
  }

  /**
   * Finds a key of the lease outside `ranges`, for a renewal: it awaits no apply, and has no times.
   */
  #firstOutside(leaseId: string, { ranges }: Pick<KeySet, 'ranges'>): Promise<LeaseTimeToLive> {
    const { keeper, revision, store } = this.#options;
    const except = new KeySet(ranges);
    return keeper.checkKeys(leaseId, async (unapplied) => {
      const key = unapplied.find((each) => except.rangeOf(each) === undefined);
      const keys = key ? [key] : await store.attachedKeys(leaseId, { except, bytesMax: 0 });
      return { revision: revision(), leaseId, ttlSeconds: 0, remainingSeconds: 0, keys };
    });
  }
}

/** Reads the keys before the time, or a lease that ends between would seem alive and empty. */
export async function withLocalKeys(
  store: LocalState,
  { leaseId, withKeys = false, page }: LeaseKeysOptions & { readonly leaseId: string },
  timeToLive: () => Promise<LeaseTimeToLive>,
): Promise<LeaseTimeToLive> {
  if (!withKeys) return timeToLive();
  await store.currentRevision();
  // The keys are those of this revision, or of a batch that is being applied.
  const revision = store.localRevision();
  const keys = await store.attachedKeys(leaseId, page);
  const lease = await timeToLive();
  return lease.remainingSeconds < 0 ? lease : { ...lease, revision, keys };
}
