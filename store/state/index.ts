/** The replicated state on an engine: apply, reads, old events. */
export type { Configuration, MemberTable } from '../mvcc';
export type { AppliedPosition, ApplyOutcome, BatchLimits, StateEntry } from './apply/apply-outcome';
export { EventReader, type EventSlice, type SweepObstacle } from './read/event-reader';
export type { KeyCounter } from './read/key-counter';
export { RangeReader } from './read/range-reader';
export { buildSnapshot, type ForeignState } from './snapshot/snapshot-builder';
export { SnapshotCheck } from './snapshot/snapshot-check';
export { StateExport } from './snapshot/state-export';
export type { HashPoint, StateHashes } from './integrity/state-hashes';
export type { StateUpkeep } from './state-upkeep';
export { StateImport } from './snapshot/state-import';
export { StateRestore } from './snapshot/state-restore';
export type { StateStoreOptions } from './state-options';
export { StateStore } from './state-store';
export { evaluateTxnAt, type HistoricalState } from './read/read-txn';
export { streamTxn, type TxnSource } from './read/stream-txn';
export type { Sweeper } from './sweep/sweeper';
export type { ExportContent } from './snapshot/state-export';
