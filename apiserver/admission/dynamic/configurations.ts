/**
 * The webhook configurations, policies and bindings in force. A configuration must apply to every
 * write that starts after its own write was acknowledged, yet writes should not read the store.
 *
 * So a server keeps a snapshot from a linearizable read. It drops the snapshot when it writes a
 * configuration itself, or a watch reports a change. Watches can lag, so where several servers
 * share a store the snapshot is also a lease: it expires `leaseMs` after its read began, and
 * configuration writes are acknowledged that much later. A busy server renews in the background.
 */
import { childSignal } from '../../../base/async/child-signal';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { GroupResource, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { everything, WHOLE, wholeList, type Storage } from '../../storage';

/** The API group of all configurations. */
export const ADMISSION_GROUP = 'admissionregistration.k8s.io';

const RESOURCES = [
  'mutatingwebhookconfigurations',
  'validatingwebhookconfigurations',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
] as const;

/** The objects of each resource, sorted by name. */
export type Configurations = Readonly<
  Record<(typeof RESOURCES)[number], readonly KubernetesObject[]>
>;

type StorageOf = (resource: GroupResource) => Storage;

interface Dependencies {
  readonly storageOf: StorageOf;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runBeside: (loop: (signal: AbortSignal) => Promise<void>) => void;
}

interface Snapshot {
  readonly configurations: Promise<Configurations>;
  readonly startMs: number;
  isRenewing: boolean;
}

const LEASE_MS = 200;
/** Added to the wait for leases to expire, since clocks drift and timers may fire early. */
const LEASE_MARGIN_MS = 10;
const WATCH_RETRY_MS = 1_000;

/** Reads all configurations as the store has them now. None may be omitted: it may deny a write. */
export async function readConfigurations(storageOf: StorageOf): Promise<Configurations> {
  const entries = RESOURCES.map(async (resource) => {
    const storage = storageOf({ group: ADMISSION_GROUP, resource });
    const { items } = await storage.list(wholeList({ kind: 'consistent' }));
    return [resource, items.map(({ object }) => object)];
  });
  return Object.fromEntries(await Promise.all(entries)) as Configurations;
}

/** One API server's snapshot. */
export class ConfigurationCache {
  readonly #dependencies: Dependencies;
  readonly #leaseMs: number;
  #snapshot: Snapshot | undefined;

  constructor(dependencies: Dependencies, apiserverCount = 1) {
    this.#dependencies = dependencies;
    this.#leaseMs = apiserverCount > 1 ? LEASE_MS : Infinity;
    for (const resource of RESOURCES) {
      dependencies.runBeside((signal) => this.#follow(resource, signal));
    }
  }

  current(): Promise<Configurations> {
    const snapshot = this.#snapshot;
    const ageMs = this.#dependencies.clock.monotonicMs() - (snapshot?.startMs ?? 0);
    if (snapshot === undefined || ageMs >= this.#leaseMs) {
      this.#snapshot = this.#read();
      return this.#snapshot.configurations;
    }
    if (ageMs >= this.#leaseMs / 2 && !snapshot.isRenewing) this.#renew(snapshot);
    return snapshot.configurations;
  }

  /** Settles as a write of configurations does, once that write is in force. */
  async afterWrite<Result>(write: Promise<Result>): Promise<Result> {
    // A write that failed may still have changed something.
    const result = await write.finally(() => (this.#snapshot = undefined));
    if (this.#leaseMs < Infinity) {
      await delay(this.#dependencies.clock, this.#leaseMs + LEASE_MARGIN_MS);
    }
    return result;
  }

  #read(): Snapshot {
    const { clock, storageOf } = this.#dependencies;
    const startMs = clock.monotonicMs();
    const snapshot = { startMs, configurations: readConfigurations(storageOf), isRenewing: false };
    // The writes that wait for it get the error, and the next one reads again.
    snapshot.configurations.catch(() => this.#replace(snapshot, undefined));
    return snapshot;
  }

  #renew(snapshot: Snapshot): void {
    snapshot.isRenewing = true;
    const next = this.#read();
    next.configurations.then(
      () => this.#replace(snapshot, next),
      () => this.#replace(snapshot, undefined),
    );
  }

  #replace(expected: Snapshot, next: Snapshot | undefined): void {
    if (this.#snapshot === expected) this.#snapshot = next;
  }

  async #follow(resource: string, serverSignal: AbortSignal): Promise<void> {
    const { storageOf, clock, logger } = this.#dependencies;
    const storage = storageOf({ group: ADMISSION_GROUP, resource });
    const { signal } = childSignal(serverSignal);
    while (!signal.aborted) {
      try {
        await this.#watch(storage, signal);
      } catch (error) {
        if (serverSignal.aborted) return;
        if (isApiError(error, 'Expired')) continue;
        logger.warn('the watch of admission configurations failed', {
          resource,
          cause: String(error),
        });
        await delay(clock, WATCH_RETRY_MS, signal);
      }
    }
  }

  async #watch(storage: Storage, signal: AbortSignal): Promise<void> {
    await storage.whenReady(signal);
    const events = await storage.watch({
      scope: WHOLE,
      predicate: everything,
      start: { kind: 'initialState', freshness: { kind: 'any' } },
      bookmarks: true,
      initialEventsEnd: true,
      omitsUndecodable: true,
      signal,
    });
    for await (const event of events) {
      // The end of the initial state stands for deletions that no watch saw.
      if (event.kind !== 'bookmark' || event.initialEventsEnd) this.#snapshot = undefined;
    }
  }
}
