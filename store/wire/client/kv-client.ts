/**
 * `TxnKv` over the network (Raft §6.2): any replica may be asked, requests and watches move on to
 * another one when theirs dies, and a write that may have happened is reported as such and never
 * sent again (S26). Reads that ask for a real past state never see one older than what this client
 * has already seen (S50), whichever replica answers.
 */
import { assert } from '../../../base/assert';
import type { Clock } from '../../../base/ports/clock';
import { NO_ID } from '../../../base/encoding/hex-id';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { isStoreError } from '../../errors';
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
  MemberStatus,
  OptimisticResult,
  ReadOptions,
  Revision,
  TransferResult,
  Txn,
  TxnKv,
  TxnResult,
  WatchOptions,
} from '../../kv';
import type { MemberAddress, Membership, MemberList } from '../../membership';
import { ClientRequests } from './client-requests';
import { ClientSession } from './client-session';
import { WatchTable } from './client-watch-table';
import { askEndpoint, askMembers, type EndpointStatus } from './endpoint-status';
import { LeaderAffinity } from './leader-affinity';
import { WireLeases } from '../lease-calls';
import type { ClientBody, ServerBody, ServerMessage, WireRead } from '../messages';
import type { ClientConnection } from './client-connection';
import { fromWireFailure } from '../wire-failure';

/** What a client is made of. */
export interface KvClientOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** Addresses of replicas, any of them will do; `host:port`. */
  readonly endpoints: readonly string[];
  /**
   * Asks each replica that it connects to for the members, hears from it when they change, and goes
   * to those from then on: a client that lives long must not depend on where the first members
   * were. Default false.
   */
  readonly followsMembers?: boolean;
  /** Moves to the leader under sustained writes. Default false. */
  readonly prefersLeader?: boolean;
  readonly logger?: Logger;
  /** How long a request may take, fail-over included. Default 10 s. */
  readonly requestTimeoutMs?: number;
}

/** A client: `TxnKv`, and what only somebody with several endpoints can do. */
export interface KvClient extends TxnKv, Membership {
  /** The clocks of the replica at hand, which refuses unless it leads. Between members. */
  readonly atLeader: LeaseClocks;
  /** Asks the replica at hand, which has to lead, to hand over. Tried once. */
  transferLeadership(targetId?: string): Promise<TransferResult>;
  /** The list as the replica at `address` has it; undefined if it cannot be asked. */
  memberListAt(address: string, timeoutMs?: number): Promise<MemberList | undefined>;
  /** Asks every endpoint, each on a connection of its own, in the order of the endpoints. */
  endpointStatus(timeoutMs?: number): Promise<readonly EndpointStatus[]>;
  /** Ends the connection, all requests and all watches. May be called twice. */
  close(): void;
}

/** More than a replica's own deadline for writes: its answer is better than our guess. */
const REQUEST_TIMEOUT_MS = 10_000;
const STATUS_TIMEOUT_MS = 2_000;

/** Makes a client; it connects at its first request and stays connected. */
export function createKvClient(options: KvClientOptions): KvClient {
  assert(options.endpoints.length > 0, 'a client has an endpoint');
  return new WireClient(options);
}

