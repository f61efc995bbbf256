/** The immutable member table. Only apply changes it (R59), so every function here is pure (S2). */
import { assert } from '../../base/assert';
import { NO_ID } from '../../base/encoding/hex-id';
import type { MemberRecord, RemovedMember } from './member-record';
import type { Configuration } from './meta';

/** All members, present and removed, by id. */
export interface MemberTable {
  readonly members: ReadonlyMap<string, MemberRecord>;
  readonly removed: ReadonlyMap<string, RemovedMember>;
}

/** The identity and address of a member to add. */
export type NewMember = Pick<MemberRecord, 'memberId' | 'name' | 'address'>;

/** The table of a new cluster, identical on all founding members. */
export function initialMemberTable(members: readonly NewMember[]): MemberTable {
  const fresh = members.map((member) => freshMember(member));
  return { members: new Map(fresh.map((each) => [each.memberId, each])), removed: new Map() };
}

/** The configuration of a new cluster, in which all members are voters. */
export function initialConfiguration(members: readonly NewMember[]): Configuration {
  const voters = members.map(({ memberId }) => memberId);
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}

/** The IDs of all members of a configuration, in any role. */
export function memberIdsOf(configuration: Configuration): ReadonlySet<string> {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  return new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]);
}

/**
 * The table after a configuration takes effect. Members missing from it are removed permanently
 * (R56), and new members get their records from `offered`. A change that Raft rejected leaves both
 * the configuration and the table unchanged.
 */
export function afterConfiguration(
  table: MemberTable,
  configuration: Configuration,
  offered: readonly NewMember[],
): MemberTable {
  const ids = memberIdsOf(configuration);
  const members = new Map(table.members);
  const removed = new Map(table.removed);
  for (const { memberId, name } of table.members.values()) {
    if (ids.has(memberId)) continue;
    members.delete(memberId);
    removed.set(memberId, { memberId, name });
  }
  for (const memberId of ids) {
    assert(!removed.has(memberId), 'the id of a removed member is never used again (R56)', {
      memberId,
    });
    if (members.has(memberId)) continue;
    // A member without an offered record is unreachable until its address is set.
    const record = offered.find((each) => each.memberId === memberId);
    members.set(memberId, freshMember(record ?? { memberId, name: memberId, address: '' }));
  }
  return { members, removed };
}

/** Records a member's log ID at first contact, or a later incarnation on the same log (R66). */
export function afterContact(
  table: MemberTable,
  seen: Pick<MemberRecord, 'memberId' | 'logId' | 'incarnation'>,
): MemberTable {
  const member = table.members.get(seen.memberId);
  if (member === undefined) return table;
  // The first log ID is never replaced.
  if (member.logId !== NO_ID && member.logId !== seen.logId) return table;
  if (member.logId === seen.logId && member.incarnation >= seen.incarnation) return table;
  const { logId, incarnation } = seen;
  return withMember(table, { ...member, logId, incarnation });
}

/** Changes a member's address, but not its role (R58). */
export function afterMove(table: MemberTable, memberId: string, address: string): MemberTable {
  const member = table.members.get(memberId);
  if (member === undefined || member.address === address) return table;
  return withMember(table, { ...member, address });
}

function withMember(table: MemberTable, member: MemberRecord): MemberTable {
  return { ...table, members: new Map(table.members).set(member.memberId, member) };
}

function freshMember({ memberId, name, address }: NewMember): MemberRecord {
  return { memberId, name, address, logId: NO_ID, incarnation: 0 };
}
