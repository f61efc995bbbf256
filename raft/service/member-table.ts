/**
 * Names, addresses and logs of the members. The table is replicated state that only apply changes
 * (R59), so every function here is pure. Each service stores it in its own format.
 */
import { NO_ID } from '../../base/encoding/hex-id';

/** Where a member listens (`host:port`), and the DNS name in its certificate. */
export interface PeerAddress {
  readonly memberId: string;
  readonly name: string;
  readonly address: string;
}

/** A member in the table. */
export interface MemberRecord extends PeerAddress {
  /** The ID of its log at first contact; `NO_ID` before that (R66). */
  readonly logId: string;
  /**
   * The highest incarnation seen (R66). A member that comes back with a lower one runs on an old
   * copy of its log, and may have forgotten a vote.
   */
  readonly incarnation: number;
}

/** What is kept of a member that was removed. */
export type RemovedMember = Pick<PeerAddress, 'memberId' | 'name'>;

/** All members, present and removed, by id. It is replaced on a change, never mutated. */
export interface MemberTable {
  readonly members: ReadonlyMap<string, MemberRecord>;
  readonly removed: ReadonlyMap<string, RemovedMember>;
}

/** The table of a new cluster, identical on all founding members. */
export function initialMemberTable(founders: readonly PeerAddress[]): MemberTable {
  const members = new Map(founders.map((each) => [each.memberId, newRecord(each)]));
  return { members, removed: new Map() };
}

/**
 * The table once the members are `ids`. Others are removed permanently (R56), and new ones get
 * their records from `offered`. A change that Raft rejected leaves the ids and the table unchanged.
 */
export function afterConfChange<Table extends MemberTable>(
  table: Table,
  ids: readonly string[],
  offered: readonly PeerAddress[],
): Table {
  const members = new Map([...table.members].filter(([id]) => ids.includes(id)));
  const removed = new Map(table.removed);
  for (const { memberId, name } of table.members.values()) {
    if (!members.has(memberId)) removed.set(memberId, { memberId, name });
  }
  for (const member of offered) {
    const { memberId } = member;
    if (ids.includes(memberId) && !members.has(memberId)) members.set(memberId, newRecord(member));
  }
  return { ...table, members, removed };
}

/** Records a member's log ID at first contact, or a later incarnation on the same log (R66). */
export function afterContact<Table extends MemberTable>(
  table: Table,
  { memberId, logId, incarnation }: Omit<MemberRecord, 'name' | 'address'>,
): Table {
  const member = table.members.get(memberId);
  if (member === undefined) return table;
  // The first log ID is never replaced.
  if (member.logId !== NO_ID && member.logId !== logId) return table;
  if (member.logId === logId && member.incarnation >= incarnation) return table;
  const members = new Map(table.members).set(memberId, { ...member, logId, incarnation });
  return { ...table, members };
}

function newRecord({ memberId, name, address }: PeerAddress): MemberRecord {
  return { memberId, name, address, logId: NO_ID, incarnation: 0 };
}
