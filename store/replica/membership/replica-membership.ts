/**
 * Membership changes at the leader (Raft §4). This checks names, addresses and used IDs against the
 * member table, then proposes the change to Raft, which enforces the quorum rules. Each change
 * concerns one member, and is idempotent.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import { urlsIn } from '../../../base/peer-address';
import {
  isRaftError,
  type ConfChange,
  type ConfChangeKind,
  type ConfChangeRefusal,
  type MemberId,
  type RaftStatus,
} from '../../../raft';
import { judgeChange, type MemberChange, type Proposer } from '../../../raft/service';
import { encodeCommand, type CommandBody, type CommandResult } from '../../command';
import { storeError } from '../../errors';
import type { TransferResult } from '../../member-status';
import type { MemberAddress, MemberInfo, MemberList, Membership } from '../../membership';
import { checkRequestBytes } from '../../mvcc';
import type { Configuration, MemberTable } from '../../state';
import { conflictOf, refusalError, type WantedChange } from './member-refusals';
import { toStoreError } from '../proposals/create-error';
import type { Withdrawals } from '../withdrawal/withdrawals';

/** The part of the Raft node that membership changes use. */
export interface MembershipRaft {
  status(): RaftStatus;
  /** Proposes a change on the leader, and resolves when it is applied there. */
  proposeConfChange(change: ConfChange): Promise<unknown>;
}

export interface ReplicaMembershipOptions {
  readonly memberId: string;
  readonly raft: MembershipRaft;
  readonly proposer: Pick<Proposer, 'leadership'>;
  readonly table: () => MemberTable;
  readonly clientUrlsOf: (memberId: string) => readonly string[] | undefined;
  readonly announcedNameOf: (memberId: string) => string | undefined;
  /** The members' roles, applied in the same batch as the table (R59). */
  readonly configuration: () => Configuration;
  /** Absent if peers and clients share a port. */
  readonly peerUrlsOf: ((address: string) => readonly string[]) | undefined;
  /** Resolves when this member has applied all that is committed. */
  readonly catchUp: () => Promise<unknown>;
  readonly submit: (body: CommandBody) => Promise<CommandResult>;
  /** See `MemberPeers.recordLogOf`. */
  readonly recordLogOf: (memberId: string) => Promise<boolean>;
  /** Transfers leadership to the member that Raft chooses. */
  readonly transfer: () => Promise<TransferResult>;
  /** Absent unless the members know each other by their certificates, or heal themselves. */
  readonly withdrawals?:
    Pick<Withdrawals, 'removing' | 'confirming' | 'cancel' | 'generation'> | undefined;
  /** Whether a Raft link to the member is open. */
  readonly isConnected: (memberId: string) => boolean;
  readonly isStrictReconfigOn: boolean;
  readonly learnerReadyPercent: number;
  readonly maxLearners: number;
}

/** The membership as a replica serves it. */
export class ReplicaMembership implements Membership {
  readonly #options: ReplicaMembershipOptions;
  #lastAddressChange: Promise<unknown> = Promise.resolve();

  constructor(options: ReplicaMembershipOptions) {
    this.#options = options;
  }

