/** Three servers with etcd's API, keelson's or etcd's, and one load generator for both. */
import { EtcdClient } from '../clients/etcd-client';
import { pidsOf } from './process-usage';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { StorePeer } from './peer';

/** Servers that were started. */
export interface EtcdPeerOptions extends Pick<StorePeer, 'name' | 'version'> {
  readonly members: readonly { readonly pid: number | undefined }[];
  readonly urls: readonly string[];
  /** Stops them and removes their data. */
  readonly close: () => Promise<unknown>;
}

/** A cluster and its client URLs. */
export interface EtcdPeer extends StorePeer {
  readonly urls: readonly string[];
  readonly watch: EtcdClient['watch'];
}

/** Waits until they answer. */
export async function etcdPeer(options: EtcdPeerOptions): Promise<EtcdPeer> {
  const { name, version, members, urls } = options;
  const client = new EtcdClient(urls, 2);
  await waitFor(`${name} answers`, async () => {
    await client.put(Buffer.from('ready'), Buffer.from('1'));
  });
  return {
    name,
    version,
    urls,
    pids: () => pidsOf(members),
    put: (key, value) => client.put(key, value),
    putAll: (pairs) => client.putAll(pairs),
    watch: (prefix, count, onEvents) => client.watch(prefix, count, onEvents),
    close: async () => {
      client.close();
      await options.close();
    },
  };
}
