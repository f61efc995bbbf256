/**
 * What the tables of a state take on the heap and as records (S27). The sizes of objects are those
 * of V8 on 64 bits, and `table-sizes.test.ts` compares them with the heap. A map counts as half
 * empty, which it is after it has grown.
 */
import type { Alarms } from '../alarm';
import { NameMap, type AuthTable, type Role, type User } from '../auth';
import type { MemberTable, SessionTable } from '../mvcc';

/** The sizes of the tables at one moment. */
export interface TableSizes {
  readonly leases: number;
  /** All records, before compression. */
  readonly recordBytes: number;
  /** The part of `recordBytes` that is for sessions. */
  readonly sessionBytes: number;
  readonly memoryBytes: number;
}

/** The tables, with the sums that their owner keeps. */
export interface SizedTables {
  readonly leases: { readonly size: number };
  readonly members: MemberTable;
  readonly alarms: Alarms;
  readonly sessions: SessionTable;
  /** The records of all tables but the sessions. */
  readonly recordBytes: number;
  /** See {@link authMemoryGrowth}. */
  readonly authMemoryBytes: number;
}

/** A lease's record and timers. A follower counts the timers too, since it may lead at any time. */
const LEASE_BYTES = 160 + 150;
/** With the array for the copy of its record, but not that copy's bytes. */
const SESSION_BYTES = 920;
/** The outcome of a lease's grant. Others take two thirds of this. */
const OUTCOME_BYTES = 152;
const MEMBER_BYTES = 400;
const ALARM_BYTES = 96;
/** With the rights that are kept once it has made a request. */
const USER_BYTES = 660;
const ROLE_BYTES = 160;
const HELD_ROLE_BYTES = 96;
const PERMISSION_BYTES = 660;

/** Takes no time for a large table. */
export function measureTables(tables: SizedTables): TableSizes {
  const { leases, members, alarms, sessions } = tables;
  const memoryBytes =
    LEASE_BYTES * leases.size +
    SESSION_BYTES * sessions.size +
    sessions.recordBytes +
    OUTCOME_BYTES * sessions.outcomes +
    MEMBER_BYTES * (members.members.size + members.removed.size) +
    ALARM_BYTES * alarms.length +
    tables.authMemoryBytes;
  const sessionBytes = sessions.recordBytes;
  const recordBytes = tables.recordBytes + sessionBytes;
  return { leases: leases.size, recordBytes, sessionBytes, memoryBytes };
}

/** How much more memory the users and roles of `after` take. It reads only those that differ. */
export function authMemoryGrowth(before: AuthTable, after: AuthTable): number {
  if (before === after) return 0;
  let bytes = 0;
  for (const name of NameMap.of(after.users).differingNames(before.users)) {
    bytes += userBytes(after.users.get(name)) - userBytes(before.users.get(name));
  }
  for (const name of NameMap.of(after.roles).differingNames(before.roles)) {
    bytes += roleBytes(after.roles.get(name)) - roleBytes(before.roles.get(name));
  }
  return bytes;
}

function userBytes(user: User | undefined): number {
  if (user === undefined) return 0;
  const nameBytes = textBytes(user.name);
  let bytes = USER_BYTES + nameBytes + textBytes(user.passwordHash);
  // The list of a role's holders has both names again.
  for (const role of user.roles) bytes += HELD_ROLE_BYTES + 2 * textBytes(role) + nameBytes;
  return bytes;
}

function roleBytes(role: Role | undefined): number {
  if (role === undefined) return 0;
  let bytes = ROLE_BYTES + textBytes(role.name);
  for (const { range } of role.permissions) {
    // Rights turn a single key into a range.
    const keyBytes =
      'key' in range ? 2 * range.key.length : range.start.length + (range.end?.length ?? 0);
    bytes += PERMISSION_BYTES + keyBytes;
  }
  return bytes;
}

/** One character beyond Latin-1 makes V8 use two bytes for each. */
function textBytes(text: string): number {
  return /[\u0100-\uffff]/.test(text) ? 2 * text.length : text.length;
}
