/** Asks a running cluster, at its peer ports, for the ids that it has given an added member. */
import { CommandError } from '../../../base/failure';
import { isStoreError } from '../../../store';
import type { MemberInfo } from '../../../store/membership';
import { createKvClient, withLogin } from '../../../store/wire';
import type { MemberFile } from '../../data-dir/member-file';
import { CertificateReloader } from '../../pki/certificate-reloader';
import type { ReplicaPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import type { ServiceContext } from '../../service';
import type { EtcdIdentity } from './identity';

/** `listed` supplies only addresses: the cluster has chosen its ids itself. */
export async function joinedIdentity(
  listed: EtcdIdentity,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<MemberFile> {
  const addresses = (isOwn: boolean): string[] =>
    listed.members.filter(({ name }) => (name === listed.name) === isOwn).map((it) => it.address);
  const [address] = addresses(true);
  const { clusterId, members } = await askCluster(addresses(false), ports, context);
  const own = members.find((each) => each.address === address);
  if (own === undefined) {
    throw new CommandError(
      `Cluster ${clusterId} has no member with the peer address ${address}. Run etcdctl member add first.`,
    );
  }
  if (own.logId !== undefined) {
    throw new CommandError(
      `Member ${own.memberId} has already started once, but ${listed.dataDir} has no data. It ` +
        `could vote twice, so it cannot rejoin. Run etcdctl member remove ${own.memberId}, then ` +
        'etcdctl member add.',
    );
  }
  return {
    clusterId,
    memberId: own.memberId,
    name: own.name,
    members: members.map((each) => ({
      memberId: each.memberId,
      name: each.name,
      address: each.address,
    })),
    joins: true,
  };
}

async function askCluster(
  endpoints: readonly string[],
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<{ readonly clusterId: string; readonly members: readonly MemberInfo[] }> {
  if (endpoints.length === 0) {
    throw new CommandError(
      '--initial-cluster-state=existing needs the other members in --initial-cluster.',
    );
  }
  const { clock, random } = context;
  const certificates = new CertificateReloader(context);
  const dialler = new SeparatePorts(ports, { ...context, certificates });
  const network = withLogin(dialler.network, { isMember: true });
  certificates.close();
  const client = createKvClient({ network, endpoints, clock, random });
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
