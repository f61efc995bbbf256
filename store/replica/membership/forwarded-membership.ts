/**
 * Membership changes through any member. The native protocol responds with `RAFT_NOT_LEADER` and
 * lets its client find the leader, but an etcd client expects the member to forward the change.
 */
import { isStoreError } from '../../errors';
import type { MemberList, Membership } from '../../membership';
import type { ServedStore } from '../../wire';
import type { LeaderLink } from '../leader-link';
import type { Withdrawals } from '../withdrawal/withdrawals';

/** Lists the members locally, and sends changes to the leader. */
export function forwardedMembership(
  store: Pick<ServedStore, 'membership' | 'currentRevision'>,
  link: LeaderLink,
  withdrawals?: Pick<Withdrawals, 'removing'>,
): Membership {
  const forward = async (change: (leader: Membership) => Promise<MemberList>) => {
    const { memberId: ownId } = await store.membership.memberList();
    const list = await link.changeMembers(change);
    if (list.members.some(({ memberId }) => memberId === ownId)) await catchUp(store);
    return list;
  };
  return {
    memberList: () => store.membership.memberList(),
    memberAdd: (member) => forward((leader) => leader.memberAdd(member)),
    memberPromote: (id) => forward((leader) => leader.memberPromote(id)),
    // To the leader, a member that forwards its own removal looks like one that heals.
    memberRemove: (id) => {
      const remove = (): Promise<MemberList> => forward((leader) => leader.memberRemove(id));
      return withdrawals?.removing(id, remove) ?? remove();
    },
    memberMove: (id, address) => forward((leader) => leader.memberMove(id, address)),
  };
}

/** Waits until this member has applied the change, so that its next list shows it. */
async function catchUp(store: Pick<ServedStore, 'currentRevision'>): Promise<void> {
  try {
    await store.currentRevision();
  } catch (error) {
    // The change is committed, and must not be reported as failed.
    if (!isStoreError(error)) throw error;
  }
}
