/** Puts of new keys and linearizable gets of one key, through etcd's API or keelson's client. */
import { connectStore, type StoreClient } from '../../runtime/store-entry';
import { KV, type Given, type Of } from '../../store/etcd/proto';
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, VALUE } from '../harness/keys';
import type { Request } from '../harness/workload';

/** A client of one cluster. */
export interface Driver {
  readonly peer: EtcdPeer;
  readonly put: Request;
  readonly get: Request;
  close(): void;
}

/** The key that a driver reads. It must exist. */
export const READ_KEY: Uint8Array = groupKey('get', 0);

let written = 0;
const newKey = (): Uint8Array => groupKey('put', written++);

/** Reads without decoding. A smaller response ends the run, since a miss is cheaper than a hit. */
export async function readAtLeast(
  { client }: EtcdPeer,
  range: Given<Of<typeof KV.range.request>>,
  bytesMin: number,
): Promise<void> {
  const bytes = await client.send(KV.range, range);
  if (bytes < bytesMin) throw new Error(`A range has ${bytes} bytes instead of ${bytesMin}`);
}

/** Calls the members in turn, through etcd's API. */
export function grpcDriver(peer: EtcdPeer): Driver {
  return {
    peer,
    put: () => peer.client.send(KV.put, { key: newKey(), value: VALUE }),
    get: () => readAtLeast(peer, { key: READ_KEY }, VALUE.length),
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
  return { peer, put, get, close: () => clients.forEach((client) => client.close()) };
}
