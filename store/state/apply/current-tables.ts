/** What a state keeps in memory, and commands read. */
import type { Alarms } from '../../alarm';
import type { AuthTable } from '../../auth';
import type { KeyIndex, LeaseRecord, MemberTable, SessionTable } from '../../mvcc';
import type { RecordCache, StagedState, StateSource } from '../../mvcc';
import type { OpenedState } from '../open';
import { authMemoryGrowth, type SizedTables } from '../table-sizes';

/** The state before a batch. */
export class CurrentTables implements StateSource, SizedTables {
  readonly index: KeyIndex;
  readonly cache: RecordCache;
  readonly leases: Map<string, LeaseRecord>;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  readonly sessions: SessionTable;
  recordBytes: number;
  authMemoryBytes: number;
  /** By how much batches have shrunk the records since the state was opened. */
  removedBytes = 0;

  constructor(opened: OpenedState, cache: RecordCache) {
    this.cache = cache;
    this.index = opened.index;
    this.leases = opened.leases;
    this.members = opened.members;
    this.alarms = opened.alarms;
    this.auth = opened.auth;
    this.sessions = opened.sessions;
    this.recordBytes = opened.recordBytes;
    this.authMemoryBytes = opened.authMemoryBytes;
  }

  /** Moves on to the state after a batch that was written. */
  advance(staged: StagedState): void {
    staged.changedLeases?.forEach((lease, leaseId) => {
      if (lease === undefined) this.leases.delete(leaseId);
      else this.leases.set(leaseId, lease);
    });
    this.recordBytes += staged.tableGrowthBytes;
    this.removedBytes += Math.max(0, -staged.tableGrowthBytes);
    this.authMemoryBytes += authMemoryGrowth(this.auth, staged.auth);
    this.members = staged.members;
    this.alarms = staged.alarms;
    this.auth = staged.auth;
  }
}
