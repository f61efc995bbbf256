/** Builds a snapshot without history or members from the keys and leases of another store. */
import { compareBytes, copyBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { EngineEntry } from '../../engine';
import { storeError } from '../../errors';
import type { KeyValue, Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  addToStateHash,
  CurrentRecordMaker,
  describeKey,
  emptyApplied,
  META_KEYS,
  putApplied,
  putAttachment,
  putLease,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  snapshotParts,
  type RecordSink,
} from '../../mvcc';
import { encodeEnd, encodeRecords, encodeSnapshotHeader, VALUE_BYTES_MAX } from './snapshot-format';

/** A store at one revision. */
export interface ForeignState {
  readonly revision: Revision;
  /** TTLs in seconds by lease id. */
  readonly leases: ReadonlyMap<string, number>;
  /** The TTL of a lease that a key names and `leases` lacks. */
  readonly missingLeaseTtl: number;
  /** All keys in order. Called twice, since the header holds their hash. */
  pages(): AsyncIterable<readonly KeyValue[]>;
}

/** A snapshot as `snapshot-format.ts` describes it. */
export interface BuiltSnapshot {
  readonly header: Uint8Array;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Reads `state` once for the header, and again while `pieces` is consumed. */
export async function buildSnapshot(state: ForeignState): Promise<BuiltSnapshot> {
  const { revision } = state;
  const applied = { ...emptyApplied(), revision, compactRevision: revision };
  const writer = new RecordWriter();
  const maker = new CurrentRecordMaker();
  const ttls = new Map(state.leases);
  const leases = new RecordList();
  for await (const page of state.pages()) {
    for (const pair of page) {
      const { key, value } = currentRecord(maker, pair);
      addToStateHash(applied.stateHash, { engineKey: key, engineValue: value });
      if (pair.leaseId === NO_ID) continue;
      putAttachment(writer, leases, pair.leaseId, pair.key);
      if (!ttls.has(pair.leaseId)) ttls.set(pair.leaseId, state.missingLeaseTtl);
    }
  }
  for (const [leaseId, ttlSeconds] of ttls) {
    const lease = { leaseId, ttlSeconds, remainingSeconds: ttlSeconds, grantedRevision: revision };
    putLease(writer, leases, lease);
  }
  const meta = new RecordList();
  putApplied(writer, meta, applied);
  const { value: appliedValue } = meta.sorted()[0] as EngineEntry;
  putMetaCounter(writer, meta, META_KEYS.baseRevision, revision);

  async function* records(): AsyncGenerator<readonly EngineEntry[]> {
    yield meta.sorted();
    for await (const page of state.pages()) yield page.map((pair) => currentRecord(maker, pair));
    yield leases.sorted();
  }
  return {
    header: encodeSnapshotHeader({ schema: SCHEMA_VERSION, clusterId: NO_ID, appliedValue }),
    pieces: encodeStream(records()),
  };
}

function currentRecord(maker: CurrentRecordMaker, pair: KeyValue): EngineEntry {
  const { engineKey: key, engineValue: value } = maker.make({ ...pair, modSub: 0 });
  if (pair.key.length > STORE_LIMITS.keyBytesMax || value.length > VALUE_BYTES_MAX) {
    throw storeError(
      'STORE_TOO_LARGE',
      `Record ${describeKey(key)} is too large: the limits are ${STORE_LIMITS.keyBytesMax} bytes ` +
        `for a key and ${VALUE_BYTES_MAX} for a value`,
    );
  }
  return { key, value };
}

async function* encodeStream(
  batches: AsyncIterable<readonly EngineEntry[]>,
): AsyncGenerator<Uint8Array> {
  const counted = snapshotParts().filter(({ isOptional }) => !isOptional);
  const counts = new Map(counted.map(({ namespace }) => [namespace, 0]));
  for await (const records of batches) {
    for (const { key } of records) {
      const namespace = key[0] as number;
      counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
    }
    yield encodeRecords(records);
  }
  yield encodeEnd(counts);
}

class RecordList implements RecordSink {
  #records: EngineEntry[] = [];

  put(key: Uint8Array, value: Uint8Array): void {
    this.#records.push({ key: copyBytes(key), value: copyBytes(value) });
  }

  delete(key: Uint8Array): void {
    this.#records = this.#records.filter((record) => compareBytes(record.key, key) !== 0);
  }

  sorted(): readonly EngineEntry[] {
    return this.#records.sort((a, b) => compareBytes(a.key, b.key));
  }
}
