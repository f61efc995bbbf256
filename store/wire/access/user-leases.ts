/**
 * Authorizes the lease calls that never reach the log, so that apply cannot check them (S51).
 *
 * The leader trusts the member that forwards them. That member therefore catches up first, as for
 * a linearizable read, and then has the leader's users, roles and keys.
 */
import { hasCode } from '../../../base/error';
import type { KeySet, Rights } from '../../auth';
import type { LeaseList, LeaseRenewal, LeaseTimeToLive } from '../../kv';
import type { LeaseKeysOptions, ServedLeases, ServedStore } from '../server/watch-source';

/** Rejects unless the caller has full access, or is a user whose permissions satisfy `need`. */
type Admit = (need: (rights: Rights) => boolean) => Promise<void>;

/** The calls of `clocks`, for one caller. */
export class UserLeases implements ServedLeases {
  readonly #store: ServedStore;
  readonly #clocks: ServedLeases;
  readonly #admit: Admit;

  constructor(store: ServedStore, clocks: ServedLeases, admit: Admit) {
    this.#store = store;
    this.#clocks = clocks;
    this.#admit = admit;
  }

  /** A member that lags renews at once if it can, since the lease might expire meanwhile. */
  async keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    const { isEnabled, revision } = this.#store.auth();
    if (!isEnabled || (await this.#mayRenewByLocalRoles(leaseId))) {
      const authRevision = isEnabled ? revision : undefined;
      try {
        return await this.#clocks.keepAliveLease(leaseId, { isUnchecked: true, authRevision });
      } catch (error) {
        if (!hasCode(error, 'STORE_AUTH_REFUSED')) throw error;
      }
    }
    await this.authorize('writable', [leaseId]);
    return this.#clocks.keepAliveLease(leaseId);
  }

  async leaseTimeToLive(leaseId: string, options?: LeaseKeysOptions): Promise<LeaseTimeToLive> {
    await this.authorize('readable', options?.withKeys === true ? [leaseId] : []);
    const lease = await this.#clocks.leaseTimeToLive(leaseId, options);
    // Keys may have been attached, or permissions revoked, since the first check.
    await this.#admit((rights) => lease.keys.every((key) => rights.mayRead({ key })));
    return lease;
  }

  /** Requires read access to all keys attached to any lease. */
  async leaseList(): Promise<LeaseList> {
    await this.#admit(() => true);
    const list = await this.#clocks.leaseList();
    await this.authorize('readable', list.leaseIds);
    return list;
  }

  /** Rejects a caller that is no user, or lacks this access to any key of these leases. */
  async authorize(access: 'readable' | 'writable', leaseIds: readonly string[]): Promise<void> {
    await this.#store.currentRevision();
    const except = await this.#granted(access);
    if (except === undefined) return;
    for (const leaseId of leaseIds) {
      const forbidden = await this.#store.attachedKeys(leaseId, { except, bytesMax: 0 });
      await this.#admit(() => forbidden.length === 0);
    }
  }

  async #mayRenewByLocalRoles(leaseId: string): Promise<boolean> {
    const granted = await this.#granted('writable');
    if (granted === undefined) return true;
    const options = { withKeys: true, firstOutside: granted };
    const { keys } = await this.#clocks.leaseTimeToLive(leaseId, options);
    return keys.every((key) => granted.rangeOf(key) !== undefined);
  }

  /** The keys that the caller may access; undefined for a caller with full access. */
  async #granted(access: 'readable' | 'writable'): Promise<KeySet | undefined> {
    let granted: KeySet | undefined;
    await this.#admit((rights) => {
      granted = rights[access];
      return true;
    });
    return granted;
  }
}
