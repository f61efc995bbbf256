/** The membership of a store without a log: itself, and nothing to change. */
import { storeError } from '../../errors';
import type { MemberList, Membership } from '../../membership';

/** Lists `memberId` as the only member, and rejects every change. */
export function localMembership(memberId: string, lastIndex: () => number): Membership {
  const list = (): Promise<MemberList> => {
    const members = [
      {
        memberId,
        name: 'local',
        address: '',
        role: 'voter' as const,
        logId: undefined,
        matchIndex: lastIndex(),
        isSnapshotting: false,
        isActive: true,
      },
    ];
    return Promise.resolve({
      memberId,
      leaderId: memberId,
      term: 1,
      lastIndex: lastIndex(),
      members,
    });
  };
  const refuse = (): Promise<MemberList> =>
    Promise.reject(
      storeError(
        'STORE_MEMBER_REFUSED',
        'An unreplicated store does not support membership changes',
      ),
    );
  return {
    memberList: list,
    memberAdd: refuse,
    memberPromote: refuse,
    memberRemove: refuse,
    memberMove: refuse,
  };
}
