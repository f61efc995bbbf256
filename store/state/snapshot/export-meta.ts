/** The header and the meta records with which an export begins. */
import { copyBytes } from '../../../base/encoding/bytes';
import { subtractHash128, type Hash128 } from '../../../base/encoding/hash128';
import { readValue, type EngineEntry, type KvEngine } from '../../engine';
import {
  checkedBody,
  corrupt,
  decodeApplied,
  decodeClusterId,
  META_KEYS,
  putApplied,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  snapshotMetaKeys,
  type AppliedRecord,
  type RecordSink,
} from '../../mvcc';
import type { ReadView } from '../read/read-view';
import type { SweptView } from '../sweep/swept-view';
import { encodeSnapshotHeader } from './snapshot-format';

/** What an export says about its state. */
export interface ExportMeta {
  readonly applied: AppliedRecord;
  readonly header: Uint8Array;
  /** In key order. */
  readonly records: readonly EngineEntry[];
}

/**
 * The state's layout, or the hash of a session table that the export leaves out. Without that
 * table the state is in layout 1, which a restore requires.
 */
export type ExportLayout = { readonly schema: number } | { readonly omittedSessions: Hash128 };

/** Reads the meta records, and makes them describe what the export contains. */
export async function readExportMeta(
  engine: KvEngine,
  { snapshot }: ReadView,
  swept: SweptView,
  layout: ExportLayout,
): Promise<ExportMeta> {
  const { location } = engine;
  const meta = new Map<Uint8Array, Uint8Array>();
  for (const key of snapshotMetaKeys()) {
    const value = await readValue(engine, key, snapshot);
    if (value === undefined) continue;
    checkedBody(location, key, value);
    meta.set(key, value);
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
  const stored = decodeApplied(location, required(META_KEYS.applied));
  const logCrc = await swept.logCrcThrough(stored.revision, stored.stateHash);
  const applied = { ...stored, logCrc: logCrc ?? stored.logCrc };
  if ('omittedSessions' in layout) subtractHash128(applied.stateHash, layout.omittedSessions);
  const schema = 'schema' in layout ? layout.schema : SCHEMA_VERSION;
  const writer = new RecordWriter();
  putApplied(writer, replacing(META_KEYS.applied), applied);
  putMetaCounter(writer, replacing(META_KEYS.schema), META_KEYS.schema, schema);
  const header = encodeSnapshotHeader({
    schema,
    clusterId: decodeClusterId(location, required(META_KEYS.clusterId)),
    appliedValue: required(META_KEYS.applied),
  });
  return { applied, header, records: [...meta].map(([key, value]) => ({ key, value })) };
}
