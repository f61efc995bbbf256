/** Creates the files of a new cluster, as `keelson up` does before it starts any process. */
import { join } from 'node:path';
import type { Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import {
  dataPaths,
  makePrivateDirectory,
  newCluster,
  writeClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../../runtime/data-dir/data-directory';
import { writeKubeconfig } from '../../runtime/kubeconfig';
import { ensureCertificates, pkiPaths, readPem } from '../../runtime/pki/pki';
import { ensureSigningKey } from '../../runtime/pki/service-account-keys';
import { LOOPBACK } from '../../runtime/cluster/options';
import type { AdminIdentity, ApiServerPlace } from './running-cluster';

/** The paths and membership of a cluster. */
export interface ClusterFiles {
  readonly paths: DataPaths;
  readonly cluster: ClusterFile;
}

/** Creates the identity, addresses and certificates in an empty or missing directory. */
export async function makeClusterFiles(
  { dataDir, replicas }: { readonly dataDir: string; readonly replicas: number },
  clock: Clock,
  random: Random,
): Promise<ClusterFiles> {
  const paths = dataPaths(dataDir);
  for (const path of [paths.root, paths.logs, join(paths.root, 'conditions')]) {
    makePrivateDirectory(path);
  }
  const cluster = await newCluster(replicas, LOOPBACK, random);
  writeClusterFile(paths, cluster);
  const nowMs = clock.wallMs();
  await ensureCertificates({ directory: paths.pki, cluster, apiNames: [], nowMs });
  ensureSigningKey(pkiPaths(paths.pki).serviceAccounts);
  return { paths, cluster };
}

/** Reads the administrator's certificate and key, and the API servers' CA. */
export function readAdmin(paths: DataPaths): AdminIdentity {
  const { apiAuthority, admin } = pkiPaths(paths.pki);
  return {
    ca: readPem(apiAuthority.certificate),
    cert: readPem(admin.certificate),
    key: readPem(admin.key),
  };
}

/** Writes the kubeconfig: a context for each API server. */
export function writeContexts(paths: DataPaths, apiServers: readonly ApiServerPlace[]): void {
  const { ca: authority, cert: certificate, key } = readAdmin(paths);
  const contexts = apiServers.map(({ name, url }) => ({ name, server: url }));
  writeKubeconfig(paths.kubeconfig, { authority, certificate, key, contexts });
}
