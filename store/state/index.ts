/** The replicated state on an engine: apply, reads, old events. */
export type { Configuration, MemberTable } from '../mvcc';
export type { BatchResult, StateEntry } from './apply/batch-result';
export { attachedKeys } from './read/attached-keys';
export { EventReader, type EventSlice } from './read/event-reader';
export { FileExport } from './snapshot/file-export';
export { FileImport } from './snapshot/file-import';
export { ForeignSnapshot } from './snapshot/foreign-snapshot';
export type { ForeignChange, ForeignState } from './snapshot/foreign-snapshot';
export { BulkWriter } from './snapshot/bulk-writer';
export { SnapshotCheck } from './snapshot/snapshot-check';
export {
  asSnapshotDamage,
  decodeFilesHeader,
  decodeSnapshotHeader,
  encodedBytes,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
} from './snapshot/snapshot-format';
export { StateExport } from './snapshot/state-export';
export type { HashPoint, StateHashes } from './integrity/state-hashes';
export type { ReclaimMode } from './reclaimer';
export { checkOwner, openState } from './open';
export { writeFirstIndex } from './snapshot/first-index';
export { putOwnRecords, StateImport } from './snapshot/state-import';
export type { RestoredCluster, RestoreTarget } from './snapshot/restore-writer';
export { restoreForeign, StateRestore } from './snapshot/state-restore';
export type { StateStoreOptions } from './state-options';
export { StateStore } from './state-store';
export { evaluateTxnAt, verdictAt, type HistoricalState } from './read/read-txn';
export type { ExportContent } from './snapshot/state-export';
export { dataBytesOf, Fill, FILLED, heldBytesOf, INCOMPRESSIBLE, indexBytesOf, ROOM } from './fill';
export { usedBytesOf } from './fill';
export { measureTables } from './table-sizes';
export type { OpenedIndex } from './open-index';
export type { Capacity, Sizes } from './fill';
export { evaluateCommand } from './apply/evaluate';
export { RecordReader } from './read/record-reader';
