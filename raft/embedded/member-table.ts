/** Names, addresses and logs of the members: replicated state beside the program's (R59). */
import { NO_ID } from '../../base/encoding/hex-id';
import { membersOf, type ConfState } from '../core';
import { raftError } from '../errors';
import type { LogIdRecord, PeerAddress, PeerRecord, PeerTable } from '../service';

/** Immutable. */
export interface MemberTable extends PeerTable {
  readonly removed: ReadonlySet<string>;
  /** The sorted names of the first voters. */
  readonly founders: readonly string[];
}

/** The table as JSON. */
export interface StoredTable {
  readonly members: readonly PeerRecord[];
  readonly removed: readonly string[];
  readonly founders: readonly string[];
}

/** The value of an entry of kind `logId`. Every first leader writes one. */
export interface LogIdEntry extends LogIdRecord {
  readonly founders: readonly string[];
}

/** The table of a new cluster; without founders, that of a member that waits for a snapshot. */
export function foundingTable(founders: readonly PeerAddress[]): StoredTable {
  const names = founders.map(({ name }) => name).sort();
  return { members: founders.map(newRecord), removed: [], founders: names };
}

/** For a snapshot. */
export function storeTable({ members, removed, founders }: MemberTable): StoredTable {
  return { members: [...members.values()], removed: [...removed], founders };
}

/** From a snapshot. */
export function loadTable({ members, removed, founders }: StoredTable): MemberTable {
  const byId = new Map(members.map((member) => [member.memberId, member]));
  return { members: byId, removed: new Set(removed), founders };
}

/** The table under a new configuration. `added` has the addresses of new members. */
export function afterConfChange(
  table: MemberTable,
  confState: ConfState,
  added: readonly PeerAddress[],
): MemberTable {
  const ids = new Set<string>(membersOf(confState));
  const members = new Map([...table.members].filter(([id]) => ids.has(id)));
  for (const member of added) {
    const { memberId } = member;
    if (ids.has(memberId) && !members.has(memberId)) members.set(memberId, newRecord(member));
  }
  const gone = [...table.members.keys()].filter((id) => !ids.has(id));
  return { ...table, members, removed: new Set([...table.removed, ...gone]) };
}

/**
 * Records a member's log (R66). Throws if the proposer began with other voters than this member:
 * the two would count different quorums.
 */
export function afterLogId(table: MemberTable, entry: LogIdEntry): MemberTable {
  const { memberId, logId, incarnation, founders } = entry;
  if (founders.join() !== table.founders.join()) {
    throw raftError(
      'RAFT_CONFIG_INVALID',
      `The cluster was founded by ${founders.join(', ')}, but this member was first started with ` +
        `${table.founders.join(', ')}. All founders need the same "members". Start a later member ` +
        'with "join: true", a new id and an empty directory',
    );
  }
  const member = table.members.get(memberId);
  if (member === undefined || (member.logId !== NO_ID && member.logId !== logId)) return table;
  const next = { ...member, logId, incarnation: Math.max(member.incarnation, incarnation) };
  return { ...table, members: new Map(table.members).set(memberId, next) };
}

function newRecord({ memberId, name, address }: PeerAddress): PeerRecord {
  return { memberId, name, address, logId: NO_ID, incarnation: 0 };
}
