/** The state that commands read: key records from a cache or the engine, the rest from memory. */
import type { Alarms } from '../../alarm';
import type { AuthTable } from '../../auth';
import type { EngineSnapshot, KvEngine } from '../../engine';
import {
  currentKey,
  decodeCurrent,
  type CurrentRecord,
  type LeaseRecord,
  type MemberTable,
  type SessionTable,
  type StateSource,
} from '../../mvcc';
import { RecordCache } from './record-cache';

/** Looks up the state before a batch. */
export class CurrentSource implements StateSource {
  readonly #engine: KvEngine;
  readonly #leases: ReadonlyMap<string, LeaseRecord>;
  readonly #members: () => MemberTable;
  readonly #alarms: () => Alarms;
  readonly #auth: () => AuthTable;
  readonly #sessions: SessionTable;
  readonly #cache: RecordCache;

  constructor(options: {
    readonly engine: KvEngine;
    readonly leases: ReadonlyMap<string, LeaseRecord>;
    readonly members: () => MemberTable;
    readonly alarms: () => Alarms;
    readonly auth: () => AuthTable;
    readonly sessions: SessionTable;
    readonly cacheBytes: number;
  }) {
    this.#engine = options.engine;
    this.#leases = options.leases;
    this.#members = options.members;
    this.#alarms = options.alarms;
    this.#auth = options.auth;
    this.#sessions = options.sessions;
    this.#cache = new RecordCache(options.cacheBytes);
  }

  current(key: Uint8Array, id: string): CurrentRecord | undefined {
    return this.#cache.get(id) ?? this.#stored(key, undefined);
  }

  /** A source that reads keys from the caller's snapshot, and everything else from the present. */
  at(snapshot: EngineSnapshot): StateSource {
    return {
      current: (key) => this.#stored(key, snapshot),
      lease: (leaseId) => this.lease(leaseId),
      members: this.#members,
      alarms: this.#alarms,
      auth: this.#auth,
      sessions: () => this.#sessions,
    };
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

  #stored(key: Uint8Array, snapshot: EngineSnapshot | undefined): CurrentRecord | undefined {
    const engineKey = currentKey(key);
    const value = this.#engine.getSync(engineKey, { snapshot });
    if (value === undefined) return undefined;
    return decodeCurrent(this.#engine.location, engineKey, value);
  }
}
