/** Verifies the stream of a backup, whichever release wrote it. */
import { isLegacySnapshot, LegacySnapshotCheck } from '../../store/legacy';
import { SnapshotCheck, type SnapshotHeader } from '../../store/state';

/** What the checks of both formats have in common. */
export interface BackupCheck extends Pick<SnapshotCheck, 'offset' | 'keys' | 'finish'> {
  look(piece: Uint8Array): void;
  readonly header: Pick<SnapshotHeader, 'clusterId'> & {
    readonly applied: Pick<SnapshotHeader['applied'], 'revision' | 'compactRevision'>;
  };
}

/** A check that verifies all that a restore does, including the state hash. */
export function backupCheckOf(header: Uint8Array): BackupCheck {
  return isLegacySnapshot(header)
    ? new LegacySnapshotCheck(header)
    : new SnapshotCheck(header, { buildsIndex: true });
}
