/** The part of the client that inspects and changes the cluster's members. */
import { allowAsCallbacks } from '../../base/arguments/callbacks';
import { checkArgument, checkFields, isOptions, STRING } from '../../base/arguments/check-fields';
import { warnOfUnknown } from '../../base/arguments/read-fields';
import { abortable } from '../../base/async/abortable';
import type { TransferResult } from '../kv';
import type { MemberAddress, MemberList } from '../membership';
import type { AbortableKvClient, EndpointStatus } from '../wire';
import { ID, soleSignalOf, toTimeout, type RequestOptions } from './options';

/** The base of `StoreClient`. */
export class MemberCalls {
  readonly #kv: AbortableKvClient;
  readonly #cluster: AbortableKvClient;

  static {
    allowAsCallbacks(this.prototype, ['memberListAt']);
  }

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
    const statuses = this.#cluster.endpointStatus(toTimeout('endpointStatus', timeoutMs));
    return abortable(statuses, soleSignalOf('endpointStatus', options));
  }

  memberList(options?: RequestOptions): Promise<MemberList> {
    return this.#kv.withSignal(soleSignalOf('memberList', options)).memberList();
  }

  /** The members as the replica at `address` knows them; undefined if it is unreachable. */
  async memberListAt(
    address: string,
    timeoutMs?: number,
    options?: RequestOptions,
  ): Promise<MemberList | undefined> {
    checkArgument('memberListAt', 'address', address, STRING);
    const list = this.#cluster.memberListAt(address, toTimeout('memberListAt', timeoutMs));
    return abortable(list, soleSignalOf('memberListAt', options));
  }

  /** Adds a learner. */
  async memberAdd(member: MemberAddress, options?: RequestOptions): Promise<MemberList> {
    checkArgument('memberAdd', 'member', member, { expected: 'an object', accepts: isOptions });
    checkArgument('memberAdd', 'memberId', member.memberId, ID);
    checkArgument('memberAdd', 'name', member.name, STRING);
    checkArgument('memberAdd', 'address', member.address, STRING);
    warnOfUnknown('memberAdd', member, ['memberId', 'name', 'address']);
    return this.#cluster.withSignal(soleSignalOf('memberAdd', options)).memberAdd(member);
  }

  /** Makes a learner a voter, once it has caught up. */
  async memberPromote(memberId: string, options?: RequestOptions): Promise<MemberList> {
    checkArgument('memberPromote', 'memberId', memberId, ID);
    return this.#cluster.withSignal(soleSignalOf('memberPromote', options)).memberPromote(memberId);
  }

  async memberRemove(memberId: string, options?: RequestOptions): Promise<MemberList> {
    checkArgument('memberRemove', 'memberId', memberId, ID);
    return this.#cluster.withSignal(soleSignalOf('memberRemove', options)).memberRemove(memberId);
  }

  /** Changes a member's address. */
  async memberMove(
    memberId: string,
    address: string,
    options?: RequestOptions,
  ): Promise<MemberList> {
    checkArgument('memberMove', 'memberId', memberId, ID);
    checkArgument('memberMove', 'address', address, STRING);
    return this.#cluster
      .withSignal(soleSignalOf('memberMove', options))
      .memberMove(memberId, address);
  }

  /** Asks the connected replica, which must lead, to hand over. */
  async transferLeadership(targetId?: string, options?: RequestOptions): Promise<TransferResult> {
    checkFields('transferLeadership', { targetId }, { targetId: ID });
    return this.#kv
      .withSignal(soleSignalOf('transferLeadership', options))
      .transferLeadership(targetId);
  }
}
