/** Starts a cluster of processes from a worker thread, and joins the parts of the test's handle. */
import { abortable } from '../../base/async/abortable';
import { KitThread } from '../kit-thread';
import type { Cluster, StoreCluster } from './cluster';
import { withApi } from './handle/api-calls';
import { injectCalls } from './handle/inject-calls';
import { linkCalls } from './handle/link-calls';
import { memberCalls } from './handle/member-calls';
import { Session } from './handle/session';
import { storeCalls } from './handle/store-calls';
import { storeFaultCalls } from './handle/store-fault-calls';
import type { ClusterInfo } from './host/launch';
import { checkClusterOptions, type ClusterOptions, type StoreClusterOptions } from './options';

/** Starts only a store's replicas, on free loopback ports, and resolves when they are ready. */
export function startCluster(options: StoreClusterOptions): Promise<StoreCluster>;
/**
 * Starts what `keelson up` does, on free loopback ports, and resolves when it is ready. If it
 * rejects, no process, thread or temporary file is left.
 */
export function startCluster(options?: ClusterOptions): Promise<Cluster>;
export async function startCluster(options: ClusterOptions = {}): Promise<StoreCluster> {
  const { signal, log, manifests, ...settings } = checkClusterOptions(options);
  if (process.platform === 'win32') {
    throw new Error('startCluster needs Linux or macOS. On Windows, use startKeelson.');
  }
  signal?.throwIfAborted();
  const session = new Session(new KitThread('kit-cluster', (_id, line) => log?.(line)));
  try {
    const starting = session.thread.call('start', JSON.stringify(settings), log !== undefined);
    const info = await abortable(starting, signal);
    const store = storeHandle(session, info);
    if (info.api === undefined) return store;
    const cluster = withApi(store, session, info.api);
    if (manifests !== undefined) {
      await abortable(cluster.apply(manifests, { fieldManager: 'keelson-manifests' }), signal);
    }
    return cluster;
  } catch (error) {
    await session.stop();
    throw error;
  }
}

function storeHandle(session: Session, { dataDir, replicas }: ClusterInfo): StoreCluster {
  const stop = (): Promise<void> => session.stop();
  session.replicas = replicas;
  return {
    dataDir,
    get replicas() {
      return session.replicas;
    },
    ...injectCalls(session),
    ...memberCalls(session),
    ...linkCalls(session),
    ...storeCalls(session, dataDir),
    ...storeFaultCalls(dataDir, session.checkRunning),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
