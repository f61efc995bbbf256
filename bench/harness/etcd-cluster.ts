/** etcd members on loopback: defaults of the installed version, plaintext, synced to disk. */
import { startEtcdCluster, type EtcdProcess } from '../../cluster-test/launch/etcd-process';
import { etcdPeer, type EtcdPeer } from './etcd-peer';

/** Starts the members and waits until they serve. */
export function startEtcdMembers(count = 3): Promise<readonly EtcdProcess[]> {
  return startEtcdCluster('etcd', count, { isOnDisk: true });
}

/** The members as the peer of a store benchmark. */
export async function startEtcd(version: string, count = 3): Promise<EtcdPeer> {
  const members = await startEtcdMembers(count);
  return etcdPeer({
    name: 'etcd',
    version,
    members: members.map((member) => member.process),
    urls: members.map(({ url }) => url),
    close: () => Promise.all(members.map((member) => member.close())),
  });
}
