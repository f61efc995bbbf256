/** `keelson snapshot restore`. Separate from `save` and `inspect`, which need no LevelDB. */
import { restoreCluster, type RestoreOptions } from '../../../runtime/admin/restore';
import { withProgress } from '../../output/progress-line';

/** Restores a snapshot and prints how to start the new cluster. */
export async function runSnapshotRestore(path: string, flags: RestoreOptions): Promise<void> {
  const { root, clusterId, keys, revision } = await withProgress((show) =>
    restoreCluster(path, flags, show),
  );
  process.stdout.write(
    `Restored cluster ${clusterId} to ${root} (replicas: ${flags.replicas}) with ${keys} keys ` +
      `at revision ${revision}.\n` +
      `Start it: keelson up --data-dir ${flags.dataDir}\n`,
  );
}
