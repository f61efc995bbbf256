/** A closed loop of gRPC calls that go to the members in turn, as those of etcd's Go client do. */
import type { Sample } from '../harness/comparison';
import { sumUsage } from '../harness/process-usage';
import type { Extent } from '../harness/workload';
import type { EtcdPeer } from '../harness/etcd-peer';
import { LoadConnection } from './load-connection';

/** One kind of call. */
export interface Workload {
  readonly path: string;
  /** Encodes the next request. */
  readonly request: () => Uint8Array;
  /** A smaller response ends the run: errors and misses are cheaper than successes. */
  readonly responseBytesMin: number;
}

/** Runs a load, and waits for all of its responses. */
export async function runGrpcLoad(
  peer: Pick<EtcdPeer, 'name' | 'urls' | 'pids'>,
  { path, request, responseBytesMin }: Workload,
  load: Extent & { readonly inFlight: number },
): Promise<Sample> {
  const cpuBefore = sumUsage(peer.pids()).cpuSeconds;
  const startMs = performance.now();
  const endMs = 'seconds' in load ? startMs + load.seconds * 1_000 : Infinity;
  const requestsMax = 'requests' in load ? load.requests : Infinity;
  const connections: LoadConnection[] = [];
  let requests = 0;
  let responses = 0;
  const done = new Promise<void>((resolve, reject) => {
    connections.push(...peer.urls.map((url) => new LoadConnection(url, path, reject)));
    const send = (): void => {
      if (requests >= requestsMax || performance.now() >= endMs) return;
      connections[requests++ % connections.length]?.call(request(), onResponse);
    };
    const onResponse = (bytes: number): void => {
      if (bytes < responseBytesMin) {
        reject(new Error(`${path} failed on ${peer.name}: the response has ${bytes} bytes`));
        return;
      }
      send();
      if (++responses === requests) resolve();
    };
    for (let i = 0; i < load.inFlight; i++) send();
  });
  await done.finally(() => connections.forEach((connection) => connection.close()));
  const seconds = (performance.now() - startMs) / 1_000;
  return { requests, seconds, cpuSeconds: sumUsage(peer.pids()).cpuSeconds - cpuBefore };
}
