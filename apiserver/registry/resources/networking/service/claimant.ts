/**
 * Takes and releases the claims of one write of a Service.
 *
 * Several writes of one Service may rely on one claim, as a create does beside the deletion of its
 * predecessor. So a write that requests a value counts itself in the claim until it has ended, and
 * a claim is released only if it counts no write and its Service does not hold the value. The count
 * of a write that crashed expires when the claim is no longer recent.
 */
import type { KubernetesObject } from '../../../../machinery/object';
import { isApiError } from '../../../../machinery/status';
import type { StoredObject, WriteOptions } from '../../../../storage';
import type { ClaimingWrite } from '../../../claims';
import { withMetadata } from '../../../object-meta';
import type { ClaimRepair } from './claim-repair';
import { isClaimOf, isServiceClaim, withWrites, type ClaimStore } from './claim-store';

/** Where claims and their owners are stored. */
export interface ClaimantParts {
  readonly store: ClaimStore;
  readonly repair: ClaimRepair;
}

const none = { uid: undefined, resourceVersion: undefined };
const taken = new Error('the claim is that of another service or write');

/** The holder of one write's claims. */
export class Claimant {
  readonly #parts: ClaimantParts;
  readonly #options: WriteOptions;
  /** The Service for which each value was claimed. A generated name can change between attempts. */
  readonly #claimed = new Map<string, KubernetesObject>();
  /** The claims that count this write. */
  readonly #counted = new Set<string>();
  /** Once set, no further value waits for the store's timeout. */
  #isStoreUnavailable = false;

  constructor(parts: ClaimantParts, { isDryRun, isTrial = false, signal }: ClaimingWrite) {
    this.#parts = parts;
    this.#options = { dryRun: isDryRun || isTrial, signal };
  }

  /** The values that this write has claimed. */
  names(): readonly string[] {
    return [...this.#claimed.keys()];
  }

  /** Claims a value that no other write knows of. Returns false if it has a claim. */
  draw(name: string, service: KubernetesObject): Promise<boolean> {
    return this.#create(name, service, 0);
  }

  /** Claims a value that the client has named. Returns false if it is taken. */
  async request(name: string, service: KubernetesObject): Promise<boolean> {
    if (!(await this.#create(name, service, 1)) && !(await this.#join(name, service))) return false;
    this.#counted.add(name);
    return true;
  }

  /**
   * Ends the write's reliance on a value, and releases the claim if nothing else needs it. `owner`
   * is the Service that held the value, if this write did not claim it.
   */
  async settle(name: string, owner: KubernetesObject | undefined, isKept: boolean): Promise<void> {
    if (this.#isStoreUnavailable) return;
    const service = this.#claimed.get(name) ?? owner;
    const isCounted = this.#counted.delete(name);
    try {
      if (isCounted) await this.#leave(name, service);
      // A deletion may have passed over the claim while it counted this write.
      if (isCounted || !isKept) await this.#release(name, service);
    } catch (error) {
      if (error === taken) return;
      // The write itself is finished, and a later request for the value takes over a leaked claim.
      if (!isApiError(error)) throw error;
      this.#isStoreUnavailable = error.code > 500;
    }
  }

  async #create(name: string, service: KubernetesObject, writes: number): Promise<boolean> {
    const { store, repair } = this.#parts;
    await repair.ensure();
    const claim = withWrites(store.newClaim(name, service), writes);
    try {
      await store.storageOf(name).create(name, claim, this.#options);
    } catch (error) {
      if (isApiError(error, 'AlreadyExists')) return false;
      throw error;
    }
    this.#claimed.set(name, service);
    return true;
  }

  /** Shares the claim of the same Service, or replaces one that was left behind. */
  async #join(name: string, service: KubernetesObject): Promise<boolean> {
    const { store } = this.#parts;
    const replace = async (current: StoredObject | undefined) => {
      const claim = current?.object;
      const isOwn = claim !== undefined && (await this.#isOwn(name, claim, service));
      if (claim !== undefined && !isOwn && (await this.#isTaken(name, claim, service))) throw taken;
      const counted = claim !== undefined && isClaimOf(claim, service) ? store.writesOf(claim) : 0;
      const others = isOwn && this.#counted.has(name) ? Math.max(counted - 1, 0) : counted;
      return { object: withWrites(store.newClaim(name, service), others + 1) };
    };
    try {
      await store.storageOf(name).guaranteedUpdate(name, none, replace, this.#options);
    } catch (error) {
      if (error === taken) return false;
      throw error;
    }
    this.#claimed.set(name, service);
    return true;
  }

  /** Whether this write made the claim, perhaps under a generated name that it has given up. */
  async #isOwn(name: string, claim: KubernetesObject, service: KubernetesObject): Promise<boolean> {
    if (!isClaimOf(claim, this.#claimed.get(name))) return false;
    return isClaimOf(claim, service) || !(await this.#parts.store.isUsed(name, claim));
  }

  /** Whether the claim belongs to another object that holds the value or may be about to. */
  async #isTaken(
    name: string,
    claim: KubernetesObject,
    service: KubernetesObject,
  ): Promise<boolean> {
    const { store } = this.#parts;
    // Two servers may create the same Service at once; the Service's own write picks the winner.
    // Kubernetes rejects the address of a Service that exists, before it notices the name.
    if (isClaimOf(claim, service)) return store.isUsed(name, claim);
    return store.isRecent(claim) || !isServiceClaim(claim) || store.isUsed(name, claim);
  }

  async #leave(name: string, service: KubernetesObject | undefined): Promise<void> {
    const { store } = this.#parts;
    await store.storageOf(name).guaranteedUpdate(name, none, (current) => {
      if (current === undefined || !isClaimOf(current.object, service)) throw taken;
      const claim = withMetadata(current.object, { resourceVersion: undefined });
      const object = withWrites(claim, Math.max(store.writesOf(claim) - 1, 0));
      return Promise.resolve({ object });
    });
  }

  async #release(name: string, service: KubernetesObject | undefined): Promise<void> {
    const { store } = this.#parts;
    await store.storageOf(name).delete(name, none, async ({ object: claim }) => {
      if (!isClaimOf(claim, service) || store.writesOf(claim) > 0) throw taken;
      if (await store.isUsed(name, claim)) throw taken;
    });
  }
}
