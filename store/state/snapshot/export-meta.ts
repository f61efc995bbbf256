/** The header and the meta records with which an export begins. */
import type { EngineEntry } from '../../engine';
import { META_KEYS, putApplied, putClusterId, putMetaCounter, RecordWriter } from '../../mvcc';
import { SCHEMA_VERSION, type AppliedRecord, type HistoryStart, type RecordSink } from '../../mvcc';
import { encodeSnapshotHeader } from './snapshot-format';

/** What an export says about its state. */
export interface ExportMeta {
  readonly applied: AppliedRecord;
  readonly header: Uint8Array;
  /** In key order. */
  readonly records: readonly EngineEntry[];
}

/** What a snapshot contains. */
export interface DescribedState extends HistoryStart {
  readonly clusterId: string;
  readonly applied: AppliedRecord;
  readonly keys: number;
}

/** Encodes the header and the meta records. */
export function exportMetaOf(state: DescribedState): ExportMeta {
  const { clusterId, applied, keys } = state;
  const records: EngineEntry[] = [];
  const sink: RecordSink = {
    put: (key, value) => void records.push({ key, value }),
    delete: () => undefined,
  };
  const writer = new RecordWriter();
  putApplied(writer, sink, applied);
  putMetaCounter(writer, sink, META_KEYS.baseRevision, state.baseRevision);
  putClusterId(writer, sink, clusterId);
  putMetaCounter(writer, sink, META_KEYS.compactDone, state.compactDone);
  putMetaCounter(writer, sink, META_KEYS.schema, SCHEMA_VERSION);
  const appliedValue = (records[0] as EngineEntry).value;
  const header = encodeSnapshotHeader({ schema: SCHEMA_VERSION, clusterId, keys, appliedValue });
  return { applied, header, records };
}
