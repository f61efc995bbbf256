/** Creates the files of a new, empty cluster on several machines. */
import { randomHexId } from '../../base/encoding/hex-id';
import { RealClock, systemRandom } from '../../base/node';
import { buildDirectory } from '../data-dir/build-directory';
import { dataPaths, type ClusterFile } from '../data-dir/data-directory';
import { createAdminDirectory } from './admin-directory';
import { planCluster, type MachinesOptions } from './plan';

export interface InitOptions extends MachinesOptions {
  readonly dataDir: string;
}

/** Writes the admin directory with its bundles. Contacts no machine, and overwrites nothing. */
export async function initCluster(options: InitOptions): Promise<ClusterFile> {
  const cluster = planCluster(randomHexId(systemRandom().random), options);
  await buildDirectory(dataPaths(options.dataDir).root, 'init', (paths) =>
    createAdminDirectory(paths, cluster, new RealClock().wallMs()),
  );
  return cluster;
}
