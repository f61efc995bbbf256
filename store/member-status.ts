/** What a member reports about itself, and about a transfer of its leadership. */
import type { Alarms } from './alarm';
import type { MemberAuthentication } from './member-authentication';
import type { MemberFounding } from './founding';
import type { MemberFormat } from './membership';

/** Why a leadership transfer failed (Raft §3.10). */
export type TransferReason =
  /** The contacted member is not the leader. */
  | 'notLeader'
  /** The target is already the leader. */
  | 'alreadyLeader'
  /** The target is not a voter. */
  | 'notVoter'
  /** There is no other voter. */
  | 'noTarget'
  /** A transfer to another member is in progress. */
  | 'busy'
  /** The target did not take over within an election timeout. */
  | 'timeout'
  /** The old leader stepped down, and no new one is known yet. */
  | 'noLeader'
  /** The contacted member is shutting down. */
  | 'stopped';

/** The result of a leadership transfer. */
export interface TransferResult {
  /** Undefined on success: another member is now the leader. */
  readonly reason: TransferReason | undefined;
  /** The leader, as far as the contacted member knows. */
  readonly leaderId: string | undefined;
  readonly term: number;
}

/** One member as `keelson status` shows it. */
export interface MemberStatus {
  readonly name: string;
  readonly memberId: string;
  readonly clusterId: string;
  /**
   * `rebuilding`: its state was corrupt, and it is fetching a new one from a peer (S7). `empty`: it
   * has no data, and self-healing has not given it an ID yet (S68).
   */
  readonly role:
    'follower' | 'preCandidate' | 'candidate' | 'leader' | 'learner' | 'rebuilding' | 'empty';
  readonly leaderId: string | undefined;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly databaseBytes: number;
  readonly address: string;
  /** The cluster's alarms, as this member knows them. */
  readonly alarms: Alarms;
  /** Under the `noSpace` alarm: a sentence on this member's index, if that lacks memory. */
  readonly indexCause?: string;
  /** When its state was last rebuilt, in milliseconds since 1970; 0 for never. */
  readonly rebuiltMs: number;
  /** Absent for etcd, and during a rebuild. */
  readonly format?: MemberFormat;
  /** @internal Since when the member has every change; 0 for all. Absent where `founding` is. */
  readonly undeleteFromMs?: number;
  /** @internal Absent for etcd, and during a rebuild. */
  readonly founding?: MemberFounding;
  /** @internal Absent while authentication is off, and wherever `founding` is. */
  readonly authentication?: MemberAuthentication;
}
