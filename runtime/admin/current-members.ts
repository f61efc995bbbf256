/** Finds the most recent member list. Each member responds with what it has applied so far. */
import { CommandError } from '../../base/failure';
import type { MemberList } from '../../store';
import { clientAddressOf } from '../../store/membership';
import type { KvClient } from '../../store/wire';

type Client = Pick<KvClient, 'memberList' | 'memberListAt'>;

/**
 * Returns the leader's list, which alone has each member's progress. It needs no quorum: if no
 * leader responds, it returns the list of the responding member with the longest log.
 */
export async function currentMembers(
  client: Client,
  endpoints: readonly string[],
): Promise<MemberList> {
  const first = await client.memberList();
  const direct = await askLeader(client, first);
  if (direct !== undefined) return direct;
  const tried = leaderAddress(first);
  const others = await Promise.all(
    endpoints.filter((address) => address !== tried).map((address) => client.memberListAt(address)),
  );
  const list = mostRecent([first, ...others.filter((each) => each !== undefined)]);
  if (leaderAddress(list) === tried) return list;
  return (await askLeader(client, list)) ?? list;
}

async function askLeader(client: Client, list: MemberList): Promise<MemberList | undefined> {
  const address = leaderAddress(list);
  if (address === undefined) return undefined;
  if (list.memberId === list.leaderId) return list;
  const response = await client.memberListAt(address);
  // Behind a tunnel, the leader's address may lead to another cluster.
  return response?.memberId === list.leaderId ? response : undefined;
}

function leaderAddress({ members, leaderId }: MemberList): string | undefined {
  const leader = members.find(({ memberId }) => memberId === leaderId);
  return leader && clientAddressOf(leader);
}

/** A new learner's list is empty until it has received the cluster's state. */
function mostRecent(lists: readonly MemberList[]): MemberList {
  const known = lists
    .filter(({ members }) => members.length > 0)
    .sort((a, b) => b.lastIndex - a.lastIndex);
  const list = known.find(({ memberId, leaderId }) => memberId === leaderId) ?? known[0];
  if (list !== undefined) return list;
  throw new CommandError(
    'Cannot list the members: only a member that has not caught up responded. Try again shortly.',
  );
}
