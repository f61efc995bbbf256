/** Keeps the store's Kubernetes version in `cluster.json`, for a start while the store is down. */
import { DEFAULT_KUBERNETES_VERSION, KUBERNETES_VERSIONS } from '../../apiserver/features';
import type { Logger } from '../../base/ports/logger';
import { dataPaths, readClusterFile, updateClusterFile } from '../data-dir/data-directory';
import type { StorageOptions } from '../etcd/servers';
import type { StoreOptions } from '../options';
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
  const version = KUBERNETES_VERSIONS.find((each) => each === cluster.kubernetesVersion);
  return {
    version,
    save: (kubernetesVersion) => {
      if (kubernetesVersion === (version ?? DEFAULT_KUBERNETES_VERSION)) return;
      tolerantly(() =>
        updateClusterFile(dataPaths(dataDir), (current) => ({ ...current, kubernetesVersion })),
      );
    },
  };
}
