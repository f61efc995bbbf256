/** Asks the other members, at their peer ports, what they know of a member without data. */
import { CommandError } from '../../../base/failure';
import { sharesHost } from '../../../base/peer-address';
import type { Network } from '../../../base/ports/network';
import { isStoreError } from '../../../store';
import type { MemberInfo } from '../../../store/membership';
import { createKvClient, withLogin, type KvClient } from '../../../store/wire';
import type { MemberFile } from '../../data-dir/member-file';
import type { ServiceContext } from '../../service';
import type { EtcdIdentity } from './identity';

/** The identity of a founding member. Throws if a member that already runs contradicts `listed`. */
export async function foundingIdentity(
  listed: EtcdIdentity,
  network: Network,
  context: ServiceContext,
): Promise<MemberFile> {
  const { clusterId, memberId, name, members } = listed;
  const others = addressesOf(listed, 'others');
  if (others.length === 0) return { clusterId, memberId, name, members };
  const client = connect(others, network, context);
  const lists = await Promise.all(others.map((address) => client.memberListAt(address)));
  client.close();
  for (const list of lists) {
    if (list === undefined || list.members.length === 0) continue;
    if (unstartedEntry(listed, list.members).memberId === memberId) continue;
    throw new CommandError(
      'The running members belong to a cluster with another --initial-cluster or ' +
        '--initial-cluster-token. To join it, set --initial-cluster-state=existing.',
    );
  }
  return { clusterId, memberId, name, members };
}

/** The identity of an added member. `listed` supplies only addresses: the cluster chose the ids. */
export async function joinedIdentity(
  listed: EtcdIdentity,
  network: Network,
  context: ServiceContext,
): Promise<MemberFile> {
  const { clusterId, members } = await askCluster(addressesOf(listed, 'others'), network, context);
  const { memberId, name } = unstartedEntry(listed, members);
  return joinerFile(listed, { clusterId, memberId, name, members });
}

/** The `member.json` of a member that the cluster has added. */
export function joinerFile(listed: EtcdIdentity, { members = [], ...own }: MemberFile): MemberFile {
  return {
    ...own,
    members: members.map(({ memberId, name, address }) => {
      const urls = listed.members.find((each) => each.address === address)?.urls;
      return { memberId, name, address, ...(urls && { urls }) };
    }),
    joins: true,
  };
}

function addressesOf({ members, name }: EtcdIdentity, whose: 'own' | 'others'): string[] {
  const chosen = members.filter((it) => (it.name === name) === (whose === 'own'));
  return chosen.flatMap(({ address, urls }) => urls ?? address);
}

function unstartedEntry(listed: EtcdIdentity, members: readonly MemberInfo[]): MemberInfo {
  const address = addressesOf(listed, 'own').join();
  const own = members.find((each) => sharesHost(each.address, address));
  if (own === undefined) {
    throw new CommandError(
      `The running cluster has no member with the peer address ${address}. Run etcdctl member add first.`,
    );
  }
  if (own.logId !== undefined) {
    throw new CommandError(
      `Member ${own.memberId} has already started once, but ${listed.dataDir} has no data. It ` +
        `could vote twice, so it cannot rejoin. Run etcdctl member remove ${own.memberId}, then ` +
        'etcdctl member add. Or start it with --self-heal, which does both.',
    );
  }
  return own;
}

function connect(
  endpoints: readonly string[],
  network: Network,
  { clock, random }: ServiceContext,
): KvClient {
  return createKvClient({
    network: withLogin(network, { isMember: true }),
    endpoints,
    clock,
    random,
  });
}

async function askCluster(
  endpoints: readonly string[],
  network: Network,
  context: ServiceContext,
): Promise<{ readonly clusterId: string; readonly members: readonly MemberInfo[] }> {
  if (endpoints.length === 0) {
    throw new CommandError(
      '--initial-cluster-state=existing needs the other members in --initial-cluster.',
    );
  }
  const client = connect(endpoints, network, context);
  try {
    // The member that responds may not have applied the addition yet.
    await client.currentRevision();
    return { ...(await client.status()), ...(await client.memberList()) };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    throw new CommandError(
      `Cannot fetch the members from ${endpoints.join(', ')}: ${error.message}. The cluster must ` +
        'have a leader, and run keelson: a cluster of etcd cannot be joined.',
    );
  } finally {
    client.close();
  }
}
