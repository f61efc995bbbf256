/** A real kube-apiserver on each store, driven by h2load. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ApiCluster } from '../harness/api-cluster';
import { alternate, compareRates, printComparison } from '../harness/comparison';
import type { EtcdPeer } from '../harness/etcd-peer';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import { sample, USER, warmUp } from '../kubernetes/measure';

const CONFIG_MAP = { metadata: { generateName: 'created-' }, data: { text: 'x'.repeat(840) } };
const PATH = '/api/v1/namespaces/default/configmaps';
const LOADS = [
  { connections: 5, streams: 10 },
  { connections: 1, streams: 1 },
];
const WARM_UP = { seconds: 5 };

/** Prints the rates of creates. CPU time is that of the store and kube-apiserver together. */
export async function benchUnderKubernetes(
  peers: readonly EtcdPeer[],
  seconds: number,
): Promise<void> {
  if (['kube-apiserver', 'h2load'].some((name) => spawnSync(name, ['--version']).status !== 0)) {
    console.error('Skipped the part kube-apiserver, which needs it and h2load on PATH.');
    return;
  }
  const clusters: ApiCluster[] = [];
  try {
    for (const peer of peers) {
      const cluster = await startKubeApiserver([USER], peer.urls);
      clusters.push({ ...cluster, pids: [...cluster.pids, ...peer.pids()] });
    }
    const bodyFile = join((clusters[0] as ApiCluster).directory, 'body.json');
    writeFileSync(bodyFile, JSON.stringify(CONFIG_MAP));
    for (const { connections, streams } of LOADS) {
      const load = { path: PATH, bodyFile, connections, streams };
      await warmUp(clusters, load, WARM_UP);
      const samples = await alternate(clusters, (each) => sample(each, load, { seconds }));
      const title = `kube-apiserver on it: create, ${connections * streams} in flight`;
      printComparison(compareRates(title, samples));
    }
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
}
