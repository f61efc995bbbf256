/** The multi-version keyspace: its records, and the evaluation of commands on them. Pure. */
export { corrupt } from '../errors';
export { decodeAlarm } from './alarm-record';
export { authDifferences, AuthReader, decodeAuth, emptyRoleRecord } from './auth-record';
export {
  checkedBody,
  decodeBody,
  describeKey,
  RecordWriter,
  type RecordSink,
  recordCrc,
} from './checked-record';
export { ChangeCursor, decodeChange } from './change-cursor';
export { encodeChange, subsOf } from './change-record';
export type { StoredChange, StoredPut } from './change-record';
export { ChangeSequence, cutOf, type HistoryStart } from './change-sequence';
export { HISTORY_ENTRY_BYTES, type RecordName } from './key-index/history-queue';
export { RecordNames, type IndexReader, type Version } from './key-index/index-reader';
export {
  decodeIndexPart,
  decodeIndexRecord,
  encodeIndexParts,
  putIndexRecord,
  type IndexItems,
  type IndexRecord,
} from './key-index/index-record';
export { KeyIndex } from './key-index/key-index';
export { Replay } from './key-index/replay';
export { RecordCache } from './record-cache';
export { addToStateHash, hashPair } from './state-hash';
export { TableSums } from './table-sums';
export { decodeGrants, decodeNewGrants, putGrants, putNewGrants } from './grants-record';
export type { GrantsRecord } from './grants-record';
export { decodeUntimed, putUntimed, type UntimedRecord } from './untimed-record';
export { decodeRetained, putRetained, type RetainedRecord } from './retained-record';
export { beginJournal, decodeJournal } from './journal';
export {
  CHANGE_KEY_BYTES,
  changeBounds,
  changeKey,
  indexPartKey,
  journalKey,
  leaseIdOfKey,
  NAMESPACE,
  namespaceBounds,
  revisionOfKey,
  writeChangeKey,
} from './keyspace';
export { decodeLease, putLease, type LeaseRecord } from './lease-record';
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
  decodeWalId,
  META_KEYS,
  putWalId,
  putApplied,
  putClusterId,
  putDamaged,
  putFlushed,
  putInstalled,
  putMetaCounter,
  SCHEMA_VERSION,
  type AppliedRecord,
  type Configuration,
  type FlushedRecord,
} from './meta';
export { checkReadRevision, compactedError, futureError } from './read-revision';
export { candidatesOf, pairPicker, picksByValue } from './selection';
export type { Candidates, OnPart, OnRecord, PickedPairs, WantedPairs } from './selection';
export type { WriteOutcome } from './session-record';
export { SESSION_LIMITS, SESSIONS_MAX, SessionTable } from './session-table';
export { isRestored, snapshotMetaKeys, TABLE_NAMESPACES } from './snapshot-content';
export {
  makeEncoders,
  StagedState,
  type Encoders,
  type StateSource,
  type StagedEvent,
  type StagedRevision,
} from './staged-state';
export { evaluateTxn, leaseNotFound, type TxnSource, type Verdict } from './txn';
export type { TxnChange } from './txn-changes';
export { checkKey, checkRequestBytes, checkTxn, countOperations, txnBytes } from './txn-check';
export { isReadOnly, joinRanges, needsOfTxn } from './txn-needs';
export { tombstone, unlisted, WriteTxn, type UnlistedRevision } from './write-txn';
