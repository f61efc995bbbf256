/** Puts of new keys and linearizable gets of one key, through etcd's API or keelson's client. */
import { connectStore, type StoreClient } from '../../runtime/store-entry';
import { KV } from '../../store/etcd/proto';
import type { Sample } from '../harness/comparison';
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, VALUE } from '../harness/keys';
import { sumUsage } from '../harness/process-usage';
import { runLoad, type Extent, type Request } from '../harness/workload';
import { runGrpcLoad, type Workload } from './load';

/** How many requests are in flight, and for how long. */
export type Load = Extent & { readonly inFlight: number };

/** A client of one cluster. */
export interface Driver {
  put(load: Load): Promise<Sample>;
  get(load: Load): Promise<Sample>;
  close(): void;
}

/** The key that a driver reads. It must exist. */
export const READ_KEY: Uint8Array = groupKey('get', 0);

let written = 0;
const newKey = (): Uint8Array => groupKey('put', written++);

/** Calls the members in turn, with raw HTTP/2 frames. */
export function grpcDriver(peer: EtcdPeer): Driver {
  const put: Workload = {
    path: KV.put.path,
    request: () => KV.put.request.encodePooled({ key: newKey(), value: VALUE }),
    responseBytesMin: 1,
  };
  const range = KV.range.request.encode({ key: READ_KEY });
  const get = { path: KV.range.path, request: () => range, responseBytesMin: VALUE.length };
  return {
    put: (load) => runGrpcLoad(peer, put, load),
    get: (load) => runGrpcLoad(peer, get, load),
    close: () => undefined,
  };
}

/**
 * Calls the members in turn too, with a `connectStore` client for each: a single one would stay
 * with one member, which may or may not lead. keelson serves both protocols on one port.
 */
export function nativeDriver(peer: EtcdPeer): Driver {
  const clients = peer.urls.map((url) =>
    connectStore({ endpoints: [new URL(url).host], insecurePlaintext: true }),
  );
  const clientOf = (sequence: number): StoreClient =>
    clients[sequence % clients.length] as StoreClient;
  const put: Request = async (sequence) => {
    await clientOf(sequence).put(newKey(), VALUE);
  };
  const get: Request = async (sequence) => {
    const { keyValue } = await clientOf(sequence).get(READ_KEY);
    if (keyValue === undefined) throw new Error('Cannot read a benchmark key: not found');
  };
  const sample = async (request: Request, load: Load): Promise<Sample> => {
    const cpuBefore = sumUsage(peer.pids()).cpuSeconds;
    const startMs = performance.now();
    const { operations } = await runLoad(request, load);
    const seconds = (performance.now() - startMs) / 1_000;
    const cpuSeconds = sumUsage(peer.pids()).cpuSeconds - cpuBefore;
    return { requests: operations, seconds, cpuSeconds };
  };
  return {
    put: (load) => sample(put, load),
    get: (load) => sample(get, load),
    close: () => clients.forEach((client) => client.close()),
  };
}
