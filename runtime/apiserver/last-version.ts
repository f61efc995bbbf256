/** Keeps the store's Kubernetes version in `cluster.json`, for a start while the store is down. */
import { statSync } from 'node:fs';
import { KUBERNETES_VERSIONS } from '../../apiserver/features';
import type { Logger } from '../../base/ports/logger';
import {
  dataPaths,
  readClusterFile,
  requireClusterFile,
  updateClusterFile,
  type DataPaths,
} from '../../setup/data-dir/data-directory';
import type { StorageOptions } from '../../setup/settings/etcd-servers';
import type { StoreOptions } from '../../setup/settings/options';
import type { LastVersion } from './versioned-api';

/** Undefined if no data directory describes this store. A failure only loses the copy. */
export function lastVersionOf(
  { dataDir, endpoints, storage }: StoreOptions & StorageOptions,
  logger: Logger,
): LastVersion | undefined {
  // With --endpoints, the default data directory may belong to another cluster.
  if (endpoints !== undefined) return undefined;
  const tolerantly = <T>(access: () => T): T | undefined => {
    try {
      return access();
    } catch (error) {
      logger.warn('cannot keep the Kubernetes version in cluster.json', { cause: String(error) });
      return undefined;
    }
  };
  const cluster = tolerantly(() => readClusterFile(dataPaths(dataDir)));
  if (cluster === undefined || (cluster.storage === 'etcd') !== (storage === 'etcd')) {
    return undefined;
  }
  return {
    version: KUBERNETES_VERSIONS.find((each) => each === cluster.kubernetesVersion),
    save: (version) => tolerantly(() => saveVersion(dataPaths(dataDir), version)),
  };
}

function saveVersion(paths: DataPaths, kubernetesVersion: string): void {
  // Read again, since another API server may have written it while this one waited for the store.
  if (requireClusterFile(paths).kubernetesVersion === kubernetesVersion) return;
  // A file that root has replaced would be unreadable for the user who runs the cluster.
  const user = process.geteuid?.();
  if (user !== undefined && user !== statSync(paths.cluster).uid) return;
  updateClusterFile(paths, (current) => ({ ...current, kubernetesVersion }));
}
