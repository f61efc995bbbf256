/** Ownership of fields and server-side apply (K54, K55). Version conversion is injected. */
export { configurationProblem, fitsType } from './configuration';
export { difference, intersection, isNothing, type FieldSet } from './field-set';
export {
  ownerId,
  readManagedFields,
  writeManagedFields,
  type ManagedEntry,
  type Owner,
} from './managed-fields';
export { mergeConfiguration } from './merge';
export { MergeTypes, type MergeType } from './merge-type';
export { withNewerFields, withoutNewerFields } from './newer-fields';
export { type OwnedKind, type VersionForm } from './owned-kind';
export { serverSideApply, type ApplyRequest } from './server-side-apply';
export { hasSameOwnerOrder, withoutIdleTimes, withOwners } from './update-tracking';
