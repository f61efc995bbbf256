/** `keelson snapshot restore`. Separate from `save` and `inspect`, which need no LevelDB. */
import { restoreCluster, type RestoreOptions } from '../../../runtime/admin/restore';
import { isEtcdSnapshot } from '../../../store/backup/snapshot-file';
import { printBundles } from '../../output/bundles';
import { print } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { quoteForShell } from '../../../base/encoding/shell';

const ETCD_NOTE =
  "Note: etcd's users and roles are not restored. To browse a Kubernetes backup without garbage " +
  'collection or calls to its admission webhooks, start it with:\n' +
  '  --controllers= ' +
  '--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook\n' +
  'If the cluster encrypted its objects, add its --encryption-provider-config.\n';

/** Restores a snapshot and prints how to start the new cluster. */
export async function runSnapshotRestore(path: string, flags: RestoreOptions): Promise<void> {
  const { root, cluster, keys, revision } = await withProgress((show) =>
    restoreCluster(path, flags, show),
  );
  print(
    `Restored cluster ${cluster.clusterId} to ${root} (replicas: ${cluster.members.length}) ` +
      `with ${keys} keys at revision ${revision}.`,
  );
  if (cluster.machines !== undefined) printBundles(flags.dataDir, cluster);
  else print(`Start it: keelson up --data-dir ${quoteForShell(flags.dataDir)}`);
  if (await isEtcdSnapshot(path)) process.stderr.write(ETCD_NOTE);
}
