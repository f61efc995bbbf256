/**
 * A member that `etcdctl member add` has added calls itself `member-ID` in its status, and peers
 * check that name at their first start. Users know it by its `--name`, which the member list has.
 */
import type { MemberList, MemberStatus } from '../../store';
import type { EndpointStatus, KvClient } from '../../store/wire';

/** The name of a member that was added without one. */
export function unnamed({ memberId }: Pick<MemberStatus, 'memberId'>): string {
  return `member-${memberId}`;
}

/** The status under the member's listed name, if the member responds with its list. */
export async function withListedName(
  status: MemberStatus,
  askList: () => Promise<MemberList | undefined>,
): Promise<MemberStatus> {
  if (status.name !== unnamed(status)) return status;
  const list = await askList();
  const { name } = list?.members.find(({ memberId }) => memberId === status.memberId) ?? status;
  return { ...status, name };
}

/** The status of each endpoint, under its listed name. */
export async function namedStatus(client: KvClient): Promise<readonly EndpointStatus[]> {
  const responses = await client.endpointStatus();
  return Promise.all(
    responses.map(async (each) => {
      if (!each.reachable) return each;
      const status = await withListedName(each.status, () => client.memberListAt(each.address));
      return { ...each, status };
    }),
  );
}
