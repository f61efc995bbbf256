/** What a state keeps in memory, and commands read. */
import type { Alarms } from '../../alarm';
import type { AuthTable } from '../../auth';
import type { KeyIndex, LeaseRecord, MemberTable, SessionTable } from '../../mvcc';
import type { StagedState, StateSource } from '../../mvcc';
import type { OpenedState } from '../open';

/** The state before a batch. */
export class CurrentTables implements StateSource {
  readonly index: KeyIndex;
  readonly leases: Map<string, LeaseRecord>;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  readonly sessions: SessionTable;

  constructor(opened: OpenedState) {
    this.index = opened.index;
    this.leases = opened.leases;
    this.members = opened.members;
    this.alarms = opened.alarms;
    this.auth = opened.auth;
    this.sessions = opened.sessions;
  }

  /** Moves on to the state after a batch that was written. */
  advance(staged: StagedState): void {
    staged.changedLeases?.forEach((lease, leaseId) => {
      if (lease === undefined) this.leases.delete(leaseId);
      else this.leases.set(leaseId, lease);
    });
    this.members = staged.members;
    this.alarms = staged.alarms;
    this.auth = staged.auth;
  }
}
