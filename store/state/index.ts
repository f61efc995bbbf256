/** The replicated state on an engine: apply, reads, old events. */
export type { Configuration, MemberRecord, MemberTable, NewMember } from '../mvcc';
export type { AppliedPosition, ApplyOutcome, StateEntry } from './apply/apply-outcome';
export { checkGrant } from './apply/evaluate';
export { EventReader, type EventLimits, type EventSlice } from './read/event-reader';
export type { KeyCounter } from './read/key-counter';
export { RangeReader, type RangeRead } from './read/range-reader';
export { buildSnapshot, type ForeignState } from './snapshot/snapshot-builder';
export { SnapshotCheck } from './snapshot/snapshot-check';
export { StateExport } from './snapshot/state-export';
export type { HashPoint, StateHashes } from './integrity/state-hashes';
export type { StateUpkeep } from './state-upkeep';
export { StateImport, type StateImportOptions } from './snapshot/state-import';
export { StateRestore, type StateRestoreOptions } from './snapshot/state-restore';
export { StateStore, type StateStoreOptions } from './state-store';
export { replayTxn, type ReplayState } from './read/replay-txn';
export type { ExportContent } from './snapshot/state-export';
