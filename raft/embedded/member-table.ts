/** The member table as an embedded member keeps it: with the founders, and as JSON in snapshots. */
import { raftError } from '../errors';
import {
  afterContact,
  initialMemberTable,
  type LogIdRecord,
  type MemberRecord,
  type MemberTable,
  type PeerAddress,
} from '../service';

/** Immutable. */
export interface FoundedTable extends MemberTable {
  /** The sorted names of the first voters. */
  readonly founders: readonly string[];
}

/** The table as JSON. Snapshots up to 0.9.0 also have a `sharedPart`, which is ignored. */
export interface StoredTable {
  readonly members: readonly MemberRecord[];
  readonly removed: readonly string[];
  readonly founders: readonly string[];
}

/**
 * The value of an entry of kind `logId`. Every first leader writes one. Entries up to 0.9.0 may
 * also have a `sharedPart`, which is ignored.
 */
export interface LogIdEntry extends LogIdRecord {
  readonly founders: readonly string[];
}

/** The table of a new cluster; without founders, that of a member that waits for a snapshot. */
export function foundingTable(founders: readonly PeerAddress[]): StoredTable {
  const names = founders.map(({ name }) => name).sort();
  return storeTable({ ...initialMemberTable(founders), founders: names });
}

/** Converts the table to its form in a snapshot. */
export function storeTable({ members, removed, founders }: FoundedTable): StoredTable {
  return { members: [...members.values()], removed: [...removed.keys()], founders };
}

/** Rebuilds the table from a snapshot, which does not keep the names of removed members. */
export function loadTable({ members, removed, founders }: StoredTable): FoundedTable {
  const byId = new Map(members.map((member) => [member.memberId, member]));
  const gone = new Map(removed.map((memberId) => [memberId, { memberId, name: memberId }]));
  return { members: byId, removed: gone, founders };
}

/**
 * Records a member's log (R66). Throws if the proposer began with other voters than this member:
 * the two would count different quorums.
 */
export function afterLogId(table: FoundedTable, entry: LogIdEntry): FoundedTable {
  const { founders } = entry;
  if (founders.join() !== table.founders.join()) {
    throw raftError(
      'RAFT_CONFIG_INVALID',
      `The cluster was founded by ${founders.join(', ')}, but this member was first started with ` +
        `${table.founders.join(', ')}. All founders need the same "members". Start a later member ` +
        'with "join: true", a new id and a new directory',
    );
  }
  return afterContact(table, entry);
}
