/** Finds the most recent member list. Each member responds with what it has applied so far. */
import { CommandError } from '../../base/failure';
import type { MemberList } from '../../store';
import { clientAddressOf } from '../../store/membership';
import { hasProxyResponded, unadvertised, type AbortableKvClient } from '../../store/wire';

type Client = Pick<AbortableKvClient, 'memberList' | 'ownMemberListAt'>;

/**
 * Returns the leader's list, which alone has each member's progress. It needs no quorum: if no
 * leader responds, it returns the list of the responding member with the longest log. With
 * `ifDirect`, it asks only the endpoints if one of them is a proxy, as a client does.
 */
export async function currentMembers(
  client: Client,
  endpoints: readonly string[],
  followsMembers: true | 'ifDirect' = true,
): Promise<MemberList> {
  const first = await client.memberList();
  if (first.memberId === first.leaderId && leaderAddress(first) !== undefined) return first;
  const isDirect = followsMembers === true || unadvertised(endpoints, first).length === 0;
  const direct = isDirect ? await askLeader(client, first) : undefined;
  if (direct !== undefined) return direct;
  const tried = isDirect ? leaderAddress(first) : undefined;
  const asked = endpoints.filter((address) => address !== tried);
  const others = await Promise.all(asked.map((address) => client.ownMemberListAt(address)));
  const list = mostRecent([first, ...others]);
  if (list === undefined) {
    throw new CommandError(
      'Cannot list the members: only a member that has not caught up responded. Try again shortly.',
    );
  }
  if (leaderAddress(list) === tried || (!isDirect && hasProxy(asked, others, list))) return list;
  return (await askLeader(client, list)) ?? list;
}

/** `responses` are those of the endpoints, in their order. */
function hasProxy(
  endpoints: readonly string[],
  responses: readonly (MemberList | undefined)[],
  list: MemberList,
): boolean {
  const isNoneAdvertised = unadvertised(endpoints, list).length === endpoints.length;
  return isNoneAdvertised || hasProxyResponded(endpoints, responses, list);
}

async function askLeader(client: Client, list: MemberList): Promise<MemberList | undefined> {
  const address = leaderAddress(list);
  if (address === undefined) return undefined;
  if (list.memberId === list.leaderId) return list;
  const response = await client.ownMemberListAt(address);
  // Behind a tunnel, the leader's address may lead to another cluster.
  return response?.memberId === list.leaderId ? response : undefined;
}

function leaderAddress({ members, leaderId }: MemberList): string | undefined {
  const leader = members.find(({ memberId }) => memberId === leaderId);
  return leader && clientAddressOf(leader);
}

/**
 * The leader's list, or else that of the member with the longest log. A new learner's does not
 * count: it is empty until the learner has received the cluster's state.
 */
export function mostRecent(lists: readonly (MemberList | undefined)[]): MemberList | undefined {
  const known = lists
    .filter((list) => list !== undefined)
    .filter(({ members }) => members.length > 0)
    .sort((a, b) => b.lastIndex - a.lastIndex);
  return known.find(({ memberId, leaderId }) => memberId === leaderId) ?? known[0];
}
