/**
 * `TxnKv` over the network (Raft §6.2). Any replica can be used, and requests and watches fail over
 * when theirs dies or stops responding. A write is applied once however often it is sent (S54). A
 * serializable read is never older than what this client has already seen, on any replica (S50).
 */
import { assert } from '../../../base/assert';
import { NO_ID } from '../../../base/encoding/hex-id';
import { isStoreError, type StoreError } from '../../errors';
import type {
  CountResult,
  GetResult,
  KeyRange,
  KvWatch,
  LeaseClocks,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  ListOptions,
  ListResult,
  OptimisticPutOptions,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnKv,
  TxnResult,
  WatchOptions,
} from '../../kv';
import type { MemberStatus, TransferResult } from '../../member-status';
import type { MemberAddress, Membership, MemberList } from '../../membership';
import { isReadOnly } from '../../mvcc';
import { ClientChannel, type ChannelOptions } from './client-channel';
import type { MemberTurn } from './client-connection';
import { askEndpoint, askMembers, type EndpointStatus } from './endpoint-status';
import { LeaderAffinity } from './leader-affinity';
import { MemberFollowing } from './member-following';
import { WireLeases } from '../lease-calls';
import type { ClientBody, ServerBody, TurnKeys, WireRead } from '../messages';
import { WriteGroups } from './write-groups';

/** The endpoints, dependencies and routing preferences of a client. */
export interface KvClientOptions extends ChannelOptions {
  /**
   * Fetches the member list from each replica that it connects to, receives its updates, and uses
   * it as the endpoints. A long-lived client then survives the replacement of its first members.
   * With `ifDirect`, it does so only if its endpoints are members' own addresses. Default false.
   */
  readonly followsMembers?: boolean | 'ifDirect';
  /** Moves to the leader under sustained writes. Default false. */
  readonly prefersLeader?: boolean;
  /** Holds a steady stream of writes for a few milliseconds, to share commits. Default false. */
  readonly groupsWrites?: boolean;
  /** With `groupsWrites`: whether the caller has other work, so that its writes can wait longer. */
  readonly isBusy?: () => boolean;
}

/** `TxnKv` and membership calls, plus operations on specific endpoints. */
export interface KvClient extends TxnKv, Membership {
  /** Lease calls on the connected replica, which rejects them unless it leads. For members. */
  readonly atLeader: LeaseClocks;
  /** Asks the connected replica, which must be the leader, to hand over. Tried once. */
  transferLeadership(targetId?: string): Promise<TransferResult>;
  /** The list as the replica at `address` has it; undefined if it cannot be asked. */
  memberListAt(address: string, timeoutMs?: number): Promise<MemberList | undefined>;
  /** Asks every endpoint, each on a connection of its own, in the order of the endpoints. */
  endpointStatus(timeoutMs?: number): Promise<readonly EndpointStatus[]>;
  /** Ends the connection, all requests and all watches. May be called twice. */
  close(): void;
}

/** A {@link KvClient} whose requests its owner can end early. */
export interface AbortableKvClient extends KvClient {
  /** A view of this client whose requests end when `signal` aborts. */
  withSignal(signal: AbortSignal | undefined): AbortableKvClient;
  /** `isContended` says that clients are taking turns on the key. */
  get(key: Uint8Array, options?: ReadOptions): Promise<GetResult & { readonly isContended?: true }>;
  /** Queues for an advisory turn. Undefined unless a connected replica gives turns. */
  takeTurn(keys: TurnKeys): MemberTurn | undefined;
  /**
   * Like `txn`, but does nothing and resolves with undefined if it would update a key that is
   * claimed ahead of the turn `turnId`. That is 0 for a caller without a turn.
   */
  txnInTurn(txn: Txn, turnId: number): Promise<TxnResult | undefined>;
  /** @internal `memberListAt` for an advertised address: another cluster is not asked. */
  ownMemberListAt(address: string): Promise<MemberList | undefined>;
  /** @internal Whether it dials the addresses that the members advertise. */
  readonly isFollowing: boolean;
  /** With a `failure`, all requests and watches throw that, now and later. */
  close(failure?: StoreError): void;
}

const STATUS_TIMEOUT_MS = 2_000;
/** How long an endpoint that no member advertises has to show that it is a proxy. */
const PROXY_TIMEOUT_MS = 5_000;

/** Makes a client; it connects at its first request and stays connected. */
export function createKvClient(options: KvClientOptions): AbortableKvClient {
  assert(options.endpoints.length > 0, 'a client has an endpoint');
  return new WireClient(options);
}

