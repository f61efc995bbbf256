/**
 * Membership changes at the leader (Raft §4). This checks names, addresses and used IDs against the
 * member table, then proposes the change to Raft, which enforces the quorum rules. Each change
 * concerns one member, and is idempotent.
 */
import {
  isRaftError,
  type ConfChange,
  type ConfChangeKind,
  type ConfChangeRefusal,
  type MemberId,
  type RaftStatus,
} from '../../../raft';
import type { Proposer } from '../../../raft/service';
import { encodeCommand, type CommandBody, type CommandResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { TransferResult } from '../../kv';
import type { MemberAddress, MemberInfo, MemberList, Membership } from '../../membership';
import type { Configuration, MemberTable } from '../../state';
import { refusalError, type WantedChange } from './member-refusals';
import { toStoreError } from '../proposals/raft-proposer';

/** The part of the Raft node that membership changes use. */
export interface MembershipRaft {
  status(): RaftStatus;
  /** Proposes a change on the leader, and resolves when it is applied there. */
  proposeConfChange(change: ConfChange): Promise<unknown>;
}

/** The dependencies and limits of a {@link ReplicaMembership}. */
export interface ReplicaMembershipOptions {
  readonly memberId: string;
  readonly raft: MembershipRaft;
  readonly proposer: Pick<Proposer, 'leadership'>;
  readonly table: () => MemberTable;
  readonly clientUrlsOf: (memberId: string) => readonly string[] | undefined;
  /** The members' roles, applied in the same batch as the table (R59). */
  readonly configuration: () => Configuration;
  readonly submit: (body: CommandBody) => Promise<CommandResult>;
  /** Transfers leadership to the member that Raft chooses. */
  readonly transfer: () => Promise<TransferResult>;
  readonly learnerReadyPercent: number;
  readonly maxLearners: number;
}

/** The membership as a replica serves it. */
export class ReplicaMembership implements Membership {
  readonly #options: ReplicaMembershipOptions;

  constructor(options: ReplicaMembershipOptions) {
    this.#options = options;
  }

  memberList(): Promise<MemberList> {
    return Promise.resolve(this.#list());
  }

  async memberAdd(member: MemberAddress): Promise<MemberList> {
    this.#requireLeader('add', member.name);
    const { memberId, name, address } = member;
    const existing = this.#options.table().members.get(memberId);
    if (existing?.name === name && existing.address === address) return this.#list();
    this.#checkNew(member);
    await this.#change('addLearner', { verb: 'add', member }, [member]);
    return this.#list();
  }

  async memberPromote(memberId: string): Promise<MemberList> {
    const member = this.#requireMember('promote', memberId);
    if (this.#options.configuration().voters.includes(memberId)) return this.#list();
    await this.#change('addVoter', { verb: 'promote', member }, []);
    return this.#list();
  }

  async memberRemove(memberId: string): Promise<MemberList> {
    if (this.#options.table().removed.has(memberId)) return this.#list();
    const member = this.#requireMember('remove', memberId);
    if (memberId === this.#options.memberId) await this.#handOver(member.name);
    await this.#change('remove', { verb: 'remove', member }, []);
    return this.#list();
  }

  async memberMove(memberId: string, address: string): Promise<MemberList> {
    const { name } = this.#requireMember('move', memberId);
    this.#checkAddress('move', { memberId, name, address });
    await this.#options.submit({ kind: 'memberMove', memberId, address });
    return this.#list();
  }

  #list(): MemberList {
    const { table, raft, memberId, configuration } = this.#options;
    const { progress, leaderId, term, lastIndex, role } = raft.status();
    const { voters, votersOutgoing } = configuration();
    const members = [...table().members.values()].map((member): MemberInfo => {
      const id = member.memberId;
      const known = progress.find((each) => each.id === id);
      const isHere = member.memberId === memberId;
      const clientUrls = this.#options.clientUrlsOf(id);
      return {
        memberId: member.memberId,
        name: member.name,
        address: member.address,
        ...(clientUrls && { clientUrls }),
        role: voters.includes(id) ? 'voter' : votersOutgoing.includes(id) ? 'leaving' : 'learner',
        logId: isNone(member.logId) ? undefined : member.logId,
        matchIndex: role !== 'leader' ? undefined : isHere ? lastIndex : (known?.match ?? 0),
        isSnapshotting: known?.needsSnapshot ?? false,
        isActive: isHere || (known?.isRecentlyActive ?? false),
      };
    });
    members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
    return { memberId, leaderId, term, lastIndex, members };
  }

  #requireLeader(verb: string, name: string): void {
    const { leaderId, isLeader } = this.#options.proposer.leadership();
    if (isLeader) return;
    const code = leaderId === undefined ? 'RAFT_NO_LEADER' : 'RAFT_NOT_LEADER';
    throw storeError(code, `Cannot ${verb} ${name}: this member is not the leader`);
  }

  #requireMember(verb: string, memberId: string): MemberAddress {
    this.#requireLeader(verb, memberId);
    const { members, removed } = this.#options.table();
    const member = members.get(memberId);
    if (member !== undefined) return member;
    const gone = removed.get(memberId);
    if (gone !== undefined) {
      throw refused(`Cannot ${verb} ${gone.name}: it was removed, and its ID cannot be reused`);
    }
    throw refused(`Cannot ${verb} ${memberId}: member not found`);
  }

  #checkNew(member: MemberAddress): void {
    const { members, removed } = this.#options.table();
    const { memberId, name } = member;
    const gone = removed.get(memberId);
    if (gone !== undefined) {
      throw refused(
        `Cannot add ${name}: ID ${memberId} belonged to the removed member ${gone.name} and ` +
          'cannot be reused. Add it with a new ID and an empty directory',
      );
    }
    if (members.has(memberId)) {
      throw refused(`Cannot add ${name}: ID ${memberId} belongs to another member`);
    }
    const same = [...members.values()].find((each) => each.name === name);
    if (same !== undefined) {
      throw refused(
        `Cannot add ${name}: a member with that name already exists (ID ${same.memberId})`,
      );
    }
    this.#checkAddress('add', member);
  }

  #checkAddress(verb: string, { memberId, name, address }: MemberAddress): void {
    // All members dial it as soon as the change is applied.
    if (!/^[^/?#@]+:\d+$/.test(address) || !URL.canParse(`ws://${address}/`)) {
      throw refused(`Cannot ${verb} ${name}: the address must be host:port, got ${address}`);
    }
    const { members } = this.#options.table();
    const same = [...members.values()].find((each) => each.address === address);
    if (same === undefined || same.memberId === memberId) return;
    throw refused(`Cannot ${verb} ${name}: ${same.name} already has the address ${address}`);
  }

  /** A leader hands over before its removal, since an election timeout would stall writes. */
  async #handOver(name: string): Promise<void> {
    const { memberId, members } = this.#list();
    const others = members.filter((each) => each.role === 'voter' && each.memberId !== memberId);
    // Raft will reject the removal (R57), and a rejected request must not move the leadership.
    if (2 * others.filter(({ isActive }) => isActive).length <= others.length) return;
    const { reason, leaderId } = await this.#options.transfer();
    if (reason === undefined) {
      const message = `${name} transferred leadership to ${leaderId} before its removal: retry on the new leader`;
      throw storeError('RAFT_NOT_LEADER', message);
    }
    // If the transfer failed, it stays leader until its own removal is applied (R54).
  }

  async #change(
    kind: ConfChangeKind,
    wanted: WantedChange,
    members: readonly MemberAddress[],
  ): Promise<void> {
    const { raft, memberId: ownId, learnerReadyPercent, maxLearners } = this.#options;
    const requestId = { memberId: ownId, incarnation: 0, counter: 0 };
    const offered = members.map(({ memberId, name, address }) => ({ memberId, name, address }));
    const change: ConfChange = {
      transition: 'auto',
      changes: [{ kind, memberId: wanted.member.memberId as MemberId }],
      context: encodeCommand({ kind: 'memberChange', members: offered, requestId }),
    };
    try {
      await raft.proposeConfChange(change);
    } catch (error) {
      if (!isRaftError(error)) throw error;
      const { reason } = error.details;
      if (typeof reason !== 'string') throw toStoreError(error);
      const context = { list: this.#list(), learnerReadyPercent, maxLearners };
      throw refusalError(reason as ConfChangeRefusal, wanted, context);
    }
  }
}

function refused(message: string): StoreError {
  return storeError('STORE_MEMBER_REFUSED', message);
}

function isNone(id: string): boolean {
  return /^0+$/.test(id);
}
