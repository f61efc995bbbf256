/** Changes the names of a cluster on several machines. They keep serving meanwhile. */
import { CommandError } from '../base/failure';
import {
  dataPaths,
  requireClusterFile,
  updateClusterFile,
  type ClusterFile,
  type MachineSettings,
} from '../setup/data-dir/data-directory';
import { withOwnDirectory } from '../setup/data-dir/own-directories';
import { checkAuthorities, issueCredentials } from '../setup/machines/admin-directory';
import { withCertificatesLock } from './certificates';

/** Reissues what has the names. `cluster.json` comes last, so a failed call can be repeated. */
export async function changeNames(
  dataDir: string,
  change: (machines: MachineSettings) => MachineSettings,
  nowMs: number,
): Promise<ClusterFile> {
  const paths = dataPaths(dataDir);
  const found = requireClusterFile(paths);
  if (found.machines === undefined) {
    throw new CommandError(
      `${paths.root} belongs to keelson up. To change its names, restart it with --tls-san.`,
    );
  }
  await checkAuthorities(paths, found, nowMs);
  return withOwnDirectory(paths.root, () =>
    withCertificatesLock(paths, async () => {
      const cluster = requireClusterFile(paths);
      const machines = change(cluster.machines as MachineSettings);
      await issueCredentials(paths, { ...cluster, machines }, { nowMs });
      return updateClusterFile(paths, (current) => ({ ...current, machines }));
    }),
  );
}
