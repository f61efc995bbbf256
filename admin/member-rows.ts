/** Summarizes a member list: role, liveness and replication lag of each member. */
import type { MemberInfo, MemberList } from '../store';

/** A row of `keelson member list -o json`. */
export interface MemberRow {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** `joining`: a learner that has not got its first snapshot. */
  readonly role: 'voter' | 'learner' | 'joining' | 'leaving';
  readonly status: 'leader' | 'active' | 'silent';
  /** Entries that it lacks of the leader's log; null if no leader answered. */
  readonly lag: number | null;
}

/** The rows, as a user reads them. */
export function memberRows(list: MemberList): readonly MemberRow[] {
  return list.members
    .map((member) => ({
      id: member.memberId,
      name: member.name,
      address: member.address,
      role: roleOf(member),
      status: statusOf(list, member),
      lag: member.matchIndex === undefined ? null : Math.max(0, list.lastIndex - member.matchIndex),
    }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function roleOf({ role, matchIndex, isSnapshotting }: MemberInfo): MemberRow['role'] {
  return role === 'learner' && (matchIndex === 0 || isSnapshotting) ? 'joining' : role;
}

function statusOf({ leaderId }: MemberList, member: MemberInfo): MemberRow['status'] {
  if (member.memberId === leaderId) return 'leader';
  return member.isActive ? 'active' : 'silent';
}
