/**
 * What the member table says about a change, before Raft applies its quorum rules. A change that is
 * already in effect succeeds, so that a request can be repeated. Each service words the refusals.
 */
import { sharesHost } from '../../base/peer-address';
import type { MemberTable, PeerAddress, RemovedMember } from './member-table';

export type MemberChange =
  | ({ readonly kind: 'add' } & PeerAddress)
  | { readonly kind: 'move'; readonly memberId: string; readonly address: string }
  | { readonly kind: 'promote' | 'remove'; readonly memberId: string };

/** Whether to propose a change, and otherwise which member is in its way. */
export type ChangeVerdict =
  | { readonly kind: 'allowed' | 'inEffect' | 'notMember' }
  | { readonly kind: 'removed'; readonly other: RemovedMember }
  | { readonly kind: 'idTaken' | 'nameTaken' | 'addressTaken'; readonly other: PeerAddress };

/** Judges `change` at the leader. */
export function judgeChange(
  { members, removed }: MemberTable,
  voters: readonly string[],
  change: MemberChange,
): ChangeVerdict {
  const gone = removed.get(change.memberId);
  if (gone !== undefined) {
    return change.kind === 'remove' ? { kind: 'inEffect' } : { kind: 'removed', other: gone };
  }
  const known = members.get(change.memberId);
  const others = [...members.values()].filter((each) => each !== known);
  if (change.kind === 'add') {
    if (known?.name === change.name && known.address === change.address)
      return { kind: 'inEffect' };
    if (known !== undefined) return { kind: 'idTaken', other: known };
    const other = others.find(({ name }) => name === change.name);
    if (other !== undefined) return { kind: 'nameTaken', other };
  } else if (known === undefined) return { kind: 'notMember' };
  if (change.kind === 'promote' && voters.includes(change.memberId)) return { kind: 'inEffect' };
  const other = others.find(
    ({ address }) => 'address' in change && sharesHost(address, change.address),
  );
  return other === undefined ? { kind: 'allowed' } : { kind: 'addressTaken', other };
}
