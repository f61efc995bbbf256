/** Finds the most recent member list. Each member responds with what it has applied so far. */
import { CommandError } from '../../base/failure';
import type { MemberList } from '../../store';
import { clientAddressOf } from '../../store/membership';
import type { KvClient } from '../../store/wire';

/**
 * Returns the leader's list, which alone has each member's progress. It needs no quorum: if no
 * leader responds, it returns the list of the responding member with the longest log.
 */
export async function currentMembers(
  client: Pick<KvClient, 'memberList' | 'memberListAt'>,
  endpoints: readonly string[],
): Promise<MemberList> {
  let list = await client.memberList();
  if (leaderAddress(list) === undefined) {
    const others = await Promise.all(endpoints.map((address) => client.memberListAt(address)));
    list = mostRecent([list, ...others.filter((each) => each !== undefined)]);
  }
  const address = leaderAddress(list);
  if (address === undefined || list.memberId === list.leaderId) return list;
  return (await client.memberListAt(address)) ?? list;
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
  const list = known.find((each) => leaderAddress(each) !== undefined) ?? known[0];
  if (list !== undefined) return list;
  throw new CommandError(
    'Cannot list the members: only a member that has not caught up responded. Try again shortly.',
  );
}
