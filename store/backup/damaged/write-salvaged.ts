/** Writes the keys and leases of a settled state as a backup without history. */
import type { Hash128 } from '../../../base/encoding/hash128';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../auth';
import type { EngineEntry, KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import {
  addToStateHash,
  authDifferences,
  emptyApplied,
  META_KEYS,
  NAMESPACE,
  putApplied,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  snapshotParts,
} from '../../mvcc';
import { encodeEnd, encodeRecords, encodeSnapshotHeader, SnapshotCheck } from '../../state';
import type { OnProgress } from '../progress';
import { checkedPieces } from '../save';
import { writeSnapshotFile } from '../snapshot-file';
import { recordsOf } from './settle';

const PIECE_BYTES = 1024 * 1024;

/** The file, and what it has besides the engine's keys and leases. */
export interface SalvagedContent {
  readonly target: string;
  readonly madeMs: number;
  readonly clusterId: string;
  readonly revision: Revision;
  /** The state hash of the keys alone. */
  readonly keysHash: Hash128;
  readonly auth: AuthTable;
  readonly onProgress?: OnProgress | undefined;
}

/** Resolves with the size of the file, which gets its name only if a restore would accept it. */
export function writeSalvaged(engine: KvEngine, content: SalvagedContent): Promise<number> {
  const { target, madeMs, clusterId, revision, onProgress } = content;
  const writer = new RecordWriter();
  const stateHash = content.keysHash.slice();
  const users: EngineEntry[] = [];
  for (const { new: record } of authDifferences(writer, EMPTY_AUTH_TABLE, storable(content.auth))) {
    if (record === undefined) continue;
    addToStateHash(stateHash, record);
    users.push({ key: record.engineKey, value: record.engineValue });
  }
  users.sort((a, b) => Buffer.compare(a.key, b.key));
  const meta: EngineEntry[] = [];
  const put = (key: Uint8Array, value: Uint8Array): void => void meta.push({ key, value });
  const sink = { put, delete: () => undefined };
  putApplied(writer, sink, { ...emptyApplied(), revision, compactRevision: revision, stateHash });
  putMetaCounter(writer, sink, META_KEYS.baseRevision, revision);
  putMetaCounter(writer, sink, META_KEYS.compactDone, revision);
  const appliedValue = (meta[0] as EngineEntry).value;
  const header = encodeSnapshotHeader({ schema: SCHEMA_VERSION, clusterId, appliedValue });
  const keys = recordsOf(engine, [NAMESPACE.current, NAMESPACE.lease, NAMESPACE.leaseKey]);
  const pieces = encodeStream([meta, keys, users]);
  const reading = { next: async () => (await pieces.next()).value };
  const checked = checkedPieces(reading, new SnapshotCheck(header), onProgress);
  return writeSnapshotFile(target, { madeMs, header }, checked);
}

/** The first revision of a table means that it has no records. */
function storable(auth: AuthTable): AuthTable {
  if (auth.revision > EMPTY_AUTH_TABLE.revision) return auth;
  if (auth.users.size + auth.roles.size === 0) return EMPTY_AUTH_TABLE;
  return { ...auth, revision: auth.revision + 1 };
}

async function* encodeStream(
  parts: readonly (Iterable<EngineEntry> | AsyncIterable<EngineEntry>)[],
): AsyncGenerator<Uint8Array, undefined> {
  const counted = snapshotParts().filter(({ isOptional }) => !isOptional);
  const counts = new Map(counted.map(({ namespace }) => [namespace, 0]));
  const records: EngineEntry[] = [];
  let bytes = 0;
  for (const part of parts) {
    for await (const record of part) {
      const namespace = record.key[0] as number;
      counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
      records.push(record);
      bytes += record.key.length + record.value.length;
      if (bytes < PIECE_BYTES) continue;
      bytes = 0;
      yield encodeRecords(records.splice(0));
    }
  }
  yield Buffer.concat([encodeRecords(records), encodeEnd(counts)]);
}
