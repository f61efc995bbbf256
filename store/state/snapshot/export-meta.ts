/** The header and the meta records with which an export begins. */
import { copyBytes } from '../../../base/encoding/bytes';
import { subtractHash128, type Hash128 } from '../../../base/encoding/hash128';
import type { EngineEntry, EngineSnapshot, KvEngine } from '../../engine';
import {
  corrupt,
  decodeApplied,
  decodeClusterId,
  decodeMetaCounter,
  META_KEYS,
  putApplied,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  snapshotMetaKeys,
  type AppliedRecord,
  type RecordSink,
} from '../../mvcc';
import { encodeSnapshotHeader } from './snapshot-format';

/** What an export says about its state. */
export interface ExportMeta {
  readonly applied: AppliedRecord;
  readonly header: Uint8Array;
  /** In key order. */
  readonly records: readonly EngineEntry[];
}

/**
 * Reads the meta records. With `omittedSessions`, the hash of a session table that the export
 * leaves out, they describe the state without it: that is layout 1, which every release reads.
 */
export function readExportMeta(
  engine: KvEngine,
  snapshot: EngineSnapshot,
  omittedSessions: Hash128 | undefined,
): ExportMeta {
  const { location } = engine;
  const meta = new Map<Uint8Array, Uint8Array>();
  for (const key of snapshotMetaKeys()) {
    const value = engine.getSync(key, { snapshot });
    if (value !== undefined) meta.set(key, value);
  }
  const required = (key: Uint8Array): Uint8Array => {
    const value = meta.get(key);
    if (value === undefined) throw corrupt(location, 'a meta record is missing');
    return value;
  };
  const replacing = (key: Uint8Array): RecordSink => ({
    put: (_key, value) => void meta.set(key, copyBytes(value)),
    delete: () => void meta.delete(key),
  });
  const applied = decodeApplied(location, required(META_KEYS.applied));
  let schema = decodeMetaCounter(location, META_KEYS.schema, required(META_KEYS.schema));
  if (omittedSessions !== undefined) {
    const writer = new RecordWriter();
    schema = SCHEMA_VERSION;
    subtractHash128(applied.stateHash, omittedSessions);
    putApplied(writer, replacing(META_KEYS.applied), applied);
    putMetaCounter(writer, replacing(META_KEYS.schema), META_KEYS.schema, schema);
  }
  const header = encodeSnapshotHeader({
    schema,
    clusterId: decodeClusterId(location, required(META_KEYS.clusterId)),
    appliedValue: required(META_KEYS.applied),
  });
  return { applied, header, records: [...meta].map(([key, value]) => ({ key, value })) };
}
