/** Patches of Pods' statuses through a real kube-apiserver, from PATH. */
import { randomBytes, randomUUID } from 'node:crypto';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { KV } from '../../store/etcd/proto';
import { HttpsConnection } from '../clients/https-connection';
import { MethodClient } from '../etcd/method-client';
import { runLoad } from '../harness/workload';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import { USER } from '../kubernetes/measure';
import { IN_FLIGHT, type StoreLoad } from './store-loads';

const PODS = 200;
const NAMESPACE = '/api/v1/namespaces/default';
const PREFIX = Buffer.from('/registry/pods/');
const CONTAINERS = ['app', 'proxy'];
const CONDITIONS = ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'];

/** Starts kube-apiserver on the store, and creates running Pods. */
export async function podStatuses(urls: readonly string[]): Promise<StoreLoad> {
  const cluster = await startKubeApiserver([USER], urls);
  const open = (): Promise<HttpsConnection> => HttpsConnection.open(cluster.target(USER));
  const connections = await Promise.all(Array.from({ length: IN_FLIGHT }, open));
  const idle = [...connections];
  const send = async (method: string, path: string, body: object): Promise<void> => {
    const connection = idle.pop() as HttpsConnection;
    await connection.send(method, `${NAMESPACE}/${path}`, JSON.stringify(body));
    idle.push(connection);
  };
  let patches = 0;
  const request = (): Promise<void> =>
    send('PATCH', `pods/web-${patches++ % PODS}/status`, { status: newStatus() });
  // Only a controller would create it, and kube-apiserver has none.
  await send('POST', 'serviceaccounts', { metadata: { name: 'default' } });
  const eachPod = { inFlight: IN_FLIGHT, requests: PODS };
  await runLoad((number) => send('POST', 'pods', podOf(number)), eachPod);
  await runLoad(request, eachPod);
  const store = new MethodClient(urls, KV.range);
  const range = { key: PREFIX, rangeEnd: prefixRangeEnd(PREFIX) };
  return {
    request,
    valueBytes: (await store.call(range)).kvs[0]?.value.length ?? NaN,
    verify: async () => {
      const { kvs } = await store.call({ ...range, keysOnly: true });
      const stored = kvs.reduce((sum, { version }) => sum + version - 1, 0);
      if (stored !== patches) throw new Error(`The store has ${stored} of ${patches} patches`);
    },
    close: () => {
      for (const each of [store, ...connections]) each.close();
      return cluster.close();
    },
  };
}

function podOf(number: number): object {
  const containers = CONTAINERS.map((name, i) => ({
    name,
    image: `registry.example/${name}:1`,
    ports: [{ name, containerPort: 8080 + i }],
    env: Array.from({ length: 10 }, (_, n) => ({ name: `SETTING_${n}`, value: randomUUID() })),
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
    readinessProbe: { httpGet: { path: '/readyz', port: name } },
  }));
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: randomUUID() };
  return {
    metadata: { name: `web-${number}`, labels: { app: 'web' }, ownerReferences: [owner] },
    spec: { nodeName: `node-${number}`, containers },
  };
}

/** New container ids make each patch a change, which kube-apiserver must write. */
function newStatus(): object {
  const now = new Date().toISOString();
  return {
    phase: 'Running',
    conditions: CONDITIONS.map((type) => ({ type, status: 'True', lastTransitionTime: now })),
    containerStatuses: CONTAINERS.map((name) => ({
      name,
      image: `registry.example/${name}:1`,
      containerID: `containerd://${randomBytes(32).toString('hex')}`,
      ready: true,
      state: { running: { startedAt: now } },
    })),
  };
}
