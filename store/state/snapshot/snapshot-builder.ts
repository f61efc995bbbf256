/** Builds a snapshot without members from the changes, leases and users of another store. */
import { emptyHash128, type Hash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../auth';
import { chunksOf, type KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  addToStateHash,
  authDifferences,
  decodeCurrent,
  describeKey,
  emptyApplied,
  FIRST_REVISION,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putAttachment,
  putLease,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  snapshotParts,
} from '../../mvcc';
import { BulkWriter } from './bulk-writer';
import { replayChanges, type ForeignChange } from './foreign-replay';
import { encodeEnd, encodeRecords, encodeSnapshotHeader, VALUE_BYTES_MAX } from './snapshot-format';

/** The content of another store. */
export interface ForeignState {
  /** Default: that of the last change or compaction. */
  readonly revision?: number;
  readonly compactRevision: Revision;
  /** In order: all above the compact revision, and at least those that are visible at it. */
  readonly changes: Iterable<ForeignChange>;
  /** TTLs in seconds by lease id. */
  readonly leases: ReadonlyMap<string, number>;
  /** How much of those TTLs is used up. Default: nothing. */
  readonly elapsedSeconds?: ReadonlyMap<string, number>;
  readonly auth: AuthTable;
}

/** A snapshot as `snapshot-format.ts` describes it. */
export interface BuiltSnapshot {
  readonly header: Uint8Array;
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Leases that keys name and the state lacks. They get the longest TTL. */
  readonly missingLeases: readonly string[];
}

/** Sorts the records in `engine`, which must be empty and stay open while `pieces` is consumed. */
export async function buildSnapshot(
  state: ForeignState,
  engine: KvEngine,
  keepsHistory: boolean,
): Promise<BuiltSnapshot> {
  const [writer, bulk] = [new RecordWriter(), new BulkWriter(engine)];
  const logFrom = keepsHistory ? state.compactRevision : Infinity;
  const replayed = await replayChanges(state.changes, logFrom, engine, bulk);
  // If the last changes were deletions and are compacted, they have no records.
  const revision = Math.max(
    FIRST_REVISION,
    state.revision ?? state.compactRevision,
    replayed.lastRevision,
  ) as Revision;
  const { stateHash, leaseIds } = await indexKeys(engine, bulk);
  const missingLeases = [...leaseIds].filter((id) => !state.leases.has(id));
  for (const leaseId of [...state.leases.keys(), ...missingLeases]) {
    const ttlSeconds = state.leases.get(leaseId) ?? STORE_LIMITS.leaseTtlSecondsMax;
    const remainingSeconds = ttlSeconds - (state.elapsedSeconds?.get(leaseId) ?? 0);
    const lease = { leaseId, ttlSeconds, remainingSeconds, grantedRevision: revision };
    putLease(writer, bulk, lease);
    if (bulk.isDue) await bulk.write();
  }
  for (const { new: record } of authDifferences(writer, EMPTY_AUTH_TABLE, state.auth)) {
    if (record === undefined) continue;
    addToStateHash(stateHash, record);
    bulk.put(record.engineKey, record.engineValue);
  }
  const { firstLogged, fold } = replayed;
  const compactRevision = keepsHistory ? state.compactRevision : revision;
  putApplied(writer, bulk, { ...emptyApplied(), revision, compactRevision, stateHash, fold });
  putMetaCounter(
    writer,
    bulk,
    META_KEYS.baseRevision,
    firstLogged > 0 ? firstLogged - 1 : revision,
  );
  putMetaCounter(writer, bulk, META_KEYS.compactDone, compactRevision);
  await bulk.write();
  const appliedValue = engine.getSync(META_KEYS.applied) as Uint8Array;
  const header = encodeSnapshotHeader({ schema: SCHEMA_VERSION, clusterId: NO_ID, appliedValue });
  return { header, pieces: encodeStream(engine), missingLeases };
}

/** Hashes the current keys, and attaches them to their leases. */
async function indexKeys(
  engine: KvEngine,
  bulk: BulkWriter,
): Promise<{ readonly stateHash: Hash128; readonly leaseIds: ReadonlySet<string> }> {
  const [writer, stateHash, leaseIds] = [new RecordWriter(), emptyHash128(), new Set<string>()];
  for await (const chunk of chunksOf(engine.iterate(namespaceBounds(NAMESPACE.current)))) {
    for (const { key, value } of chunk) {
      const record = decodeCurrent(engine.location, key, value);
      addToStateHash(stateHash, record);
      const { leaseId } = record.keyValue;
      if (leaseId === NO_ID) continue;
      putAttachment(writer, bulk, leaseId, record.keyValue.key);
      leaseIds.add(leaseId);
    }
    if (bulk.isDue) await bulk.write();
  }
  return { stateHash, leaseIds };
}

async function* encodeStream(engine: KvEngine): AsyncGenerator<Uint8Array> {
  const counted = snapshotParts().filter(({ isOptional }) => !isOptional);
  const counts = new Map(counted.map(({ namespace }) => [namespace, 0]));
  for await (const records of chunksOf(engine.iterate({ start: Uint8Array.of(NAMESPACE.meta) }))) {
    for (const { key, value } of records) {
      checkSize(key, value);
      const namespace = key[0] as number;
      counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
    }
    yield encodeRecords(records);
  }
  yield encodeEnd(counts);
}

function checkSize(key: Uint8Array, value: Uint8Array): void {
  const isHistory = key[0] === NAMESPACE.history;
  // The history's keys are escaped, which at most doubles them, and end with a revision.
  const keyBytesMax = isHistory ? 2 * STORE_LIMITS.keyBytesMax + 14 : STORE_LIMITS.keyBytesMax;
  const isKeyTooLong = key.length - 1 > keyBytesMax && (isHistory || key[0] === NAMESPACE.current);
  if (!isKeyTooLong && value.length <= VALUE_BYTES_MAX) return;
  throw storeError(
    'STORE_TOO_LARGE',
    `Record ${describeKey(key)} is too large: the limits are ${STORE_LIMITS.keyBytesMax} bytes ` +
      `for a key and ${VALUE_BYTES_MAX} for a value` +
      (isHistory ? '. It is an old version, which a restore without history leaves out' : ''),
  );
}
