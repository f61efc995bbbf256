/** Reconciles a member's configured peers with those that have joined by self-healing. */
import type { MemberTable } from '../../../raft/service';
import { isMeantToVote } from '../../member-id';
import type { MemberAddress } from '../../membership';

/**
 * Omits a seed whose ID was derived from its name, if that member has joined under a random one.
 * If the cluster never had the derived ID, no removal would end the attempts to dial it.
 */
export function currentSeeds(
  { members }: MemberTable,
  seeds: readonly MemberAddress[],
): readonly MemberAddress[] {
  const healed = [...members.values()].filter(({ memberId }) => isMeantToVote(memberId));
  return seeds.filter(
    ({ memberId, name, address }) =>
      isMeantToVote(memberId) ||
      !healed.some((each) => each.name === name && each.address === address),
  );
}
