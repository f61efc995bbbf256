/**
 * What a program may change that has the credential of a join, but is no running member (S89).
 *
 * A removal cannot withdraw root's password, nor a certificate that a replacement reuses or that
 * members share. Instead, once an administrator has removed a member, such a program can only heal:
 * remove a silent member, and add one at that address. A role holds the place between the two
 * calls, also across a crash. It is void after another removal by an administrator.
 *
 *   keelson-vacant:GENERATION:ADDRESS
 */
import { hostsOf } from '../../../base/peer-address';
import type { MemberTable } from '../../../raft/service';
import type { MemberAddress, MemberList } from '../../membership';
import { notAdded, type Outsiders, type ServedMembership } from '../../wire';
import type { Withdrawals } from './withdrawals';

interface OutsiderParts {
  readonly withdrawals: Pick<Withdrawals, 'generation' | 'change'>;
  readonly membership: () => ServedMembership;
  readonly table: () => MemberTable;
  readonly roles: () => Iterable<string>;
}

/** Serves the two calls of a healing. */
export class HealingOutsiders implements Outsiders {
  readonly #parts: OutsiderParts;

  constructor(parts: OutsiderParts) {
    this.#parts = parts;
  }

  get areRestricted(): boolean {
    return this.#parts.withdrawals.generation > 0;
  }

  async memberRemove(memberId: string): Promise<MemberList> {
    const { withdrawals, membership, table } = this.#parts;
    const list = await membership().memberList();
    const member = list.members.find((each) => each.memberId === memberId);
    if (this.areRestricted && member !== undefined && isLeaders(list)) {
      if (member.isActive) throw notAdded();
      await withdrawals.change({ kind: 'roleAdd', role: this.#prefix() + member.address });
    }
    const { members, removed } = table();
    const name = (members.get(memberId) ?? removed.get(memberId))?.name;
    return membership().memberRemove(memberId, name === undefined ? [] : [name]);
  }

  async memberAdd(member: MemberAddress): Promise<MemberList> {
    const { withdrawals, membership, table } = this.#parts;
    const isDecidedHere = isLeaders(await membership().memberList());
    const role = this.#vacancyAt(member.address);
    const isAllowed = role !== undefined || table().members.has(member.memberId);
    if (this.areRestricted && isDecidedHere && !isAllowed) throw notAdded();
    const list = await membership().memberAdd(member);
    if (role !== undefined) await withdrawals.change({ kind: 'roleDelete', role });
    return list;
  }

  #vacancyAt(address: string): string | undefined {
    const prefix = this.#prefix();
    return [...this.#parts.roles()].find((role) => {
      const vacant = role.startsWith(prefix) ? hostsOf(role.slice(prefix.length)) : [];
      return hostsOf(address).every((host) => vacant.includes(host));
    });
  }

  #prefix(): string {
    return `keelson-vacant:${this.#parts.withdrawals.generation}:`;
  }
}

/** Any other member rejects a change, and sends its caller to the leader. */
function isLeaders({ memberId, leaderId }: MemberList): boolean {
  return leaderId === memberId;
}
