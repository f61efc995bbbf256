/** etcd members on loopback: defaults of the installed version, plaintext, synced to disk. */
import {
  startEtcdCluster,
  type EtcdOptions,
  type EtcdProcess,
} from '../../cluster-test/launch/etcd-process';
import { etcdPeer, type EtcdPeer } from './etcd-peer';

/** Room for the history of a load of large values. */
export const LARGE_QUOTA = '--quota-backend-bytes=8000000000';

/** Starts members of etcd, or of a command with its flags, and waits until they serve. */
export function startEtcdMembers(
  count = 3,
  launch: EtcdOptions = { command: 'etcd' },
): Promise<readonly EtcdProcess[]> {
  return startEtcdCluster(launch.command, count, { ...launch, isOnDisk: true });
}

/** The members as the peer of a store benchmark. */
export async function startEtcd(count: number): Promise<EtcdPeer> {
  const members = await startEtcdMembers(count);
  return etcdPeer({
    name: 'etcd',
    members: members.map((member) => member.process),
    urls: members.map(({ url }) => url),
    close: () => Promise.all(members.map((member) => member.close())),
  });
}
