/** Turns the records in an engine into a state that opens, and has no history. */
import { addHash128, emptyHash128 } from '../../base/encoding/hash128';
import { NO_ID } from '../../base/encoding/hex-id';
import { recordsOf, type EngineEntry, type KvEngine } from '../../store/engine';
import { STORE_LIMITS } from '../../store/limits';
import {
  beginJournal,
  changeBounds,
  decodeChange,
  encodeChange,
  hashPair,
  leaseIdOfKey,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putClusterId,
  putFlushed,
  putLease,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  TABLE_NAMESPACES,
  TableSums,
  type AppliedRecord,
  type KeyIndex,
  type StoredChange,
  type StoredPut,
} from '../../store/mvcc';
import { BulkWriter } from '../../store/state';
import type { OnProgress } from '../file/progress';

const { meta, journal, lease, member, removedMember, index } = NAMESPACE;

/** What a state keeps. It never has members. */
export interface Settlement {
  readonly clusterId: string;
  /** The state's position, whose hashes are replaced. */
  readonly position: AppliedRecord;
  /** True for at most one version of a key. */
  readonly isKept: (put: StoredPut) => boolean;
  /** The namespaces of the tables to clear. */
  readonly cleared: readonly number[];
  /** Records of tables, to add after that. */
  readonly added?: readonly EngineEntry[];
  readonly onProgress?: OnProgress | undefined;
}

/** Resolves with the leases that keys name and the state lacked. They get the longest TTL. */
export async function settle(engine: KvEngine, settlement: Settlement): Promise<string[]> {
  const { clusterId, position, isKept, cleared, added = [], onProgress } = settlement;
  const { revision } = position;
  const bulk = new BulkWriter(engine);
  const writer = new RecordWriter();
  const keysHash = emptyHash128();
  const leaseIds = new Set<string>();
  let bytes = 0;
  for await (const { key, value } of recordsOf(engine, changeBounds(0))) {
    const change = decodeChange(engine.location, key, value);
    if (change.kind === 'put' && isKept(change)) {
      addHash128(keysHash, hashPair(change.keyValue, change.sub));
      leaseIds.add(change.keyValue.leaseId);
    } else bulk.delete(key);
    if (bulk.isDue) await bulk.write();
    onProgress?.('checking', (bytes += key.length + value.length));
  }
  for (const namespace of [meta, journal, member, removedMember, index, ...cleared]) {
    for await (const { key } of recordsOf(engine, namespaceBounds(namespace))) bulk.delete(key);
  }
  for (const { key, value } of added) bulk.put(key, value);
  leaseIds.delete(NO_ID);
  for await (const { key } of recordsOf(engine, namespaceBounds(lease))) {
    leaseIds.delete(leaseIdOfKey(key));
  }
  for (const leaseId of leaseIds) {
    const ttlSeconds = STORE_LIMITS.leaseTtlSecondsMax;
    const granted = { ttlSeconds, remainingSeconds: ttlSeconds, grantedRevision: revision };
    putLease(writer, bulk, { leaseId, ...granted });
  }
  await bulk.write();

  const { hash: stateHash, crc: tablesCrc } = await sumTables(engine);
  addHash128(stateHash, keysHash);
  const applied = { ...position, stateHash, tablesCrc, link: beginJournal(writer, bulk, position) };
  putApplied(writer, bulk, applied);
  putFlushed(writer, bulk, applied);
  putClusterId(writer, bulk, clusterId);
  putMetaCounter(writer, bulk, META_KEYS.schema, SCHEMA_VERSION);
  putMetaCounter(writer, bulk, META_KEYS.baseRevision, revision);
  putMetaCounter(writer, bulk, META_KEYS.compactDone, position.compactRevision);
  await bulk.write();
  return [...leaseIds];
}

/** Whether a put is the live version of its key. */
export function isLive(keys: KeyIndex, { keyValue, main, sub }: StoredPut): boolean {
  const version = keys.find(keyValue.key, Infinity);
  return version?.main === main && version.sub === sub;
}

/** Adds changes to an engine. */
export function putChanges(engine: KvEngine, changes: readonly StoredChange[]): Promise<void> {
  const batch = engine.batch();
  const writer = new RecordWriter();
  for (const change of changes) {
    const { key, value } = encodeChange(writer, change);
    batch.put(key, value);
  }
  return batch.write();
}

/** The sums over the tables in an engine. */
export async function sumTables(engine: KvEngine): Promise<TableSums> {
  const sums = new TableSums();
  for (const namespace of TABLE_NAMESPACES) {
    for await (const { key, value } of recordsOf(engine, namespaceBounds(namespace))) {
      sums.put(key, value);
    }
  }
  return sums;
}
