/** The multi-version keyspace: its records, and the evaluation of commands on them. Pure. */
export { decodeAlarm } from './alarm-record';
export { authDifferences, decodeAuth } from './auth-record';
export {
  checkedBody,
  CRC_BYTES,
  corrupt,
  decodeBody,
  describeKey,
  RecordWriter,
  type RecordSink,
  sealRecord,
} from './checked-record';
export { dueRevisions, supersededKey } from './compaction-plan';
export { CountIndex, fillsBlock, type CountPlan, type DueBlock } from './blocks/count-index';
export type { KnownKeys } from './blocks/hot-keys';
export type { KeySetChanges } from './blocks/key-set-changes';
export { CountsBuilder, decodeCounts, putCounts } from './counts-record';
export {
  addToStateHash,
  CurrentRecordHasher,
  CurrentRecordMaker,
  decodeCurrent,
  removeFromStateHash,
  type CurrentRecord,
} from './current-column';
export { decodeGrants, putGrants, type GrantsRecord } from './grants-record';
export { decodeUntimed, putUntimed, type UntimedRecord } from './untimed-record';
export { decodeRetained, putRetained, type RetainedRecord } from './retained-record';
export { decodeHistory, putSuperseded } from './history';
export { beginJournal, decodeJournal } from './journal';
export {
  currentBounds,
  currentKey,
  currentKeyOfShadow,
  historyBounds,
  historyKey,
  journalKey,
  keyOfCurrent,
  leaseIdOfKey,
  leaseAttachmentBounds,
  leaseAttachmentKey,
  NAMESPACE,
  SENTINEL_KEYS,
  namespaceBounds,
  revisionBounds,
  REVISION_BYTES,
  revisionLogKey,
  revisionOfKey,
  shadowBounds,
  sweepKey,
  type Bounds,
} from './keyspace';
export {
  decodeAttachment,
  decodeLease,
  putAttachment,
  putLease,
  type LeaseRecord,
} from './lease-record';
export { decodeMember, decodeRemovedMember, putMember } from './member-record';
export { afterConfiguration, afterMove, initialConfiguration } from './member-table';
export * from '../../raft/service/member-table';
export {
  decodeApplied,
  decodeClusterId,
  decodeDamaged,
  decodeFlushed,
  decodeInstalled,
  decodeMetaCounter,
  EMPTY_CONFIGURATION,
  emptyApplied,
  FIRST_REVISION,
  isKnownSchema,
  LATEST_SCHEMA_VERSION,
  META_KEYS,
  putApplied,
  putClusterId,
  putDamaged,
  putFlushed,
  putInstalled,
  putMetaCounter,
  SCHEMA_VERSION,
  USUAL_SCHEMA_VERSION,
  type AppliedRecord,
  type Configuration,
  type FlushedRecord,
} from './meta';
export { checkReadRevision, compactedError, futureError } from './read-revision';
export {
  continueLogCrc,
  decodeRevisionLog,
  loggedChange,
  putChange,
  putLogCrc,
  startLogCrc,
  type LoggedChange,
  type RevisionLogRecord,
} from './revision-log';
export { pairPicker, type OnPart, type PickedPairs, type WantedPairs } from './selection';
export type { WriteOutcome } from './session-record';
export { SESSION_LIMITS, SESSIONS_MAX, SessionTable } from './session-table';
export { isRestored, snapshotMetaKeys, snapshotParts, type SnapshotPart } from './snapshot-content';
export {
  makeEncoders,
  StagedState,
  type Encoders,
  type StateSource,
  type StagedKey,
} from './staged-state';
export { decodeSweep, putSweptChange, putSweptVersion, sweepTouches } from './sweep';
export type { Sweep, SweptKey } from './sweep';
export {
  decodeSweeping,
  putSweeping,
  SweepQueue,
  type LogCrcPosition,
  type SweepCursor,
} from './sweep-queue';
export { evaluateTxn, leaseNotFound, type TxnSource, type Verdict } from './txn';
export type { TxnChange } from './txn-changes';
export { checkKey, checkRequestBytes, checkTxn, countOperations, txnBytes } from './txn-check';
export { isReadOnly, joinRanges, needsOfTxn } from './txn-needs';
export { tombstone, WriteTxn } from './write-txn';
