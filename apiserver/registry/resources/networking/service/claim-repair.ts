/**
 * Makes claims match Services that were stored without them: by kube-apiserver, which keeps node
 * ports in a bitmap, by `keelson undelete`, or by earlier releases, which also leaked claims.
 *
 * Lists and watches only select the values to check. Each change is a transaction that depends on
 * the claim and the Services as they were then read.
 */
import { inParallel } from '../../../../../base/async/in-parallel';
import type { Flow, Work } from '../../../../../base/async/scheduler';
import { delay, type Clock } from '../../../../../base/ports/clock';
import type { Logger } from '../../../../../base/ports/logger';
import { isStoreError } from '../../../../../store/index';
import type { KubernetesObject } from '../../../../machinery/object';
import { isApiError } from '../../../../machinery/status';
import {
  decodableList,
  followObjects,
  isDecodeFailure,
  type Storage,
  type StoredObject,
} from '../../../../storage';
import { heldBy, isHidden, isManaged, ownerOf } from './claim';
import { remove, type ClaimState, type ClaimStore, type ServiceState } from './claim-store';
import { Holders } from './holders';

/** What the repair reads and writes. */
export interface ClaimRepairOptions {
  readonly store: ClaimStore;
  readonly services: Storage;
  /** The storages of IPAddresses and of the claims on node ports. */
  readonly claims: readonly Storage[];
  /**
   * How long a claim without a Service must stay unchanged before it is deleted. kube-apiserver
   * writes the claim first, so this must far exceed the time after which it gives up a request.
   */
  readonly unusedMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly flow: Flow;
}

const CHECKS_AT_ONCE = 32;
const RETRY_MS = 10_000;

