/** Builds a snapshot without members from the changes, leases and users of another store. */
import { addHash128, emptyHash128, type Hash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../auth';
import { chunksOf, type EngineEntry, type KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { KeyValue, Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  addToStateHash,
  authDifferences,
  currentKey,
  decodeCurrent,
  decodeHistory,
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
import { decodeReference, ForeignRecord, type ReadValue } from './foreign-values';
import {
  encodeEnd,
  encodeSnapshotHeader,
  framedBytes,
  PieceWriter,
  VALUE_BYTES_MAX,
  valueBytesMaxOf,
} from './snapshot-format';

const PIECE_BYTES = 1024 * 1024;

/** The content of another store. */
export interface ForeignState {
  /** Default: that of the last change or compaction. */
  readonly revision?: number;
  readonly compactRevision: Revision;
  /** In order: all above the compact revision, and at least those that are visible at it. */
  readonly changes: Iterable<ForeignChange>;
  /** Must work until the snapshot's pieces are consumed. */
  readonly readValue: ReadValue;
  /** TTLs in seconds by lease id. */
  readonly leases: ReadonlyMap<string, number>;
  /** How much of those TTLs is used up. Default: nothing. */
  readonly elapsedSeconds?: ReadonlyMap<string, number>;
  readonly auth: AuthTable;
}

/** A snapshot as `snapshot-format.ts` describes it. */
export interface BuiltSnapshot {
  readonly header: Uint8Array;
  /** Each call reads the values again. */
  readonly pieces: () => AsyncIterable<Uint8Array>;
  readonly keys: number;
  /** Leases that keys name and the state lacks. They get the longest TTL. */
  readonly missingLeases: readonly string[];
  /** The keys that one request could not write again, each with its size. */
  readonly largeKeys: readonly string[];
}

/** Sorts the records in `engine`, which must be empty and stay open while `pieces` is consumed. */
export async function buildSnapshot(
  state: ForeignState,
  engine: KvEngine,
  keepsHistory: boolean,
  requestBytesMax: number = STORE_LIMITS.requestBytesMax,
): Promise<BuiltSnapshot> {
  const writer = new RecordWriter();
  const bulk = new BulkWriter(engine);
  const logFrom = keepsHistory ? state.compactRevision : Infinity;
  const replayed = await replayChanges(state.changes, logFrom, engine, bulk);
  // If the last changes were deletions and are compacted, they have no records.
  const revision = Math.max(
    FIRST_REVISION,
    state.revision ?? state.compactRevision,
    replayed.lastRevision,
  ) as Revision;
  const { stateHash, leaseIds, largeKeys, keys } = await indexKeys(engine, bulk, requestBytesMax);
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
  const { firstLogged, logCrc } = replayed;
  const compactRevision = keepsHistory ? state.compactRevision : revision;
  putApplied(writer, bulk, { ...emptyApplied(), revision, compactRevision, stateHash, logCrc });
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
  const pieces = (): AsyncIterable<Uint8Array> => encodeStream(engine, state.readValue);
  return { header, pieces, missingLeases, largeKeys, keys };
}

/** Sums the hashes of the current keys, and attaches them to their leases. */
async function indexKeys(
  engine: KvEngine,
  bulk: BulkWriter,
  requestBytesMax: number,
): Promise<{
  readonly stateHash: Hash128;
  readonly leaseIds: ReadonlySet<string>;
  readonly largeKeys: readonly string[];
  readonly keys: number;
}> {
  let keys = 0;
  const largeKeys: string[] = [];
  const writer = new RecordWriter();
  const stateHash = emptyHash128();
  const leaseIds = new Set<string>();
  for await (const chunk of chunksOf(engine.iterate(namespaceBounds(NAMESPACE.current)))) {
    keys += chunk.length;
    for (const entry of chunk) {
      const { keyValue } = decodeCurrent(engine.location, entry.key, entry.value);
      const { key, leaseId } = keyValue;
      const { hash, length } = decodeReference(keyValue.value);
      addHash128(stateHash, hash);
      if (key.length + length > requestBytesMax) largeKeys.push(describeSize(keyValue));
      if (leaseId === NO_ID) continue;
      putAttachment(writer, bulk, leaseId, key);
      leaseIds.add(leaseId);
    }
    if (bulk.isDue) await bulk.startWrite();
  }
  return { stateHash, leaseIds, largeKeys, keys };
}

async function* encodeStream(engine: KvEngine, read: ReadValue): AsyncGenerator<Uint8Array> {
  const counted = snapshotParts().filter(({ isOptional }) => !isOptional);
  const counts = new Map(counted.map(({ namespace }) => [namespace, 0]));
  const tooLarge: string[] = [];
  const records: ForeignRecord[] = [];
  let bytes = 0;
  for await (const chunk of chunksOf(engine.iterate({ start: Uint8Array.of(NAMESPACE.meta) }))) {
    for (const entry of chunk) {
      const record = new ForeignRecord(engine.location, entry);
      if (isTooLarge(record)) tooLarge.push(describeRecord(engine.location, entry));
      // The reader would call such a record corrupt. The rest is read only to name them all.
      if (tooLarge.length > 0) continue;
      const namespace = record.key[0] as number;
      counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
      records.push(record);
      bytes += framedBytes(record.key.length) + framedBytes(record.valueBytes);
      if (bytes < PIECE_BYTES) continue;
      yield encodePiece(records.splice(0), bytes, read);
      bytes = 0;
    }
  }
  if (records.length > 0) yield encodePiece(records, bytes, read);
  if (tooLarge.length > 0) {
    throw storeError(
      'STORE_TOO_LARGE',
      `The limits are ${STORE_LIMITS.keyBytesMax} bytes for a key and ${VALUE_BYTES_MAX} for a ` +
        `value. Too large: ${tooLarge.join(', ')}. Delete such a key in etcd. To drop old ` +
        'versions, compact etcd, or restore without history by a --bump-revision above 0',
    );
  }
  yield encodeEnd(counts);
}

function encodePiece(
  records: readonly ForeignRecord[],
  bytes: number,
  read: ReadValue,
): Uint8Array {
  const piece = new PieceWriter(bytes);
  for (const record of records) record.writeValue(piece.add(record.key, record.valueBytes), read);
  return piece.finish();
}

function isTooLarge({ key, valueBytes }: ForeignRecord): boolean {
  const isHistory = key[0] === NAMESPACE.history;
  // The history's keys are escaped, which at most doubles them, and end with a revision.
  const keyBytesMax = isHistory ? 2 * STORE_LIMITS.keyBytesMax + 14 : STORE_LIMITS.keyBytesMax;
  const isKeyTooLong = key.length - 1 > keyBytesMax && (isHistory || key[0] === NAMESPACE.current);
  return isKeyTooLong || valueBytes > valueBytesMaxOf(key);
}

function describeRecord(location: string, { key, value }: EngineEntry): string {
  if (key[0] === NAMESPACE.current)
    return describeSize(decodeCurrent(location, key, value).keyValue);
  if (key[0] !== NAMESPACE.history) return `record ${describeKey(key)}`;
  return `an old version of ${describeSize(decodeHistory(location, key, value).keyValue)}`;
}

function describeSize({ key, value }: KeyValue): string {
  const name = describeKey(currentKey(key)).replace(/^\w+ /, '');
  return `${name} (${key.length + decodeReference(value).length} bytes)`;
}
