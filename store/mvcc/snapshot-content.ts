/**
 * What of a state goes into a snapshot (spec: store 7): one row for each namespace and each meta
 * record, so that a new one cannot be forgotten: it does not compile without its row.
 */
import { namespaceBounds, NAMESPACE, type Bounds } from './keyspace';
import { META_KEYS } from './meta';

/**
 * `all`, or nothing but what `SNAPSHOT_META` names, or `none`. `ifAny` is `all`, but an empty
 * namespace is not even counted: releases that do not know it reject a stream that names it.
 */
export const SNAPSHOT_CONTENT = {
  meta: 'named',
  // It tells what one member's engine was given since its last flush: another one begins anew.
  journal: 'none',
  current: 'all',
  revisionLog: 'all',
  history: 'all',
  lease: 'all',
  leaseKey: 'all',
  auth: 'all',
  user: 'all',
  role: 'all',
  member: 'all',
  removedMember: 'all',
  alarm: 'all',
  session: 'ifAny',
} as const satisfies Record<keyof typeof NAMESPACE, 'all' | 'ifAny' | 'named' | 'none'>;

/**
 * What a new cluster takes over that begins with a snapshot: what is stored now, the leases of it,
 * and who may use it. Its history is compacted away, and its members are others.
 */
export const RESTORED_CONTENT = {
  meta: false,
  journal: false,
  current: true,
  revisionLog: false,
  history: false,
  lease: true,
  leaseKey: true,
  // What was protected stays so.
  auth: true,
  user: true,
  role: true,
  member: false,
  removedMember: false,
  alarm: false,
  // A backup has none: a write repeated across a restore must not be applied.
  session: false,
} as const satisfies Record<keyof typeof NAMESPACE, boolean>;

/** Meta records that go along. */
export const SNAPSHOT_META = {
  schema: true,
  clusterId: true,
  applied: true,
  // Belongs to the records of history and revision log that are there.
  compactDone: true,
  baseRevision: true,
  // About one engine: the receiver writes its own.
  flushed: false,
  installed: false,
  damaged: false,
} as const satisfies Record<keyof typeof META_KEYS, boolean>;

/** A part of the engine whose records all go into a snapshot. */
export interface SnapshotPart {
  readonly namespace: number;
  readonly bounds: Bounds;
  /** Left out of the stream's counts while it is empty. */
  readonly isOptional: boolean;
}

/** The parts after the meta records, in key order. */
export function snapshotParts(): SnapshotPart[] {
  return Object.entries(SNAPSHOT_CONTENT)
    .filter(([, content]) => content === 'all' || content === 'ifAny')
    .map(([name, content]) => {
      const namespace = NAMESPACE[name as keyof typeof NAMESPACE];
      return { namespace, bounds: namespaceBounds(namespace), isOptional: content === 'ifAny' };
    })
    .sort((a, b) => a.namespace - b.namespace);
}

/** Whether a record of `namespace` goes into a new cluster. */
export function isRestored(namespace: number): boolean {
  const names = Object.entries(NAMESPACE) as [keyof typeof NAMESPACE, number][];
  return names.some(([name, each]) => each === namespace && RESTORED_CONTENT[name]);
}

/** The keys of the meta records that go along, in key order. */
export function snapshotMetaKeys(): Uint8Array[] {
  return Object.entries(SNAPSHOT_META)
    .filter(([, isNamed]) => isNamed)
    .map(([name]) => META_KEYS[name as keyof typeof META_KEYS])
    .sort((a, b) => Buffer.compare(a, b));
}