  memberList(): Promise<MemberList> {
    return Promise.resolve(this.#list());
  }

  memberAdd(given: MemberAddress): Promise<MemberList> {
    return this.#changeAddress({ ...given, kind: 'add' }, (address) => {
      const member = { ...given, address };
      // One entry, so that an addition that Raft rejects moves neither an address nor the format.
      const others = this.#othersAsUrls(member.memberId, address);
      return this.#change('addLearner', { verb: 'add', member }, [member, ...others]);
    });
  }

  async memberPromote(memberId: string): Promise<MemberList> {
    const isNeeded = (): boolean => this.#isNeeded({ kind: 'promote', memberId });
    const hasLog = isNeeded() && (await this.#options.recordLogOf(memberId));
    if (isNeeded()) {
      const wanted: WantedChange = { verb: 'promote', member: this.#named(memberId) };
      if (!hasLog) throw this.#refusal('notCaughtUp', wanted);
      if (!this.#options.isStrictReconfigOn) this.#requireCaughtUp(wanted);
      await this.#change('addVoter', wanted, []);
    }
    return this.#list();
  }

  /** A peer that removes an inactive member of its own name is healing, and keeps its access. */
  async memberRemove(memberId: string, askedBy: readonly string[] = []): Promise<MemberList> {
    const { withdrawals, proposer, table, isConnected } = this.#options;
    const remove = (): Promise<MemberList> => this.#remove(memberId);
    const isDecidedHere = proposer.leadership().isLeader || table().removed.has(memberId);
    if (withdrawals === undefined || !isDecidedHere) return remove();
    const isOwnName = askedBy.includes(this.#named(memberId).name);
    const isActive = this.#list().members.some((it) => it.memberId === memberId && it.isActive);
    if (!isOwnName || isActive) return withdrawals.removing(memberId, remove);
    // To a new leader, a running member that has just recorded its own removal is inactive too.
    if (!isConnected(memberId)) await withdrawals.cancel(memberId);
    return withdrawals.confirming(memberId, remove);
  }

  async #remove(memberId: string): Promise<MemberList> {
    // A removal is permanent, so any member can confirm it.
    const isRemoved = this.#options.table().removed.has(memberId);
    if (isRemoved || !this.#isNeeded({ kind: 'remove', memberId })) return this.#list();
    const member = this.#named(memberId);
    if (memberId === this.#options.memberId) await this.#handOver(member.name);
    await this.#change('remove', { verb: 'remove', member }, []);
    return this.#list();
  }

  memberMove(memberId: string, wanted: string): Promise<MemberList> {
    return this.#changeAddress({ kind: 'move', memberId, address: wanted }, async (address) => {
      requireFit(Buffer.byteLength(address));
      for (const each of [...this.#othersAsUrls(memberId, address), { memberId, address }]) {
        const move = { memberId: each.memberId, address: each.address };
        // Only a leader's table is current.
        this.#requireLeader({ kind: 'move', ...move });
        await this.#options.submit({ kind: 'memberMove', ...move });
      }
    });
  }

  /** Commits an address. With separate ports, changes run in series: one may rewrite the others. */
  #changeAddress(
    wanted: Extract<MemberChange, { address: string }>,
    commit: (address: string) => Promise<unknown>,
  ): Promise<MemberList> {
    const { table, peerUrlsOf } = this.#options;
    const run = async (): Promise<MemberList> => {
      const hasUrls = [...table().members.values()].some((it) => urlsIn(it.address).length > 0);
      const address = hasUrls && peerUrlsOf ? peerUrlsOf(wanted.address).join() : wanted.address;
      if (urlsIn(address).length > 0) await this.#requirePeerPorts();
      if (this.#isNeeded({ ...wanted, address })) await commit(address);
      return this.#list();
    };
    if (peerUrlsOf === undefined) return run();
    const result = this.#lastAddressChange.then(run);
    this.#lastAddressChange = result.catch(() => undefined);
    return result;
  }

  /**
   * The members that need URLs too if `changedId` gets `address`. A member that changes its own
   * scheme would otherwise apply it to each `host:port`.
   */
  #othersAsUrls(changedId: string, address: string): readonly MemberAddress[] {
    const { table, peerUrlsOf } = this.#options;
    if (peerUrlsOf === undefined || urlsIn(address).length === 0) return [];
    return [...table().members.values()]
      .filter((each) => each.memberId !== changedId && urlsIn(each.address).length === 0)
      .map((each) => ({ ...each, address: peerUrlsOf(each.address).join() }));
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
        name: this.#listedName(member),
        address: member.address,
        ...(clientUrls && { clientUrls }),
        role: voters.includes(id) ? 'voter' : votersOutgoing.includes(id) ? 'leaving' : 'learner',
        logId: member.logId === NO_ID ? undefined : member.logId,
        matchIndex: role !== 'leader' ? undefined : isHere ? lastIndex : (known?.match ?? 0),
        isSnapshotting: known?.needsSnapshot ?? false,
        isActive: isHere || (known?.isRecentlyActive ?? false),
      };
    });
    members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
    const hasWithdrawals = (this.#options.withdrawals?.generation ?? 0) > 0;
    return {
      memberId,
      leaderId,
      term,
      lastIndex,
      members,
      ...(hasWithdrawals && { hasWithdrawals }),
    };
  }

  /** Commands find a member by its name, so an announced name counts only if no other has it. */
  #listedName({ memberId, name }: MemberAddress): string {
    const { table, announcedNameOf } = this.#options;
    const announced = announcedNameOf(memberId) ?? name;
    const isTaken = [...table().members.values()].some(
      (other) =>
        other.memberId !== memberId &&
        [other.name, announcedNameOf(other.memberId)].includes(announced),
    );
    return isTaken ? name : announced;
  }

  /** False if the change is in effect. Throws if this member or the table does not allow it. */
  #isNeeded(change: MemberChange): boolean {
    const { table, configuration } = this.#options;
    const { kind: verb, memberId } = change;
    this.#requireLeader(change);
    const verdict = judgeChange(table(), configuration().voters, change);
    const { name } = verb === 'add' ? change : this.#named(memberId);
    const conflict = conflictOf(verdict, change);
    if (conflict === undefined) return verdict.kind === 'allowed';
    throw storeError('STORE_MEMBER_REFUSED', `Cannot ${verb} ${name}: ${conflict}`);
  }

  #requireLeader(change: MemberChange): void {
    const { leaderId, isLeader } = this.#options.proposer.leadership();
    if (isLeader) return;
    const code = leaderId === undefined ? 'RAFT_NO_LEADER' : 'RAFT_NOT_LEADER';
    const who = change.kind === 'add' ? change.name : change.memberId;
    throw storeError(code, `Cannot ${change.kind} ${who}: this member is not the leader`);
  }

  /** Throws on the leader unless every member can dial an address that consists of URLs (S60). */
  async #requirePeerPorts(): Promise<void> {
    const { catchUp, table, clientUrlsOf, proposer } = this.#options;
    if (!proposer.leadership().isLeader) return;
    await catchUp();
    const shared = [...table().members.values()].find((it) => !clientUrlsOf(it.memberId));
    if (shared === undefined) return;
    const message = `The address cannot be a URL, because ${shared.name} has no peer port`;
    throw storeError('STORE_MEMBER_REFUSED', message, { details: { reason: 'needsUrls' } });
  }

  /**
   * Without its strict checks Raft promotes any learner, and one that never started can cost the
   * quorum (R58). etcd rejects that whatever `--strict-reconfig-check` says.
   */
  #requireCaughtUp(wanted: WantedChange): void {
    const { learnerReadyPercent } = this.#options;
    const list = this.#list();
    const learner = list.members.find(({ memberId }) => memberId === wanted.member.memberId);
    if ((learner?.matchIndex ?? 0) * 100 >= list.lastIndex * learnerReadyPercent) return;
    throw this.#refusal('notCaughtUp', wanted);
  }

  #refusal(reason: ConfChangeRefusal, wanted: WantedChange): Error {
    const { learnerReadyPercent, maxLearners } = this.#options;
    return refusalError(reason, wanted, { list: this.#list(), learnerReadyPercent, maxLearners });
  }

  #named(memberId: string): WantedChange['member'] {
    const { members, removed } = this.#options.table();
    return members.get(memberId) ?? removed.get(memberId) ?? { memberId, name: memberId };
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
    const { raft, memberId: ownId } = this.#options;
    const requestId = { memberId: ownId, incarnation: 0, counter: 0 };
    const offered = members.map(({ memberId, name, address }) => ({ memberId, name, address }));
    const encoded = encodeCommand({ kind: 'memberChange', members: offered, requestId });
    requireFit(encoded.length);
    const change: ConfChange = {
      transition: 'auto',
      changes: [{ kind, memberId: wanted.member.memberId as MemberId }],
      context: encoded,
    };
    try {
      await raft.proposeConfChange(change);
    } catch (error) {
      if (!isRaftError(error)) throw error;
      const { reason } = error.details;
      if (typeof reason !== 'string') throw toStoreError(error);
      throw this.#refusal(reason as ConfChangeRefusal, wanted);
    }
  }
}

/** A native client can send a longer name or address than an entry or a snapshot carries. */
function requireFit(bytes: number): void {
  const excess = checkRequestBytes(bytes);
  if (excess !== undefined) throw excess;
}
