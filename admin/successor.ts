/**
 * Recognizes the administrator's directory of a cluster that a restore has replaced. A cluster that
 * has kept the clients accepts that directory, but no bundle or certificate of a machine from it.
 */
import { CommandError } from '../base/failure';
import { RealClock, systemRandom } from '../base/node';
import { createKvClient, type EndpointStatus } from '../store/wire';
import { openStoreAccess, type StoreAccess } from '../setup/connect/store-access';
import { dataPaths, readClusterFile } from '../setup/data-dir/data-directory';

/** Throws if the directory is of machines, and `clusterId`, which they run, is not its own. */
export function rejectSuccessor(dataDir: string, clusterId: string | undefined): void {
  const paths = dataPaths(dataDir);
  const cluster = readClusterFile(paths);
  if (cluster?.machines === undefined) return;
  if (clusterId === undefined || clusterId === cluster.clusterId) return;
  throw new CommandError(
    `The machines run cluster ${clusterId}, which has replaced that of ${paths.root}. Set ` +
      '--data-dir to the directory that the restore has created.',
  );
}

/** The one cluster that has a leader, or without any leader, the only one that responds. */
export function runningClusterId(responses: readonly EndpointStatus[]): string | undefined {
  const all = responses.flatMap((each) =>
    each.reachable && each.status.role !== 'empty' ? each.status : [],
  );
  const led = all.filter(({ leaderId }) => leaderId !== undefined);
  const ids = new Set((led.length > 0 ? led : all).map(({ clusterId }) => clusterId));
  return ids.size === 1 ? [...ids][0] : undefined;
}

/** Asks the machines once. Silence is no evidence, so a renewal works while all are down. */
export async function askForSuccessor(dataDir: string): Promise<void> {
  if (readClusterFile(dataPaths(dataDir))?.machines === undefined) return;
  const access = usableAccess(dataDir);
  if (access === undefined) return;
  const { network, endpoints } = access;
  const { random } = systemRandom();
  const client = createKvClient({ network, clock: new RealClock(), random, endpoints });
  const responses = await client.endpointStatus().finally(() => client.close());
  rejectSuccessor(dataDir, runningClusterId(responses));
}

/** Undefined if the client's files are missing or damaged, which a renewal repairs. */
function usableAccess(dataDir: string): StoreAccess | undefined {
  try {
    return openStoreAccess({ dataDir });
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}
