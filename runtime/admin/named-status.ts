/**
 * A member that `etcdctl member add` has added calls itself `member-ID` in its status, and peers
 * check that name at their first start. Users know it by its `--name`, which the member list has.
 */
import type { MemberStatus } from '../../store';
import type { EndpointStatus, KvClient } from '../../store/wire';

/** The name of a member that was added without one. */
export function unnamed({ memberId }: Pick<MemberStatus, 'memberId'>): string {
  return `member-${memberId}`;
}

/** The status of each endpoint, under its listed name if this client may read the member list. */
export async function namedStatus(client: KvClient): Promise<readonly EndpointStatus[]> {
  const responses = await client.endpointStatus();
  return Promise.all(responses.map((response) => withListedName(client, response)));
}

async function withListedName(client: KvClient, response: EndpointStatus): Promise<EndpointStatus> {
  if (!response.reachable || response.status.name !== unnamed(response.status)) return response;
  const { address, status } = response;
  const list = await client.memberListAt(address);
  const { name } = list?.members.find(({ memberId }) => memberId === status.memberId) ?? status;
  return { ...response, status: { ...status, name } };
}
