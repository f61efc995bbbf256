/** What a snapshot contains: some meta records, the tables, and then the changes of keys. */
import { NAMESPACE } from './keyspace';
import { META_KEYS } from './meta';

/** The namespaces that a start loads into memory, in key order. */
export const TABLE_NAMESPACES: readonly number[] = [
  NAMESPACE.lease,
  NAMESPACE.auth,
  NAMESPACE.user,
  NAMESPACE.role,
  NAMESPACE.member,
  NAMESPACE.removedMember,
  NAMESPACE.alarm,
  NAMESPACE.session,
];

/**
 * What a cluster restored from a snapshot keeps. It has new members, and no sessions: a write that
 * is repeated across a restore must not be applied.
 */
const RESTORED: readonly number[] = [
  NAMESPACE.lease,
  NAMESPACE.auth,
  NAMESPACE.user,
  NAMESPACE.role,
  NAMESPACE.change,
];

/** Whether a restored cluster keeps the records of `namespace`. */
export function isRestored(namespace: number): boolean {
  return RESTORED.includes(namespace);
}

/** The meta records that a snapshot has, in key order. The others describe one engine. */
export function snapshotMetaKeys(): Uint8Array[] {
  const { applied, baseRevision, clusterId, compactDone, schema } = META_KEYS;
  return [applied, baseRevision, clusterId, compactDone, schema];
}
