/** Measures how many of the kubelets' renewals this machine sustains in a second. */
import { startApiCluster } from '../harness/api-cluster';
import { KubeletLoad, LOAD_USERS } from './kubelet-load';
import { PODS_PER_NODE } from './sizing';

/** Few enough to be created within seconds. */
const NODES = 500;
/** Keeps the servers busy, without the overload at which they reject requests. */
const IN_FLIGHT = 50;
/** Until the compiler has optimized the servers. */
const WARM_SECONDS = 15;
const MEASURED_SECONDS = 15;

/** Starts `keelson up` with these flags, and lets a small cluster renew as fast as it can. */
export async function measureCapacity(flags: readonly string[]): Promise<number> {
  const api = await startApiCluster(LOAD_USERS, { node: [process.execPath] }, flags);
  const load = new KubeletLoad(api.target, { nodes: NODES, pods: PODS_PER_NODE * NODES });
  try {
    await load.fill();
    await load.watch();
    await load.saturate(WARM_SECONDS, IN_FLIGHT);
    return await load.saturate(MEASURED_SECONDS, IN_FLIGHT);
  } finally {
    load.close();
    await api.close();
  }
}
