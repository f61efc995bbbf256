/** Starts the cluster of `keelson up`. Output and signal handling are left to the caller. */
import { assert } from '../base/assert';
import { builtPath } from '../base/node/package-info';
import { auditWarning } from '../runtime/apiserver/audit-options';
import { planBackups } from '../backup/schedule/backup-plan';
import { dataPaths, makeDataDirectory } from '../setup/data-dir/data-directory';
import type { Cluster, ClusterHost, RunningCluster } from './cluster';
import { etcdOf, type ClusterOptions } from '../setup/settings/cluster-options';
import { checkProcessOptions, takeDirectory } from './preparation';
import { SupervisedCluster } from './supervised-cluster';

/** Starts a cluster and waits until it is ready. On failure, nothing is left running. */
export async function startCluster(
  options: ClusterOptions,
  host: ClusterHost = {},
): Promise<RunningCluster> {
  const cluster = await prepareCluster(options, host);
  try {
    const info = await cluster.start();
    assert(info !== undefined, 'a cluster is closed only by its owner');
    return { ...info, close: () => cluster.close() };
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Locks and prepares the data directory, for a caller that may have to interrupt the start. */
export async function prepareCluster(
  options: ClusterOptions,
  host: ClusterHost = {},
): Promise<Cluster> {
  const { nodeArgs = [builtPath('bin/keelson.ts')], profile } = host;
  const warn = (message: string): void => host.log?.(`warning: ${message}`);
  checkProcessOptions(options, warn);
  const plan = planBackups(options.dataDir, options);
  const warning = auditWarning(options);
  if (warning !== undefined) warn(warning);
  const paths = dataPaths(options.dataDir);
  makeDataDirectory(paths);
  const lock = await takeDirectory(paths);
  try {
    const planned = { ...options, backupDir: plan.schedule?.directory };
    const context = { options: planned, paths, directoryId: lock.held.id, nodeArgs, profile };
    const hasFaultHub = options.enableFaults === true && etcdOf(options) === undefined;
    const cluster = new SupervisedCluster({ ...context, plan, hasFaultHub }, lock, host);
    await cluster.prepare();
    // The owner's own `close` reports a failure.
    cluster.lost.catch(() => cluster.close()).catch(() => undefined);
    return cluster;
  } catch (error) {
    await lock.release();
    throw error;
  }
}
