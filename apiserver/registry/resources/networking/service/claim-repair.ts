/**
 * Rebuilds claims from Services, once per server and before its first allocation. kube-apiserver
 * keeps node ports in a bitmap, so data that it wrote has Services without claims, and claims
 * without Services.
 *
 * Other servers may be writing meanwhile, so the lists only select candidates. Each change reads
 * the claim, then the Services, and is a compare-and-swap on the claim.
 */
import type { Flow, Work } from '../../../../../base/async/scheduler';
import type { Logger } from '../../../../../base/ports/logger';
import type { KubernetesObject } from '../../../../machinery/object';
import { isApiError } from '../../../../machinery/status';
import { wholeList, type Storage, type StoredObject } from '../../../../storage';
import { heldBy, isClaimOf, isManaged, isServiceClaim, type ClaimStore } from './claim-store';

type Repair = () => Promise<void>;

const CONCURRENT_WRITES = 32;
const none = { uid: undefined, resourceVersion: undefined };
const unchanged = new Error('the claim needs no repair');

/** Repairs the claims of all Services. */
export class ClaimRepair {
  readonly #store: ClaimStore;
  readonly #logger: Logger;
  readonly #flow: Flow;
  #pass: Promise<void> | undefined;

  constructor(store: ClaimStore, logger: Logger, flow: Flow) {
    this.#flow = flow;
    this.#store = store;
    this.#logger = logger;
  }

  /** Repairs at startup. After a failure, the next allocation tries again. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.ensure(signal);
    } catch (error) {
      if (signal.aborted) return;
      if (!isApiError(error)) throw error;
      this.#logger.warn('cannot rebuild the allocations of Services', { cause: error.message });
    }
  }

  /** Resolves once a pass has succeeded. Callers share a pass, so `signal` is the server's. */
  ensure(signal?: AbortSignal): Promise<void> {
    this.#pass ??= this.#repair(signal).catch((error: unknown) => {
      this.#pass = undefined;
      throw error;
    });
    return this.#pass;
  }

  async #repair(signal: AbortSignal | undefined): Promise<void> {
    const [services, addresses, ports] = await Promise.all([
      listAll(this.#store.services, signal),
      listAll(this.#store.addresses, signal),
      listAll(this.#store.nodePorts, signal),
    ]);
    const repairs = await this.#flow.run(this.#plan(services, addresses.concat(ports)), signal);
    while (repairs.length > 0) {
      await this.#flow.turn(signal);
      const batch = repairs.splice(0, CONCURRENT_WRITES);
      await Promise.all(batch.map((repair) => repair().catch(ignoreLostRace)));
    }
  }

  *#plan(services: readonly StoredObject[], stored: readonly StoredObject[]): Work<Repair[]> {
    const claims = new Map<string, KubernetesObject>();
    for (const { path, object } of stored) {
      claims.set(path, object);
      yield;
    }
    const used = new Set<string>();
    const repairs: Repair[] = [];
    for (const { object: service } of services) {
      for (const name of new Set(heldBy(service))) {
        used.add(name);
        const claim = claims.get(name);
        if (claim !== undefined && isClaimOf(claim, service)) continue;
        repairs.push(() => this.#assign(name, service));
      }
      yield;
    }
    for (const [name, claim] of claims) {
      yield;
      if (used.has(name) || !isManaged(name, claim) || this.#store.isRecent(claim)) continue;
      repairs.push(() => this.#releaseIfUnused(name, claim));
    }
    return repairs;
  }

  async #assign(name: string, service: KubernetesObject): Promise<void> {
    const claim = this.#store.newClaim(name, service);
    await this.#store.storageOf(name).guaranteedUpdate(name, none, async (current) => {
      if (current !== undefined && isClaimOf(current.object, service)) throw unchanged;
      if (!(await this.#store.isUsed(name, claim))) throw unchanged;
      if (current === undefined || !(await this.#isHeld(name, current))) return { object: claim };
      const { namespace = '', name: serviceName = '' } = service.metadata;
      this.#logger.warn('a cluster IP or node port is allocated twice; recreate the Service', {
        service: `${namespace}/${serviceName}`,
        value: name,
      });
      throw unchanged;
    });
    // If the Service was deleted just now, its deletion found no claim to release.
    await this.#releaseIfUnused(name, claim);
  }

  /** Deletes an unused claim. The uid precondition spares one that another write has taken over. */
  async #releaseIfUnused(name: string, { metadata }: KubernetesObject): Promise<void> {
    const preconditions = { ...none, uid: metadata.uid };
    await this.#store.storageOf(name).delete(name, preconditions, async (current) => {
      if (await this.#isHeld(name, current)) throw unchanged;
    });
  }

  async #isHeld(name: string, { object: claim }: StoredObject): Promise<boolean> {
    return !isServiceClaim(claim) || this.#store.isUsed(name, claim);
  }
}

function ignoreLostRace(error: unknown): void {
  if (error === unchanged || isApiError(error, 'NotFound') || isApiError(error, 'Conflict')) return;
  throw error;
}

async function listAll(
  storage: Storage,
  signal: AbortSignal | undefined,
): Promise<readonly StoredObject[]> {
  const request = { ...wholeList({ kind: 'consistent' }), ...(signal && { signal }) };
  const { items } = await storage.list(request);
  return items;
}
