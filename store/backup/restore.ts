/** Builds the state of a new cluster's members from a snapshot. */
import { assert } from '../../base/assert';
import type { SnapshotMeta } from '../../raft';
import type { Revision } from '..';
import type { AuthTable } from '../auth';
import { firstRevision, type RevisionSettings } from '../first-revision';
import { REGISTRY } from '../migrate/migration';
import { SnapshotCheck, StateRestore, StateStore, type RestoredCluster } from '../state';
import type { OfflineMember } from './offline-member';
import {
  beginDigest,
  checkSnapshotFile,
  hashed,
  openSnapshotFile,
  readDigest,
  readState,
  type SnapshotFileHead,
} from './snapshot-file';
import type { OnProgress } from './progress';

/** The content of a snapshot file, which need not exist. */
export interface StreamedSnapshot extends SnapshotFileHead {
  readonly keys: number;
  /** The SHA-256 at the end of the file, in hex, if there is a file. */
  readonly digest?: string;
  /** Each call reads the state from its start. */
  readonly pieces: () => AsyncIterable<Uint8Array>;
}

/** A snapshot, and the revision at which the new cluster starts. */
export interface RestorePlan extends StreamedSnapshot {
  readonly revision: Revision;
}

/** The cluster that a member is restored for. */
export interface NewCluster {
  readonly memberCount: number;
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
 * `source` is a snapshot, or the path of a file, which is then verified before anything is written.
 * The restore itself checks every record in either case.
 */
export async function planRestore(
  source: StreamedSnapshot | string,
  settings: RevisionSettings,
  onProgress?: OnProgress,
): Promise<RestorePlan> {
  const snapshot = typeof source === 'string' ? await verifiedFile(source, onProgress) : source;
  const { header } = new SnapshotCheck(snapshot.header);
  return { ...snapshot, revision: firstRevision(header.applied.revision, settings) };
}

async function verifiedFile(path: string, onProgress?: OnProgress): Promise<StreamedSnapshot> {
  const file = await openSnapshotFile(path);
  const { keys } = await checkSnapshotFile(file, onProgress);
  const { madeMs, header } = file;
  return { madeMs, header, keys, digest: await readDigest(file), pieces: () => readState(file) };
}

/**
 * A plan for one restore, after which `digest` returns the SHA-256 of the snapshot's file. Without
 * a file, it is computed on the way.
 */
export function digesting(plan: RestorePlan): {
  readonly plan: RestorePlan;
  readonly digest: () => string;
} {
  let { digest } = plan;
  async function* pieces(): AsyncGenerator<Uint8Array> {
    const hash = beginDigest(plan);
    yield* hashed(plan.pieces(), hash);
    digest = hash.digest('hex');
  }
  return {
    plan: digest === undefined ? { ...plan, pieces } : plan,
    digest: () => {
      assert(digest !== undefined, 'a snapshot is read to its end before its digest is used');
      return digest;
    },
  };
}

/** Fills the empty state of one member of `cluster`. */
export async function restoreState(
  { engines, tuning }: Pick<OfflineMember, 'engines' | 'tuning'>,
  { header, pieces, revision }: RestorePlan,
  { memberCount, identify }: NewCluster,
  onProgress?: OnProgress,
): Promise<RestoredState> {
  const engine = await engines.open();
  const restore = new StateRestore({ engine, header, memberCount, revision, tuning });
  let bytes = 0;
  for await (const piece of pieces()) {
    await restore.write(piece);
    bytes += piece.length;
    onProgress?.('restoring', bytes);
  }
  const { clusterId, members } = identify();
  const position = (await restore.finish({ clusterId, members })) as SnapshotMeta;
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
