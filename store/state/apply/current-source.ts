/** What commands find: a key's record by a cache and the engine, all else from memory. */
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

  /** With the keys of a moment that the caller holds; all else is as it is now. */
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

  /** A batch has made `record` of the key (undefined: deleted it). */
  set(id: string, record: CurrentRecord | undefined): void {
    // What was just created is kept from its first overwrite on: most of it sees none (events),
    // and a stream of new keys would fill the cache with what nobody asks for. The key may be there
    // still, if the same batch deleted it.
    this.#cache.set(id, record?.keyValue.version === 1 ? undefined : record);
  }

  #stored(key: Uint8Array, snapshot: EngineSnapshot | undefined): CurrentRecord | undefined {
    const engineKey = currentKey(key);
    const value = this.#engine.getSync(engineKey, { snapshot });
    if (value === undefined) return undefined;
    return decodeCurrent(this.#engine.location, engineKey, value);
  }
}
