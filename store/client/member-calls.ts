/** The part of the client that inspects and changes the cluster's members. */
import {
  checkArgument,
  checkFields,
  DURATION,
  required,
  STRING,
} from '../../base/arguments/check-fields';
import { abortable } from '../../base/async/abortable';
import type { TransferResult } from '../member-status';
import type { MemberAddress, MemberList } from '../membership';
import type { AbortableKvClient, EndpointStatus } from '../wire';
import { ID, signalOf, type RequestOptions } from './options';

const MEMBER_RULES = { memberId: required(ID), name: required(STRING), address: required(STRING) };

/** The base of `StoreClient`. */
export class MemberCalls {
  readonly #kv: AbortableKvClient;
  readonly #cluster: AbortableKvClient;

  /** `cluster` reaches every member, and so the leader, even if `kv` stays with one. */
  constructor(kv: AbortableKvClient, cluster: AbortableKvClient) {
    this.#kv = kv;
    this.#cluster = cluster;
  }

  /** The status of each endpoint, in their order. */
  async endpointStatus(
    timeoutMs?: number,
    options?: RequestOptions,
  ): Promise<readonly EndpointStatus[]> {
    checkFields('endpointStatus', { timeoutMs }, { timeoutMs: DURATION });
    const signal = signalOf('endpointStatus', options);
    return abortable(this.#cluster.endpointStatus(timeoutMs), signal);
  }

  async memberList(options?: RequestOptions): Promise<MemberList> {
    return this.#kv.withSignal(signalOf('memberList', options)).memberList();
  }

  /** The members as the replica at `address` knows them; undefined if it is unreachable. */
  async memberListAt(
    address: string,
    timeoutMs?: number,
    options?: RequestOptions,
  ): Promise<MemberList | undefined> {
    checkArgument('memberListAt', 'address', address, STRING);
    checkFields('memberListAt', { timeoutMs }, { timeoutMs: DURATION });
    const signal = signalOf('memberListAt', options);
    return abortable(this.#cluster.memberListAt(address, timeoutMs), signal);
  }

  /** Adds a learner. */
  async memberAdd(member: MemberAddress, options?: RequestOptions): Promise<MemberList> {
    const checked = checkFields('memberAdd', member, MEMBER_RULES);
    return this.#cluster.withSignal(signalOf('memberAdd', options)).memberAdd(checked);
  }

  /** Makes a learner a voter, once it has caught up. */
  async memberPromote(memberId: string, options?: RequestOptions): Promise<MemberList> {
    checkArgument('memberPromote', 'memberId', memberId, ID);
    return this.#cluster.withSignal(signalOf('memberPromote', options)).memberPromote(memberId);
  }

  async memberRemove(memberId: string, options?: RequestOptions): Promise<MemberList> {
    checkArgument('memberRemove', 'memberId', memberId, ID);
    return this.#cluster.withSignal(signalOf('memberRemove', options)).memberRemove(memberId);
  }

  /** Changes a member's address. */
  async memberMove(
    memberId: string,
    address: string,
    options?: RequestOptions,
  ): Promise<MemberList> {
    checkArgument('memberMove', 'memberId', memberId, ID);
    checkArgument('memberMove', 'address', address, STRING);
    return this.#cluster.withSignal(signalOf('memberMove', options)).memberMove(memberId, address);
  }

  /** Asks the connected replica, which must lead, to hand over. */
  async transferLeadership(targetId?: string, options?: RequestOptions): Promise<TransferResult> {
    checkFields('transferLeadership', { targetId }, { targetId: ID });
    return this.#kv
      .withSignal(signalOf('transferLeadership', options))
      .transferLeadership(targetId);
  }
}
