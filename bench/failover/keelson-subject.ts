/** What `keelson up` starts, with all links through relays. */
import { startCluster } from '../../testing';
import type { Subject } from './subject';

/** Starts three replicas and an API server. */
export async function startKeelsonSubject(): Promise<Subject> {
  const cluster = await startCluster({ replicas: 3, enableFaults: false });
  return {
    name: 'keelson',
    url: cluster.url,
    tls: cluster.tls,
    headers: {},
    leader: () => cluster.leader(),
    inject: (fault, member) => cluster[fault](member),
    heal: () => cluster.heal(),
    close: () => cluster.stop(),
  };
}
