/** Reads the tables of a state, a chunk at a time, so that no record outlives its decoding. */
import type { Alarm, Alarms } from '../alarm';
import { AuthReader, decodeAlarm, decodeLease, decodeMember, decodeRemovedMember } from '../mvcc';
import { checkedBody, NAMESPACE, namespaceBounds, SessionTable } from '../mvcc';
import { TABLE_NAMESPACES, type LeaseRecord, type MemberTable, type TableSums } from '../mvcc';
import { EMPTY_AUTH_TABLE, NameMap, type AuthTable } from '../auth';
import { chunksOf, type EngineEntry, type KvEngine } from '../engine';
import { authMemoryGrowth, type SizedTables } from './table-sizes';

/** What a state keeps in memory beside its index. */
export interface OpenedTables extends SizedTables {
  readonly leases: Map<string, LeaseRecord>;
  readonly members: MemberTable;
  readonly alarms: Alarms;
  readonly auth: AuthTable;
  readonly sessions: SessionTable;
}

/** Decodes the tables, and adds their records to `sums`. */
export async function openTables(engine: KvEngine, sums: TableSums): Promise<OpenedTables> {
  const { location } = engine;
  const leases = new Map<string, LeaseRecord>();
  const members = new Map<string, ReturnType<typeof decodeMember>>();
  const removed = new Map<string, ReturnType<typeof decodeRemovedMember>>();
  const alarms: Alarm[] = [];
  const authReader = new AuthReader(location);
  const sessions = new SessionTable();
  await readTables(engine, sums, ({ key, value }) => {
    if (key[0] === NAMESPACE.lease) {
      const lease = decodeLease(location, key, value);
      leases.set(lease.leaseId, lease);
    } else if (key[0] === NAMESPACE.member) {
      const member = decodeMember(location, key, value);
      members.set(member.memberId, member);
    } else if (key[0] === NAMESPACE.removedMember) {
      const member = decodeRemovedMember(location, key, value);
      removed.set(member.memberId, member);
    } else if (key[0] === NAMESPACE.alarm) alarms.push(decodeAlarm(location, key, value));
    else if (key[0] === NAMESPACE.session) sessions.load(location, key, value);
    else if (TABLE_NAMESPACES.includes(key[0] as number)) authReader.add(key, value);
  });
  const read = authReader.table;
  // The first change would convert these maps, and then both forms would stay.
  const auth = { ...read, users: NameMap.of(read.users), roles: NameMap.of(read.roles) };
  return {
    leases,
    members: { members, removed },
    alarms,
    auth,
    sessions,
    recordBytes: sums.bytes - sessions.recordBytes,
    authMemoryBytes: authMemoryGrowth(EMPTY_AUTH_TABLE, auth),
  };
}

/** Verifies each record's checksum and adds it to `sums`, but keeps nothing in memory. */
export function checkTables(engine: KvEngine, sums: TableSums): Promise<void> {
  return readTables(engine, sums, ({ key, value }) => checkedBody(engine.location, key, value));
}

async function readTables(
  engine: KvEngine,
  sums: TableSums,
  visit: (record: EngineEntry) => unknown,
): Promise<void> {
  const { start } = namespaceBounds(TABLE_NAMESPACES[0] as number);
  const { end } = namespaceBounds(TABLE_NAMESPACES.at(-1) as number);
  for await (const chunk of chunksOf(engine.iterate({ start, end }))) {
    for (const record of chunk) {
      visit(record);
      sums.put(record.key, record.value);
    }
  }
}
