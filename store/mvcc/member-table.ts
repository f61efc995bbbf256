/**
 * The members as a value: each change gives another table. Changes come from apply alone (R59), so
 * every function here depends on its arguments alone (S2).
 */
import { assert } from '../../base/assert';
import { NO_ID } from '../../base/encoding/hex-id';
import type { MemberRecord, RemovedMember } from './member-record';
import type { Configuration } from './meta';

/** All members, present and removed, by id. */
export interface MemberTable {
  readonly members: ReadonlyMap<string, MemberRecord>;
  readonly removed: ReadonlyMap<string, RemovedMember>;
}

/** How a new member is found. */
export type NewMember = Pick<MemberRecord, 'memberId' | 'name' | 'address'>;

/** Nobody. */
export const EMPTY_MEMBER_TABLE: MemberTable = { members: new Map(), removed: new Map() };

/** The members that a cluster begins with: the same on all of them. */
export function initialMemberTable(members: readonly NewMember[]): MemberTable {
  const fresh = members.map((member) => freshMember(member));
  return { members: new Map(fresh.map((each) => [each.memberId, each])), removed: new Map() };
}

/** Their configuration: voters all. */
export function initialConfiguration(members: readonly NewMember[]): Configuration {
  const voters = members.map(({ memberId }) => memberId);
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}

/** Everybody whom a configuration names in any role. */
export function memberIdsOf(configuration: Configuration): ReadonlySet<string> {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  return new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]);
}

/**
 * The table after a configuration took effect: who is in it no more is removed for good (R56), who
 * is new in it gets its record from `offered`. A change that Raft refused leaves the configuration
 * as it was, and so the table.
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
    // Without a record it is a member that nobody can reach: its address may still be told.
    const record = offered.find((each) => each.memberId === memberId);
    members.set(memberId, freshMember(record ?? { memberId, name: memberId, address: '' }));
  }
  return { members, removed };
}

/** The log of a member was seen: first contact, or a later start on the same log (R66). */
export function afterContact(
  table: MemberTable,
  seen: Pick<MemberRecord, 'memberId' | 'logId' | 'incarnation'>,
): MemberTable {
  const member = table.members.get(seen.memberId);
  if (member === undefined) return table;
  // Another log than the first one never becomes the known one.
  if (member.logId !== NO_ID && member.logId !== seen.logId) return table;
  if (member.logId === seen.logId && member.incarnation >= seen.incarnation) return table;
  const { logId, incarnation } = seen;
  return withMember(table, { ...member, logId, incarnation });
}

/** A member is found elsewhere from now on; its role is not touched (R58). */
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