class WireClient implements AbortableKvClient {
  readonly #options: KvClientOptions;
  readonly #channel: ClientChannel;
  readonly #affinity: LeaderAffinity;
  readonly #following: MemberFollowing;
  readonly #closing: AbortController;
  readonly #groups: WriteGroups | undefined;
  readonly #leases = new WireLeases((...asked) => this.#ask(...asked), false);
  readonly atLeader = new WireLeases((...asked) => this.#ask(...asked), true);
  readonly #signal: AbortSignal | undefined;
  #isLearning = false;

  constructor(options: KvClientOptions, parent?: WireClient, signal?: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    if (parent !== undefined) {
      this.#channel = parent.#channel;
      this.#affinity = parent.#affinity;
      this.#following = parent.#following;
      this.#closing = parent.#closing;
      this.#groups = parent.#groups;
      return;
    }
    this.#channel = new ClientChannel(options, {
      onCurrent: () => this.#learnMembers(),
      onMembers: (list, connection) => this.#following.see(list, connection),
    });
    this.#closing = new AbortController();
    this.#following = new MemberFollowing(options.followsMembers ?? false, {
      endpoints: options.endpoints,
      askMembers: (address) => this.#ownMembersAt(address, PROXY_TIMEOUT_MS, this.#closing.signal),
      setMembers: (addresses, by) => this.#channel.selector.setMembers(addresses, by),
      forgetMembers: () => this.#channel.selector.forgetMembers(),
    });
    this.#affinity = new LeaderAffinity(options.clock, this, this.#channel.selector);
    const { clock, groupsWrites, isBusy = () => false } = options;
    this.#groups = groupsWrites === true ? new WriteGroups(clock, isBusy) : undefined;
  }

  get isFollowing(): boolean {
    return this.#following.isFollowing;
  }

  withSignal(signal: AbortSignal | undefined): AbortableKvClient {
    return signal === undefined ? this : new WireClient(this.#options, this, signal);
  }

  async get(key: Uint8Array, options: ReadOptions = {}): Promise<GetResult> {
    const body = { kind: 'get', key, read: this.#read(options) } as const;
    const { revision, keyValue, isContended } = await this.#ask(body, 'get', options.signal);
    return { revision, keyValue, ...(isContended === true && { isContended }) };
  }

  takeTurn(keys: TurnKeys): MemberTurn | undefined {
    return this.#channel.takeTurn(keys);
  }

  async list(range: KeyRange, options: ListOptions = {}): Promise<ListResult> {
    const { limit = 0, keysOnly = false, withCount = false, selection } = options;
    const body = {
      kind: 'list',
      range,
      read: this.#read(options),
      limit,
      keysOnly,
      withCount,
      ...(selection && { selection }),
    } as const;
    const answer = await this.#ask(body, 'list', options.signal);
    const { revision, keyValues, more, count } = answer;
    return { revision, keyValues, more, count };
  }

  async count(range: KeyRange, options: ReadOptions = {}): Promise<CountResult> {
    const body = { kind: 'count', range, read: this.#read(options) } as const;
    const { revision, count } = await this.#ask(body, 'count', options.signal);
    return { revision, count };
  }

  async optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    { leaseId = NO_ID, quotaExemption }: OptimisticPutOptions = {},
  ): Promise<OptimisticResult> {
    const kind = 'optimisticPut';
    const body = { kind, key, value, expectedModRevision, leaseId, quotaExemption } as const;
    return optimisticResult(await this.#write(body));
  }

  async optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
  ): Promise<OptimisticResult> {
    const body = { kind: 'optimisticDelete', key, expectedModRevision } as const;
    return optimisticResult(await this.#write(body));
  }

  watch(range: KeyRange, options: WatchOptions = {}): KvWatch {
    return this.#channel.watches.open(range, options);
  }

  async txn(txn: Txn): Promise<TxnResult> {
    const body = { kind: 'txn', txn } as const;
    const answer = await (isReadOnly(txn) ? this.#ask(body, 'txn') : this.#write(body));
    return expectAnswer(answer, 'txn').result;
  }

  async txnInTurn(txn: Txn, turnId: number): Promise<TxnResult | undefined> {
    if (isReadOnly(txn)) return this.txn(txn);
    const response = await this.#write({ kind: 'txn', txn, turnId });
    return response.kind === 'gaveWay' ? undefined : expectAnswer(response, 'txn').result;
  }

  async grantLease(
    ttlSeconds: number,
    { leaseId = NO_ID }: { readonly leaseId?: string } = {},
  ): Promise<LeaseGrant> {
    const response = await this.#write({ kind: 'grantLease', ttlSeconds, leaseId });
    const answer = expectAnswer(response, 'lease');
    return {
      revision: answer.revision,
      leaseId: answer.leaseId,
      ttlSeconds: answer.ttlSeconds,
    };
  }

  async revokeLease(leaseId: string): Promise<{ readonly revision: Revision }> {
    const response = await this.#write({ kind: 'revokeLease', leaseId });
    const { revision } = expectAnswer(response, 'revision');
    return { revision };
  }

  keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    return this.#leases.keepAliveLease(leaseId);
  }

  leaseTimeToLive(...asked: Parameters<LeaseClocks['leaseTimeToLive']>): Promise<LeaseTimeToLive> {
    return this.#leases.leaseTimeToLive(...asked);
  }

  leaseList(): Promise<LeaseList> {
    return this.#leases.leaseList();
  }

  async compact(revision: Revision): Promise<{ readonly revision: Revision }> {
    const response = await this.#write({ kind: 'compact', revision });
    const answer = expectAnswer(response, 'revision');
    return { revision: answer.revision };
  }

  async currentRevision(): Promise<Revision> {
    return (await this.#ask({ kind: 'currentRevision' }, 'revision', undefined)).revision;
  }

  async status(): Promise<MemberStatus> {
    return (await this.#ask({ kind: 'status' }, 'status', undefined)).status;
  }

  async memberList(): Promise<MemberList> {
    return (await this.#ask({ kind: 'memberList' }, 'members', undefined)).list;
  }

  memberListAt(address: string, timeoutMs = STATUS_TIMEOUT_MS): Promise<MemberList | undefined> {
    return askMembers(this.#options, address, timeoutMs);
  }

  ownMemberListAt(address: string): Promise<MemberList | undefined> {
    return this.#ownMembersAt(address, STATUS_TIMEOUT_MS);
  }

  memberAdd({ memberId, name, address }: MemberAddress): Promise<MemberList> {
    return this.#changeMembers({ kind: 'memberAdd', memberId, name, address });
  }

  memberPromote(memberId: string): Promise<MemberList> {
    return this.#changeMembers({ kind: 'memberPromote', memberId });
  }

  memberRemove(memberId: string): Promise<MemberList> {
    return this.#changeMembers({ kind: 'memberRemove', memberId });
  }

  memberMove(memberId: string, address: string): Promise<MemberList> {
    return this.#changeMembers({ kind: 'memberMove', memberId, address });
  }

  async transferLeadership(targetId?: string): Promise<TransferResult> {
    const body = { kind: 'transferLeadership', targetId } as const;
    return expectAnswer(
      await this.#channel.requests.request(body, 'once', this.#signal),
      'transfer',
    ).result;
  }

  endpointStatus(timeoutMs = STATUS_TIMEOUT_MS): Promise<readonly EndpointStatus[]> {
    // Bounded by the number of members of a cluster.
    const { endpoints } = this.#options;
    return Promise.all(endpoints.map((each) => askEndpoint(this.#options, each, timeoutMs)));
  }

  close(failure?: StoreError): void {
    this.#closing.abort();
    this.#channel.close(failure);
  }

  #ownMembersAt(address: string, timeoutMs: number, signal?: AbortSignal) {
    const { expectedClusterId } = this.#channel.selector;
    return askMembers({ ...this.#options, expectedClusterId, signal }, address, timeoutMs);
  }

  /** Membership changes are idempotent, so they are retried like reads. */
  async #changeMembers(body: ClientBody): Promise<MemberList> {
    return (await this.#ask(body, 'members', undefined)).list;
  }

  /** Fetches the member list. The configured endpoints then serve only as a fallback. */
  #learnMembers(): void {
    if (!this.#following.needsList || this.#isLearning) return;
    this.#isLearning = true;
    // `#following` gets the response, as it does unprompted updates.
    const asked = this.memberList().catch((error: unknown) => {
      // The next connection tries again.
      if (!isStoreError(error)) throw error;
    });
    void asked.finally(() => (this.#isLearning = false));
  }

  #read({ revision = 0 as Revision, serializable = false }: ReadOptions): WireRead {
    if (!serializable) return { revision, serializable, seenRevision: 0 as Revision };
    // Evaluated when the request is sent, because it may wait or move to another replica.
    const seen = (): Revision => this.#channel.seenRevision;
    return {
      revision,
      serializable,
      get seenRevision() {
        return seen();
      },
    };
  }

  async #ask<Kind extends ServerBody['kind']>(
    body: ClientBody,
    kind: Kind,
    signal = this.#signal,
  ): Promise<Answer<Kind>> {
    return expectAnswer(await this.#channel.requests.request(body, 'read', signal), kind);
  }

  #write(body: ClientBody): Promise<ServerBody> {
    const send = (): Promise<ServerBody> =>
      this.#channel.requests.request(body, 'write', this.#signal);
    const response = this.#groups?.send(send) ?? send();
    if (this.#options.prefersLeader !== true) return response;
    return response.then((answer) => {
      this.#affinity.noteWrite();
      return answer;
    });
  }
}

type Answer<Kind extends ServerBody['kind']> = Extract<ServerBody, { readonly kind: Kind }>;

/** A response of the wrong kind is a bug, not a run-time condition. */
function expectAnswer<Kind extends ServerBody['kind']>(body: ServerBody, kind: Kind): Answer<Kind> {
  assert(body.kind === kind, 'an answer is of the kind asked for', { kind, received: body.kind });
  return body as Answer<Kind>;
}

function optimisticResult(answer: ServerBody): OptimisticResult {
  const { revision, succeeded, keyValue } = expectAnswer(answer, 'optimistic');
  return succeeded
    ? { succeeded, revision, previous: keyValue }
    : { succeeded, revision, keyValue };
}