class WireClient implements KvClient {
  readonly #options: KvClientOptions;
  readonly #session: ClientSession;
  readonly #requests: ClientRequests;
  readonly #watches: WatchTable;
  readonly #affinity: LeaderAffinity;
  readonly #leases = new WireLeases((...asked) => this.#ask(...asked), false);
  readonly atLeader = new WireLeases((...asked) => this.#ask(...asked), true);
  #lastId = 0;
  #seenRevision = 0 as Revision;
  #isLearning = false;

  constructor(options: KvClientOptions) {
    this.#options = options;
    const { network, clock, random, endpoints, logger = nullLogger } = options;
    const timeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    this.#session = new ClientSession(
      { network, clock, random: random.fork('session'), endpoints, logger },
      {
        onCurrent: (connection) => this.#onCurrent(connection),
        onMessage: (connection, message) => this.#onMessage(connection, message),
        beforeFlush: (connection) => this.#watches.writeDue(connection),
        onLost: (connection, reason) => this.#onLost(connection, reason),
        isWaiting: () => this.#requests.isWaiting || this.#watches.size > 0,
        isUsing: (connection) => this.#requests.isUsing(connection),
      },
    );
    this.#affinity = new LeaderAffinity(clock, this, this.#session);
    const nextId = (): number => ++this.#lastId;
    const current = (): ClientConnection | undefined => this.#session.current;
    const want = (): void => this.#session.want();
    this.#watches = new WatchTable({
      current,
      nextId,
      want,
      deadlineMs: () => {
        this.#requests.sweepLater();
        return clock.monotonicMs() + timeoutMs;
      },
    });
    this.#requests = new ClientRequests({
      clock,
      random: random.fork('retry'),
      timeoutMs,
      current,
      nextId,
      want,
      leave: (connection, reason) => this.#session.leave(connection, reason),
      settle: (connection) => this.#session.settle(connection),
      reason: () => this.#session.reason,
      expire: (nowMs) => this.#watches.expire(nowMs),
    });
  }

  async get(key: Uint8Array, options: ReadOptions = {}): Promise<GetResult> {
    const body = { kind: 'get', key, read: this.#read(options) } as const;
    const { revision, keyValue } = await this.#ask(body, 'get', options.signal);
    return { revision, keyValue };
  }

  async list(range: KeyRange, options: ListOptions = {}): Promise<ListResult> {
    const { limit = 0, keysOnly = false, withCount = false, selection } = options;
    const list = { range, read: this.#read(options), limit, keysOnly, withCount };
    const body = { kind: 'list', ...list, ...(selection && { selection }) } as const;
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
    { leaseId = NO_ID }: { readonly leaseId?: string } = {},
  ): Promise<OptimisticResult> {
    return optimisticResult(
      await this.#write(
        { kind: 'optimisticPut', key, value, expectedModRevision, leaseId },
        'optimistic',
      ),
    );
  }

  async optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
  ): Promise<OptimisticResult> {
    const body = { kind: 'optimisticDelete', key, expectedModRevision } as const;
    return optimisticResult(await this.#write(body, 'optimistic'));
  }

  watch(range: KeyRange, options: WatchOptions = {}): KvWatch {
    return this.#watches.open(range, options);
  }

  async txn(txn: Txn): Promise<TxnResult> {
    return (await this.#write({ kind: 'txn', txn }, 'txn')).result;
  }

  async grantLease(
    ttlSeconds: number,
    { leaseId = NO_ID }: { readonly leaseId?: string } = {},
  ): Promise<LeaseGrant> {
    const answer = await this.#write({ kind: 'grantLease', ttlSeconds, leaseId }, 'lease');
    return {
      revision: answer.revision,
      leaseId: answer.leaseId,
      ttlSeconds: answer.ttlSeconds,
    };
  }

  async revokeLease(leaseId: string): Promise<{ readonly revision: Revision }> {
    const { revision } = await this.#write({ kind: 'revokeLease', leaseId }, 'revision');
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
    const answer = await this.#write({ kind: 'compact', revision }, 'revision');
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
    return (await this.#write({ kind: 'transferLeadership', targetId }, 'transfer')).result;
  }

  endpointStatus(timeoutMs = STATUS_TIMEOUT_MS): Promise<readonly EndpointStatus[]> {
    // Bounded by the number of members of a cluster.
    const { endpoints } = this.#options;
    return Promise.all(endpoints.map((each) => askEndpoint(this.#options, each, timeoutMs)));
  }

  close(): void {
    this.#requests.close();
    this.#watches.close();
    this.#session.close();
  }

  /** Twice is as good as once, so what became of a lost one is found out by asking again. */
  async #changeMembers(body: ClientBody): Promise<MemberList> {
    return (await this.#ask(body, 'members', undefined)).list;
  }

  /** From now on the members are where this client goes; what it was given is the last resort. */
  #learnMembers(): void {
    if (this.#options.followsMembers !== true || this.#isLearning) return;
    this.#isLearning = true;
    // What it says is followed as it comes in, like what a replica says unasked.
    const asked = this.memberList().catch((error: unknown) => {
      // Not now, then: the next connection brings the next opportunity.
      if (!isStoreError(error)) throw error;
    });
    void asked.finally(() => (this.#isLearning = false));
  }

  #follow({ members }: MemberList): void {
    if (this.#options.followsMembers !== true) return;
    const voters = members.filter(({ role, address }) => role === 'voter' && address !== '');
    this.#session.setMembers(voters.map(({ address }) => address));
  }

  #read({ revision = 0 as Revision, serializable = false }: ReadOptions): WireRead {
    if (!serializable) return { revision, serializable, seenRevision: 0 as Revision };
    // As of when it is sent: it may wait, or go to another replica after all.
    const seen = (): Revision => this.#seenRevision;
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
    signal?: AbortSignal,
  ): Promise<Answer<Kind>> {
    return expectAnswer(await this.#requests.request(body, false, signal), kind);
  }

  async #write<Kind extends ServerBody['kind']>(
    body: ClientBody,
    kind: Kind,
  ): Promise<Answer<Kind>> {
    const response = await this.#requests.request(body, true);
    if (this.#options.prefersLeader === true) this.#affinity.noteWrite();
    return expectAnswer(response, kind);
  }

  #onCurrent(connection: ClientConnection): void {
    // Watches first: what this client writes next must reach those that it opened before.
    this.#watches.moveTo(connection);
    this.#requests.sendWaiting();
    this.#learnMembers();
  }

  #onLost(connection: ClientConnection, reason: string): void {
    this.#watches.lost(connection);
    this.#requests.lost(connection, reason);
  }

  #onMessage(connection: ClientConnection, { id, body }: ServerMessage): void {
    this.#see(body);
    switch (body.kind) {
      case 'watchStarted':
      case 'events':
      case 'progress':
      case 'watchEnded': {
        this.#watches.receive(connection, id, body);
        return;
      }
      case 'failure': {
        const error = fromWireFailure(body.failure);
        if (!this.#requests.fail(connection, id, error)) this.#watches.unanswered(id);
        return;
      }
      case 'pong':
        return;
      case 'members':
        this.#follow(body.list);
        this.#requests.answer(connection, id, body);
        return;
      default: {
        this.#requests.answer(connection, id, body);
        return;
      }
    }
  }

  #see(body: ServerBody): void {
    if ('revision' in body && body.revision > this.#seenRevision) {
      this.#seenRevision = body.revision;
    } else if (body.kind === 'txn' && body.result.revision > this.#seenRevision) {
      this.#seenRevision = body.result.revision;
    }
  }
}

type Answer<Kind extends ServerBody['kind']> = Extract<ServerBody, { readonly kind: Kind }>;

/** A replica that answers something else than was asked is a bug of ours, not a condition. */
function expectAnswer<Kind extends ServerBody['kind']>(body: ServerBody, kind: Kind): Answer<Kind> {
  assert(body.kind === kind, 'an answer is of the kind asked for', { kind, received: body.kind });
  return body as Answer<Kind>;
}

function optimisticResult({
  revision,
  succeeded,
  keyValue,
}: Answer<'optimistic'>): OptimisticResult {
  return succeeded
    ? { succeeded, revision, previous: keyValue }
    : { succeeded, revision, keyValue };
}
