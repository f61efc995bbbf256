/** Persistence of API objects: the `Storage` seam and its implementation on the store. */
export type * from './storage';
export {
  attributesOf,
  everything,
  selectionPredicate,
  type LabelRequirement,
  type ObjectAttributes,
  type SelectableField,
  type SelectionPredicate,
} from './selection-predicate';
export { SHARD_FIELDS, shardHash, type HashRange, type Shard, type ShardField } from './shard';
export { continueExpired, TooLargeToStore, translated } from './errors';
export { KvStorage } from './kv-storage';
export { isNearMiss, type Builtin } from './encrypted-resources';
export { checkSpelling } from './encryption-spelling';
export { Encryption } from './encryption';
export { KeyRetirement, type RetirementContext } from './key-retirement';
export { parseEncryptionConfig, type EncryptionRule } from './encryption-config';
export {
  decodePair,
  flowOf,
  isDecodeFailure,
  isDecryptFailure,
  omissionsChanged,
  tryDecodePair,
  type KvResource,
} from './kv-resource';
export { changeKind, endedWatch, LAST_BOOKMARK_MS } from './kv-watch';
export { DURATION_BUCKETS, resourceLabels, storageMetrics, type StorageMetrics } from './metrics';
export {
  decodeStored,
  EncodedObject,
  jsonLengthOf,
  metadataJson,
  objectAtRevision,
  withoutKind,
} from './object-codec';
export {
  comparePaths,
  isInScope,
  nameOfPath,
  namespaceOfPath,
  narrowedScope,
  pointPath,
  scopePrefix,
} from './object-key';
export { ObjectLeases } from './object-lease';
export { resourceVersionOf, revisionAfter, revisionOf } from './resource-version';
export { ReadWarnings } from './read-warnings';
export { followedBy } from './shared-revision';
export { SharedParts } from './shared-bytes';
export {
  atNewestRevision,
  continueAfter,
  decodeContinueToken,
  type ContinuePosition,
} from './continue-token';
export { UndecodableValue, untypedFormat, type ValueFormat } from './value-format';
export { decodableList, WHOLE, wholeList } from './whole-list';
export { followObjects, type ObjectSink } from './follow-objects';
