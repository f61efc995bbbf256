/** The state that commands read: key records from a cache or the engine, the rest from memory. */
import type { Alarms } from '../../alarm';
import type { AuthTable } from '../../auth';
import type {
  CurrentRecord,
  LeaseRecord,
  MemberTable,
  SessionTable,
  StagedState,
  StateSource,
} from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { OpenedState } from '../open';
import type { KeyLookups } from './key-lookups';
import { RangeCache } from './range-cache';
import { RecordCache } from './record-cache';

/** Looks up the state before a batch. */
export class CurrentSource implements StateSource {
  readonly leases: Map<string, LeaseRecord>;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  readonly sessions: SessionTable;
  readonly rangeCache: RangeCache;
  readonly #lookups: KeyLookups;
  readonly #cache: RecordCache;

  constructor(opened: OpenedState, lookups: KeyLookups, tuning: StoreTuning) {
    this.leases = opened.leases;
    this.members = opened.members;
    this.alarms = opened.alarms;
    this.auth = opened.auth;
    this.sessions = opened.sessions;
    this.rangeCache = new RangeCache(tuning);
    this.#lookups = lookups;
    this.#cache = new RecordCache(tuning.cacheBytes);
  }

  current(key: Uint8Array, id: string): CurrentRecord | undefined {
    const cached = this.#cache.get(id);
    if (cached === undefined) return this.#lookups.read(key);
    this.#lookups.skip();
    return cached;
  }

  /** Moves on to the state after a batch that was written. */
  advance(staged: StagedState): void {
    for (const { id, base, record } of staged.changedKeys.values()) {
      this.#cache.replace(id, base, record);
    }
    staged.changedLeases?.forEach((lease, leaseId) => {
      if (lease === undefined) this.leases.delete(leaseId);
      else this.leases.set(leaseId, lease);
    });
    this.members = staged.members;
    this.alarms = staged.alarms;
    this.auth = staged.auth;
  }

  /** Empties the caches, after a sweep has deleted keys that they may hold. */
  forget(): void {
    this.#cache.clear();
    this.rangeCache.clear();
  }
}
