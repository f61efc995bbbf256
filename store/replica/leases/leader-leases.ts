/** The lease calls as the leader serves them. Other members fail with `RAFT_NOT_LEADER`. */
import type { LeaseClocks, LeaseList, LeaseRenewal, LeaseTimeToLive, Revision } from '../../kv';
import type { LeaseKeeper } from './lease-keeper';

/** The sources of lease responses. */
export interface LeaderLeasesOptions {
  readonly keeper: LeaseKeeper;
  readonly revision: () => Revision;
  readonly attachedKeys: (leaseId: string) => Promise<readonly Uint8Array[]>;
}

/** Serves lease calls from this member's own timers, without forwarding. */
export class LeaderLeases implements LeaseClocks {
  readonly #options: LeaderLeasesOptions;

  constructor(options: LeaderLeasesOptions) {
    this.#options = options;
  }

  keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    return this.#options.keeper.renew(leaseId);
  }

  async leaseTimeToLive(
    leaseId: string,
    { withKeys = false }: { readonly withKeys?: boolean } = {},
  ): Promise<LeaseTimeToLive> {
    const { keeper, revision, attachedKeys } = this.#options;
    const left = await keeper.timeLeft(leaseId);
    const none = { ttlSeconds: 0, remainingSeconds: -1 };
    const header = { revision: revision(), leaseId };
    const keys = withKeys && left !== undefined ? await attachedKeys(leaseId) : [];
    return { ...header, ...(left ?? none), keys };
  }

  async leaseList(): Promise<LeaseList> {
    const leaseIds = await this.#options.keeper.list();
    return { revision: this.#options.revision(), leaseIds };
  }
}
