/** Builds the state of a new cluster's members from a snapshot file. */
import { CommandError } from '../../base/failure';
import type { SnapshotMeta } from '../../raft';
import type { Revision } from '..';
import type { AuthTable } from '../auth';
import { REGISTRY } from '../migrate/migration';
import { SnapshotCheck, StateRestore, StateStore } from '../state';
import type { OfflineMember } from './offline-member';
import { checkSnapshotFile, openSnapshotFile, readState, type SnapshotFile } from './snapshot-file';
import type { OnProgress } from './progress';

/** A verified snapshot, and the revision at which the new cluster starts. */
export interface RestorePlan {
  readonly file: SnapshotFile;
  readonly keys: number;
  readonly revision: Revision;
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
 * Verifies the whole file before anything is written, unless the caller has just written it, with
 * `writtenKeys` keys. The restore itself checks every record in either case.
 */
export async function planRestore(
  path: string,
  bumpRevision: number,
  onProgress?: OnProgress,
  writtenKeys?: number,
): Promise<RestorePlan> {
  const file = await openSnapshotFile(path);
  const keys = writtenKeys ?? (await checkSnapshotFile(file, onProgress)).keys;
  const { header } = new SnapshotCheck(file.header);
  const revision = header.applied.revision + bumpRevision;
  if (!Number.isSafeInteger(revision)) {
    throw new CommandError(
      `Revision ${header.applied.revision} plus ${bumpRevision} exceeds the maximum revision: ` +
        'choose a lower --bump-revision.',
    );
  }
  return { file, keys, revision: revision as Revision };
}

/** Fills the empty state of `member`, one of `members`. */
export async function restoreState(
  member: OfflineMember,
  { file, revision }: RestorePlan,
  members: ConstructorParameters<typeof StateRestore>[0]['members'],
  onProgress?: OnProgress,
): Promise<RestoredState> {
  const { clusterId, tuning } = member;
  const engine = await member.engines.open();
  const restore = new StateRestore({
    engine,
    header: file.header,
    clusterId,
    members,
    revision,
    tuning,
  });
  let bytes = 0;
  for await (const piece of readState(file)) {
    await restore.write(piece);
    bytes += piece.length;
    onProgress?.('restoring', bytes);
  }
  const position = (await restore.finish()) as SnapshotMeta;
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
