/** Servers with etcd's API, keelson's or etcd's, and the same client for both. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { EtcdClient } from '../clients/etcd-client';
import type { Sample } from './comparison';
import { pidsOf, sumUsage } from './process-usage';
import { runLoad, type Load, type Request } from './workload';

/** Servers that were started. */
export interface EtcdPeerOptions {
  readonly name: string;
  readonly members: readonly { readonly pid: number | undefined }[];
  readonly urls: readonly string[];
  /** Stops them and removes their data. */
  readonly close: () => Promise<unknown>;
}

/** A running cluster. */
export interface EtcdPeer {
  readonly urls: readonly string[];
  readonly client: EtcdClient;
  /** The servers' processes; the load generator is not among them. */
  pids(): readonly number[];
  close(): Promise<void>;
}

/** Waits until they answer. */
export async function etcdPeer({ name, members, urls, close }: EtcdPeerOptions): Promise<EtcdPeer> {
  const client = new EtcdClient(urls);
  await waitFor(`${name} answers`, () => client.put(Buffer.from('ready'), Buffer.from('1')));
  return {
    urls,
    client,
    pids: () => pidsOf(members),
    close: async () => {
      client.close();
      await close();
    },
  };
}

/** Runs a load, and measures the servers' CPU time meanwhile. */
export async function sampleLoad(peer: EtcdPeer, request: Request, load: Load): Promise<Sample> {
  const cpuBefore = sumUsage(peer.pids()).cpuSeconds;
  const { operations: requests, seconds } = await runLoad(request, load);
  return { requests, seconds, cpuSeconds: sumUsage(peer.pids()).cpuSeconds - cpuBefore };
}
