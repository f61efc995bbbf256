/** Asks the members of an API server's store for their status, without needing a quorum. */
import type { Member, MemberSource } from '../../apiserver/control';
import type { Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import { askEndpoint, askMembers, type EndpointStatus } from '../../store/wire';
import { mostRecent } from '../../setup/connect/current-members';
import type { EtcdServers } from '../../setup/settings/etcd-servers';

type Named = Pick<Member, 'name' | 'address'>;

const MEMBERSHIP_KEPT_MS = 5000;

/** keelson's replicas. Starts from `endpoints`, and follows membership changes if it may. */
export function replicaMembers(
  edges: { readonly network: Network; readonly clock: Clock },
  endpoints: readonly string[],
  mayFollow: () => boolean = () => true,
): MemberSource {
  let known: readonly Named[] = endpoints.map((address) => ({ name: address, address }));
  const everKnown = new Set(endpoints);
  const unlisted = (): readonly string[] =>
    [...everKnown].filter((each) => !known.some(({ address }) => address === each));
  let listedMs = -Infinity;
  const poll = async (timeoutMs: number): Promise<readonly Member[]> => {
    const ask = (address: string): Promise<EndpointStatus> =>
      askEndpoint(edges, address, timeoutMs);
    const responses = await Promise.all(known.map(({ address }) => ask(address)));
    const reachable = responses.filter((each) => each.reachable);
    const isDue = mayFollow() && edges.clock.monotonicMs() - listedMs > MEMBERSHIP_KEPT_MS;
    if (reachable.length > 0 && isDue) {
      const lists = reachable.map(({ address }) => askMembers(edges, address, timeoutMs));
      // Without a leader, these may be removed members that list only their former peers.
      if (reachable.every(({ status }) => status.leaderId === undefined)) {
        const ofCluster = { ...edges, expectedClusterId: reachable[0]?.status.clusterId };
        lists.push(...unlisted().map((address) => askMembers(ofCluster, address, timeoutMs)));
      }
      const list = mostRecent(await Promise.all(lists));
      known = list?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)) ?? known;
      for (const { address } of known) everKnown.add(address);
      listedMs = edges.clock.monotonicMs();
    }
    return Promise.all(
      known.map(async ({ name, address }) =>
        memberOf(name, responses.find((each) => each.address === address) ?? (await ask(address))),
      ),
    );
  };
  return { storage: 'keelson', poll };
}

/** The configured endpoints of an etcd, named by their URL. */
export function etcdMembers(servers: EtcdServers): MemberSource {
  const poll = async (timeoutMs: number): Promise<readonly Member[]> => {
    const { etcdStatus } =
      require('../../setup/connect/etcd-status') as typeof import('../../setup/connect/etcd-status');
    return (await etcdStatus(servers, timeoutMs)).map((each) => memberOf(each.address, each));
  };
  return { storage: 'etcd', poll };
}

/** A member's response as the page shows it. */
export function memberOf(name: string, response: EndpointStatus): Member {
  if (!response.reachable) return { name, ...response };
  const { role, term, commitIndex, appliedIndex, revision, databaseBytes } = response.status;
  const status = { role, term, commitIndex, appliedIndex, revision, databaseBytes };
  const hasLeader = response.status.leaderId !== undefined;
  const alarms = response.status.alarms.map(({ kind }) => kind);
  return { name, address: response.address, reachable: true, ...status, hasLeader, alarms };
}
