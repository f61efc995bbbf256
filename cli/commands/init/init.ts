/** `keelson init`. */
import { initCluster, type InitOptions } from '../../../setup/machines/init';
import { printBundles } from '../../output/bundles';
import { print, printError } from '../../output/print';

/** Creates the cluster's files and prints how to start it. */
export async function runInit(flags: InitOptions): Promise<void> {
  const cluster = await initCluster(flags);
  print(`Created cluster ${cluster.clusterId} in ${flags.dataDir}.`);
  printBundles(flags.dataDir, cluster);
  // Not an error, because the store alone still runs.
  for (const { name, apiPort = 0 } of cluster.members) {
    if (apiPort <= 65_535) continue;
    printError(
      `keelson: warning: port ${apiPort} of ${name} is out of range: choose a lower --api-port.`,
    );
  }
}
