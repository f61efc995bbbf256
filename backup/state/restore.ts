/** Builds the state of a new cluster's members from a snapshot. */
import { assert } from '../../base/assert';
import type { SnapshotMeta } from '../../raft';
import type { Revision } from '../../store';
import type { AuthTable } from '../../store/auth';
import { firstRevision, type RevisionSettings } from '../../store/first-revision';
import { REGISTRY } from '../../store/migrate/migration';
import { decodeSnapshotHeader, ForeignSnapshot, restoreForeign } from '../../store/state';
import {
  StateRestore,
  StateStore,
  type RestoredCluster,
  type RestoreTarget,
} from '../../store/state';
import type { OfflineMember } from './offline-member';
import { openSnapshotFile, readState, verifiedDigest } from '../file/snapshot-file';
import type { OnProgress } from '../file/progress';

/** The content of a snapshot file, which need not exist. */
export interface StreamedSnapshot {
  readonly header: Uint8Array;
  /** Each call reads the state from its start. */
  readonly pieces: () => AsyncIterable<Uint8Array>;
  /** The SHA-256 at the end of the file, in hex, if there is a file. */
  readonly digest?: string;
}

/** keelson's snapshot in today's format, or another store's. */
export type Restorable = StreamedSnapshot | ForeignSnapshot;

/** A snapshot, and the revision at which the new cluster starts. */
export interface RestorePlan {
  readonly snapshot: Restorable;
  readonly revision: Revision;
  /** Known once the snapshot has been read. */
  readonly keys: number;
  /** Equal for all who restore the same data. Known once the snapshot has been read. */
  readonly digest: () => string;
}

/** The cluster that a member is restored for. */
export interface NewCluster extends Pick<RestoreTarget, 'memberCount' | 'isEmbedded' | 'position'> {
  /** Called after the whole snapshot was read, so that the IDs may depend on its digest. */
  readonly identify: () => RestoredCluster;
}

/** What a restored member holds besides its keys. */
export interface RestoredState {
  /** Where its log must begin. */
  readonly position: SnapshotMeta;
  readonly compactRevision: number;
  readonly leases: number;
  readonly auth: AuthTable;
  readonly hasKubernetesObjects: boolean;
}

/**
 * `source` is a snapshot, or the path of a file in today's format, whose checksum is then verified
 * before anything is written. The restore itself checks every record in either case.
 */
export async function planRestore(
  source: Restorable | string,
  settings: RevisionSettings,
  onProgress?: OnProgress,
): Promise<RestorePlan> {
  const snapshot = typeof source === 'string' ? await verifiedFile(source, onProgress) : source;
  const header = snapshot instanceof ForeignSnapshot ? snapshot : summaryOf(snapshot);
  return {
    snapshot,
    revision: firstRevision(header.revision, settings),
    get keys() {
      return header.keys;
    },
    digest: () => {
      assert(snapshot.digest !== undefined, 'only the digest of a file is used');
      return snapshot.digest;
    },
  };
}

function summaryOf({ header }: StreamedSnapshot): Pick<ForeignSnapshot, 'revision' | 'keys'> {
  const { applied, keys = 0 } = decodeSnapshotHeader('a snapshot', header);
  return { revision: applied.revision, keys };
}

/** The cluster that a snapshot is of. Undefined for another store's. */
export function clusterIdOf({ snapshot }: RestorePlan): string | undefined {
  if (snapshot instanceof ForeignSnapshot) return undefined;
  return decodeSnapshotHeader('a snapshot', snapshot.header).clusterId;
}

async function verifiedFile(path: string, onProgress?: OnProgress): Promise<StreamedSnapshot> {
  const file = await openSnapshotFile(path);
  const digest = await verifiedDigest(file, onProgress);
  return { header: file.header, digest, pieces: () => readState(file) };
}

/** Fills the empty state of one member of `cluster`. */
export async function restoreState(
  { engines, tuning }: Pick<OfflineMember, 'engines' | 'tuning'>,
  { snapshot, revision }: RestorePlan,
  { memberCount, isEmbedded, position: start, identify }: NewCluster,
  onProgress?: OnProgress,
): Promise<RestoredState> {
  const engine = await engines.open();
  const options = { engine, memberCount, isEmbedded, position: start, revision, tuning };
  const onBytes = (bytes: number): void => onProgress?.('restoring', bytes);
  const restore = await (snapshot instanceof ForeignSnapshot
    ? restoreForeign(snapshot, options, onBytes)
    : restoreStream(snapshot, options, onBytes));
  const { clusterId, members, addedRole } = identify();
  const position = (await restore.finish({ clusterId, members, addedRole })) as SnapshotMeta;
  const store = await StateStore.open({ engine, clusterId });
  const { keyValues } = await store.ranges.list(REGISTRY, { limit: 1 });
  return {
    position,
    compactRevision: store.compactRevision(),
    leases: [...store.leases()].length,
    auth: store.auth(),
    hasKubernetesObjects: keyValues.length > 0,
  };
}

async function restoreStream(
  { header, pieces }: StreamedSnapshot,
  options: RestoreTarget,
  onBytes: (bytes: number) => void,
): Promise<StateRestore> {
  const restore = new StateRestore({ ...options, header });
  let bytes = 0;
  for await (const piece of pieces()) {
    await restore.write(piece);
    onBytes((bytes += piece.length));
  }
  return restore;
}
