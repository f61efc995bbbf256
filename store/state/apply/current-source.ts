/** The state that commands read: key records from a cache or the engine, the rest from memory. */
import type { Alarms } from '../../alarm';
import type { AuthTable } from '../../auth';
import type {
  CurrentRecord,
  LeaseRecord,
  MemberTable,
  SessionTable,
  StateSource,
} from '../../mvcc';
import type { KeyLookups } from './key-lookups';
import { RecordCache } from './record-cache';

/** Looks up the state before a batch. */
export class CurrentSource implements StateSource {
  readonly #lookups: KeyLookups;
  readonly #leases: ReadonlyMap<string, LeaseRecord>;
  readonly #members: () => MemberTable;
  readonly #alarms: () => Alarms;
  readonly #auth: () => AuthTable;
  readonly #sessions: SessionTable;
  readonly #cache: RecordCache;

  constructor(options: {
    readonly lookups: KeyLookups;
    readonly leases: ReadonlyMap<string, LeaseRecord>;
    readonly members: () => MemberTable;
    readonly alarms: () => Alarms;
    readonly auth: () => AuthTable;
    readonly sessions: SessionTable;
    readonly cacheBytes: number;
  }) {
    this.#lookups = options.lookups;
    this.#leases = options.leases;
    this.#members = options.members;
    this.#alarms = options.alarms;
    this.#auth = options.auth;
    this.#sessions = options.sessions;
    this.#cache = new RecordCache(options.cacheBytes);
  }

  current(key: Uint8Array, id: string): CurrentRecord | undefined {
    const cached = this.#cache.get(id);
    if (cached === undefined) return this.#lookups.read(key);
    this.#lookups.skip();
    return cached;
  }

  lease(leaseId: string): LeaseRecord | undefined {
    return this.#leases.get(leaseId);
  }

  members(): MemberTable {
    return this.#members();
  }

  alarms(): Alarms {
    return this.#alarms();
  }

  auth(): AuthTable {
    return this.#auth();
  }

  sessions(): SessionTable {
    return this.#sessions;
  }

  /** Updates the cache after a batch wrote the key; undefined means deleted. */
  set(id: string, record: CurrentRecord | undefined): void {
    // A new key is cached only from its first overwrite. Most are never overwritten (events), and
    // would evict useful records. An older entry must still go, if the same batch deleted the key.
    this.#cache.set(id, record?.keyValue.version === 1 ? undefined : record);
  }

  /** Empties the cache, after a sweep has deleted keys that it may hold. */
  forget(): void {
    this.#cache.clear();
  }
}
