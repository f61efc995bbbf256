/**
 * What a snapshot contains. Each namespace and meta record has a row here, and a new one does not
 * compile without its row.
 */
import { namespaceBounds, NAMESPACE, type Bounds } from './keyspace';
import { META_KEYS } from './meta';

/**
 * Which records of each namespace a snapshot has: `all`, `none`, or those `named` in
 * `SNAPSHOT_META`. `ifAny` is `all`, but an empty namespace is not even counted: releases that do
 * not know it reject a stream that names it.
 */
export const SNAPSHOT_CONTENT = {
  meta: 'named',
  // Describes one engine's writes since its last flush. The receiver starts its own.
  journal: 'none',
  current: 'all',
  // An export has the records that the sweeps will leave.
  shadow: 'none',
  sweep: 'none',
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
 * What a cluster restored from a snapshot keeps: current keys, leases, users and roles. It has new
 * members, and no history unless it continues at the snapshot's revision.
 */
export const RESTORED_CONTENT = {
  meta: false,
  journal: false,
  current: true,
  shadow: false,
  sweep: false,
  revisionLog: false,
  history: false,
  lease: true,
  leaseKey: true,
  // Access control survives a restore.
  auth: true,
  user: true,
  role: true,
  member: false,
  removedMember: false,
  alarm: false,
  // A backup has none: a write repeated across a restore must not be applied.
  session: false,
} as const satisfies Record<keyof typeof NAMESPACE, boolean>;

/** The meta records that a snapshot includes. */
export const SNAPSHOT_META = {
  schema: true,
  clusterId: true,
  applied: true,
  // Describes the history and revision log records in the snapshot.
  compactDone: true,
  baseRevision: true,
  // Specific to one engine: the receiver writes its own.
  flushed: false,
  installed: false,
  damaged: false,
  sweeping: false,
  retention: false,
  unchecked: false,
  counts: false,
  grants: false,
  untimed: false,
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

const RESTORED_NAMESPACES: ReadonlySet<number> = new Set(
  Object.entries(RESTORED_CONTENT)
    .filter(([, isKept]) => isKept)
    .map(([name]) => NAMESPACE[name as keyof typeof NAMESPACE]),
);

/** Whether a restored cluster keeps the records of `namespace`. */
export function isRestored(namespace: number): boolean {
  return RESTORED_NAMESPACES.has(namespace);
}

/** The keys of the meta records that a snapshot includes, in key order. */
export function snapshotMetaKeys(): Uint8Array[] {
  return Object.entries(SNAPSHOT_META)
    .filter(([, isNamed]) => isNamed)
    .map(([name]) => META_KEYS[name as keyof typeof META_KEYS])
    .sort((a, b) => Buffer.compare(a, b));
}