/** Repairs the claims of all Services. */
export class ClaimRepair {
  readonly #options: ClaimRepairOptions;
  readonly #holders = new Holders();
  #firstPass: Promise<void> | undefined;
  readonly #toCheck = new Set<string>();
  #hasChecks: PromiseWithResolvers<void> = Promise.withResolvers();
  /** The claims that were found without a Service, and their revisions. */
  readonly #unused = new Map<string, number>();
  #hasUnused: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(options: ClaimRepairOptions) {
    this.#options = options;
  }

  /** Repairs all claims, and then those of each Service that changes, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const wake = (): void => [this.#hasChecks, this.#hasUnused].forEach((each) => each.resolve());
    signal.addEventListener('abort', wake, { once: true });
    await this.#retried(() => this.ensure(signal), signal);
    const sink = (path: string, service: KubernetesObject | undefined): void =>
      this.check(this.#holders.set(path, heldBy(service)));
    const feed = { storage: this.#options.services, sink, filled: () => undefined };
    await Promise.all([
      followObjects(this.#options, feed, signal),
      this.#checkQueued(signal),
      this.#releaseUnused(signal),
    ]);
  }

  /** Resolves once every stored Service has had its claims. Callers share a pass. */
  ensure(signal?: AbortSignal): Promise<void> {
    this.#firstPass ??= this.#repairAll(signal).catch((error: unknown) => {
      this.#firstPass = undefined;
      throw error;
    });
    return this.#firstPass;
  }

  /** Has the claims on these values checked soon. */
  check(values: Iterable<string>): void {
    for (const value of values) this.#toCheck.add(value);
    if (this.#toCheck.size > 0) this.#hasChecks.resolve();
  }

  /** The Services that hold a value now, of its claim's owner and those that the watch has seen. */
  async holdersOf({ value, object }: ClaimState): Promise<readonly ServiceState[]> {
    return (await this.#candidates(value, ownerOf(object))).filter(({ held }) => held.has(value));
  }

  /** Whether the watch has seen that the claim's Service holds its value, and no other does. */
  isSound({ value, object }: ClaimState): boolean {
    const [first, second] = this.#holders.of(value);
    if (first === undefined) return object === undefined;
    return first === ownerOf(object) && second === undefined && !isHidden(object);
  }

  #candidates(value: string, owner: string | undefined): Promise<ServiceState[]> {
    const paths = new Set([...(owner === undefined ? [] : [owner]), ...this.#holders.of(value)]);
    return Promise.all([...paths].map((path) => this.#options.store.service(path)));
  }

  async #repairAll(signal: AbortSignal | undefined): Promise<void> {
    const { services, claims, flow } = this.#options;
    const request = { ...decodableList({ kind: 'consistent' }), ...(signal && { signal }) };
    const lists = await Promise.all([services, ...claims].map((each) => each.list(request)));
    const [stored = [], ...claimed] = lists.map(({ items }) => items);
    const values = await flow.run(this.#mismatches(stored, claimed.flat()), signal);
    await this.#each(values, signal, (value) =>
      this.#repair(value).catch((error: unknown) => {
        if (!isApiError(error) || !isDecodeFailure(error.message)) throw error;
        // An undecodable Service keeps its claims, until it is replaced or deleted.
        this.check([value]);
      }),
    );
  }

  *#mismatches(
    services: readonly StoredObject[],
    claims: readonly StoredObject[],
  ): Work<ReadonlySet<string>> {
    const values = new Set<string>();
    for (const { path, object } of services) {
      const held = heldBy(object);
      this.#holders.set(path, held);
      for (const value of held) values.add(value);
      yield;
    }
    for (const { path: value, object } of claims) {
      if (this.isSound({ ...this.#options.store.unclaimed(value), object })) values.delete(value);
      else values.add(value);
      yield;
    }
    return values;
  }

  async #checkQueued(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#hasChecks.promise;
      this.#hasChecks = Promise.withResolvers();
      await this.#retried(() => this.#checkAll(signal), signal);
    }
  }

  /** A value whose check fails stays queued, and does not hold up the others. */
  async #checkAll(signal: AbortSignal): Promise<void> {
    const failures: unknown[] = [];
    await this.#each([...this.#toCheck], signal, async (value) => {
      this.#toCheck.delete(value);
      await this.#repair(value).catch((error: unknown) => {
        this.#toCheck.add(value);
        failures.push(error);
      });
    });
    if (failures.length > 0) throw failures[0];
  }

  async #repair(value: string): Promise<void> {
    for (let isDone = false; !isDone;) {
      const claim = await this.#options.store.claim(value);
      isDone = this.isSound(claim) || (await this.#mend(claim));
    }
  }

  /** Returns false if the claim or a Service has changed meanwhile. */
  async #mend(claim: ClaimState): Promise<boolean> {
    const { store, logger } = this.#options;
    const { value, object } = claim;
    const owner = ownerOf(object);
    const services = await this.#candidates(value, owner);
    const holders = services.filter(({ held }) => held.has(value));
    const isForeign = object !== undefined && owner === undefined;
    for (const { path } of holders.slice(isForeign ? 0 : 1)) {
      const message = 'a cluster IP or node port is allocated twice; recreate the Service';
      logger.warn(message, { service: path, value });
    }
    const [holder] = holders;
    if (isForeign) return true;
    if (holder === undefined) {
      if (object === undefined || !isManaged(value, object)) return true;
      this.#unused.set(value, claim.revision);
      this.#hasUnused.resolve();
      return true;
    }
    if (holder.path === owner) {
      return !isHidden(object) || (await store.setHidden(claim, false, holder)) !== undefined;
    }
    const operations = [store.put(claim, store.newClaim(value, holder.path))];
    if (owner !== undefined) operations.push(remove(store.fenceKey(owner)));
    // The first of the services is the claim's owner, if it has one.
    const guards = [claim, holder, ...services.slice(0, 1)];
    return (await store.transact(guards, operations)) !== undefined;
  }

  async #releaseUnused(signal: AbortSignal): Promise<void> {
    const { clock, unusedMs } = this.#options;
    while (!signal.aborted) {
      await this.#hasUnused.promise;
      this.#hasUnused = Promise.withResolvers();
      const found = [...this.#unused];
      this.#unused.clear();
      await delay(clock, unusedMs, signal);
      await this.#retried(
        () => this.#each(found, signal, (each) => this.#release(...each)),
        signal,
      );
    }
  }

  async #release(value: string, revision: number): Promise<void> {
    const { store } = this.#options;
    try {
      const claim = await store.claim(value);
      const owner = ownerOf(claim.object);
      if (owner === undefined || claim.revision !== revision) return;
      await store.releaseUnheld(await store.service(owner), [claim]);
    } catch (error) {
      if (!isApiError(error) && !isStoreError(error)) throw error;
    } finally {
      // A claim that remains unused waits again.
      this.check([value]);
    }
  }

  #each<Item>(
    items: Iterable<Item>,
    signal: AbortSignal | undefined,
    work: (item: Item) => Promise<void>,
  ): Promise<void> {
    return inParallel(items, CHECKS_AT_ONCE, async (item) => {
      await this.#options.flow.turn(signal);
      await work(item);
    });
  }

  /** Repeats work until the store allows it, or the signal aborts. */
  async #retried(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    const isStopping = (): boolean => signal.aborted;
    for (let attempt = 1; !isStopping(); attempt++) {
      try {
        await work();
        return;
      } catch (error) {
        if (isStopping()) return;
        if (!isApiError(error) && !isStoreError(error)) throw error;
        const cause = error.message;
        if (attempt === 1) logger.warn('cannot rebuild the allocations of Services', { cause });
      }
      await delay(clock, RETRY_MS, signal);
    }
  }
}
