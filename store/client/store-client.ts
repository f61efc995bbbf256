/**
 * The client of `keelson/store`. It checks and converts arguments, calls `KvClient`, and returns
 * Buffers. A wrong argument is a `TypeError`, and nothing is sent.
 */
import { checkArgument, checkFields, FUNCTION } from '../../base/arguments/check-fields';
import { assert } from '../../base/assert';
import { prepareRejections } from '../../base/async/rejections';
import { equalBytes } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import { finalError, type StoreError } from '../errors';
import type {
  CountResult,
  GetResult,
  KeyValue,
  LeaseClocks,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  ListOptions,
  ListResult,
  Operation,
  OptimisticPutOptions,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnResult,
  WatchOptions,
} from '../kv';
import type { MemberStatus } from '../member-status';
import { leaseIdOf, Waiters, withoutNested } from '../lock';
import type { AbortableKvClient, KvClient } from '../wire';
import { keyValueOf, maybeKeyValueOf, optimisticResultOf, txnResultOf } from './buffers';
import type { ClientParts } from './client-parts';
import { CLOSE_STEPS, type CloseSteps } from './close-steps';
import { electionOf, type Election } from './election';
import { toBytes, toDeleteTarget, type BytesInput, type RangeInput, type Target } from './keys';
import { keepAlive, TIME_TO_LIVE_RULES, timeToLive } from './lease-calls';
import type { Lease } from './lease';
import { Leases } from './leases';
import {
  acquire,
  findLoss,
  hasDeleted,
  leasesAtRisk,
  lockOf,
  toLockRequest,
  toName,
  tryAcquire,
  type Lock,
  type LockHost,
  type LockOptions,
} from './lock';
import { MemberCalls } from './member-calls';
import {
  DELETE_RULES,
  GRANT_RULES,
  ID,
  INTEGER,
  OPTIMISTIC_PUT_RULES,
  PUT_RULES,
  REQUEST_RULES,
  signalOf,
  toExpectedRevision,
  type DeleteOptions,
  type DeleteResult,
  type IterateOptions,
  type OrderOptions,
  type PutOptions,
  type PutResult,
  type RequestOptions,
} from './options';
import { iterateRange } from './pages';
import { toCount, toGet, toIterate, toList, toWatch } from './reads';
import { REQUESTS } from './request-names';
import { keysPutBy, operationsOf, toPut, toTxn, type TxnInput } from './txn';
import type { BranchedResult, Kinds, PlainResult, PlainTxn, TxnOfKinds } from './typed-txn';
import { Transactions } from './values/transactions';
import type { TransactionOptions, ValuesOptions } from './values/contract';
import { transact, Values, type Transaction, type ValuesHost } from './values/values';
import { watchOf, type Watch } from './watch';
import { webLocksOf, type WebLocks } from './web-locks';

/** A connection to a cluster's store. See docs/store/library.md. */
export class StoreClient extends MemberCalls implements KvClient {
  /** The lease calls of the connected replica, which rejects them unless it leads. */
  readonly atLeader: LeaseClocks = {
    keepAliveLease: (leaseId) => keepAlive(this.#kv.atLeader, leaseId),
    leaseTimeToLive: (leaseId, options) => timeToLive(this.#kv.atLeader, leaseId, options),
    leaseList: () => this.#kv.atLeader.leaseList(),
  };
  /** The Web Locks API, across all clients of the store. */
  readonly locks: WebLocks;
  readonly #kv: AbortableKvClient;
  readonly #host: LockHost;
  readonly #values: ValuesHost;
  readonly #closing = new AbortController();
  #draining: Promise<void> | undefined;

  static {
    prepareRejections(this.prototype, REQUESTS, (client) => client.#host.clock);
  }

  constructor(kv: AbortableKvClient, clock: Clock, parts: ClientParts = {}) {
    const { cluster = kv, lockTracker, logger } = parts;
    super(kv, cluster);
    this.#kv = kv;
    const waiters = new Waiters(withoutNested(kv), logger);
    this.#host = { kv, clock, leases: new Leases(kv, clock), waiters, lockTracker };
    this.locks = webLocksOf(this.#host);
    const transactions = new Transactions(kv, clock);
    this.#values = { kv, clock, closing: this.#closing.signal, transactions };
  }

  /** A typed view of the keys under a prefix, with JSON values. See docs/store/library.md. */
  values<Value = unknown, Input = Value>(
    prefix: string,
    options: ValuesOptions<Value, Input> = {},
  ): Values<Value, Input> {
    return new Values(this.#values, prefix, options);
  }

  /** Reads and writes keys of views atomically. After a conflict, `work` runs again. */
  transaction<T>(
    work: (transaction: Transaction) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    return transact(this.#values, work, options);
  }

  /** Reads one key. `keyValue` is undefined if it does not exist. */
  async get(
    key: BytesInput | { readonly key: BytesInput },
    options: ReadOptions = {},
  ): Promise<GetResult<Buffer>> {
    const { revision, keyValue } = await this.#kv.get(...toGet(key, options));
    return { revision, keyValue: maybeKeyValueOf(keyValue) };
  }

  /** Reads one page of a range: up to `limit` keys or 4 MiB. `iterate` reads all pages. */
  async list(
    range: RangeInput,
    options: ListOptions & OrderOptions = {},
  ): Promise<ListResult<Buffer>> {
    const page = await this.#kv.list(...toList(range, options));
    return { ...page, keyValues: page.keyValues.map(keyValueOf) };
  }

  /** Yields every key of a range in order, all at one revision. */
  iterate(range: RangeInput, options: IterateOptions = {}): AsyncIterable<KeyValue<Buffer>> {
    return iterateRange(this.#kv, ...toIterate(range, options));
  }

  /** Counts the keys of a range. */
  async count(range: RangeInput, options: ReadOptions = {}): Promise<CountResult> {
    return this.#kv.count(...toCount(range, options));
  }

  /** Creates or overwrites a key. */
  async put(key: BytesInput, value: BytesInput, options: PutOptions = {}): Promise<PutResult> {
    const { signal, ...fields } = checkFields('put', options, PUT_RULES);
    const { revision, results } = await this.#run(toPut('put', key, value, fields), signal);
    assert(results[0]?.kind === 'put', 'a put has its result');
    return { revision, previous: maybeKeyValueOf(results[0].previous) };
  }

  /** Deletes a key, or all keys of a range in one revision. */
  async delete(target: Target, options: DeleteOptions = {}): Promise<DeleteResult> {
    const { withPrevious = false, signal } = checkFields('delete', options, DELETE_RULES);
    const range = toDeleteTarget('delete', target);
    const operation = { kind: 'deleteRange', range, withPrevious } as const;
    const { revision, results } = await this.#run(operation, signal);
    assert(results[0]?.kind === 'deleteRange', 'a delete has its result');
    return { revision, deleted: results[0].deleted, previous: results[0].previous.map(keyValueOf) };
  }

  /** Writes if the key's `modRevision` is as expected. 0 or undefined expects no key. */
  async optimisticPut(
    key: BytesInput,
    value: BytesInput,
    expectedModRevision: number | undefined,
    options: RequestOptions & OptimisticPutOptions = {},
  ): Promise<OptimisticResult<Buffer>> {
    const { signal, ...fields } = checkFields('optimisticPut', options, OPTIMISTIC_PUT_RULES);
    const bytes = toBytes('optimisticPut', 'key', key);
    const write = this.#kv
      .withSignal(signal)
      .optimisticPut(
        bytes,
        toBytes('optimisticPut', 'value', value),
        toExpectedRevision('optimisticPut', expectedModRevision),
        fields,
      );
    return optimisticResultOf(
      await this.#values.transactions.recording(write, ({ succeeded }) =>
        succeeded ? [bytes] : [],
      ),
    );
  }

  /** Deletes if the key's `modRevision` is as expected. */
  async optimisticDelete(
    key: BytesInput,
    expectedModRevision: number | undefined,
    options?: RequestOptions,
  ): Promise<OptimisticResult<Buffer>> {
    const kv = this.#only('optimisticDelete', options);
    const bytes = toBytes('optimisticDelete', 'key', key);
    const result = await this.#host.leases.ending(
      kv.optimisticDelete(bytes, toExpectedRevision('optimisticDelete', expectedModRevision)),
      [leaseIdOf(bytes)],
      ({ succeeded }, lock) => succeeded && lock.key !== undefined && equalBytes(lock.key, bytes),
    );
    return optimisticResultOf(result);
  }

  /**
   * Runs a transaction atomically. Each result has the type that belongs to its operation. `Result`
   * lets a variable that holds the result of one transaction take that of another.
   */
  txn<Success extends Kinds = [], Result extends TxnResult<Buffer> = PlainResult<Success>>(
    txn: PlainTxn<Success>,
    options?: RequestOptions,
  ): Promise<Result>;
  txn<
    Success extends Kinds = [],
    Failure extends Kinds = [],
    Result extends TxnResult<Buffer> = BranchedResult<Success, Failure>,
  >(txn: TxnOfKinds<Success, Failure>, options?: RequestOptions): Promise<Result>;
  txn(txn: TxnInput, options?: RequestOptions): Promise<TxnResult<Buffer>>;
  async txn(txn: TxnInput, options?: RequestOptions): Promise<TxnResult<Buffer>> {
    return txnResultOf(await this.#txn(this.#only('txn', options), toTxn('txn', txn)));
  }

  /** Watches a key or a range, without gaps or repetitions across failovers. */
  watch(target: Target, options: WatchOptions = {}): Watch {
    return watchOf(this.#kv.watch(...toWatch(target, options)), this.#host.clock);
  }

  /** Grants a lease, and renews it until it is revoked or lost. */
  async lease(ttlSeconds: number, options?: RequestOptions): Promise<Lease> {
    checkArgument('lease', 'ttlSeconds', ttlSeconds, INTEGER);
    return this.#host.leases.grant(ttlSeconds, signalOf('lease', options));
  }

  /** Waits for a lock. Clients get it in the order of their arrival. It is not reentrant. */
  async lock(name: BytesInput, options: LockOptions = {}): Promise<Lock> {
    return lockOf(await acquire(this.#host, toLockRequest('lock', name, options)));
  }

  /** Takes a lock if it is free, and otherwise resolves with undefined. */
  async tryLock(name: BytesInput, options: LockOptions = {}): Promise<Lock | undefined> {
    const claim = await tryAcquire(this.#host, toLockRequest('tryLock', name, options));
    return claim === undefined ? undefined : lockOf(claim);
  }

  /** Holds a lock until `work` settles. It rejects if the lock was lost before `work` returned. */
  async withLock<T>(
    name: BytesInput,
    work: (lock: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    checkArgument('withLock', 'work', work, FUNCTION);
    const claim = await acquire(this.#host, toLockRequest('withLock', name, options));
    await using lock = lockOf(claim);
    const held = { key: lock.key, findLoss: () => findLoss(this.#host, claim) };
    return await this.#host.leases.hold(claim.lease, held, () => work(lock));
  }

  /** The leader election of this name. */
  election(name: BytesInput): Election {
    return electionOf(this.#host, toName('election', name), this.#closing.signal);
  }

  /** Grants a lease that the caller renews with `keepAliveLease`. */
  async grantLease(
    ttlSeconds: number,
    options: RequestOptions & { readonly leaseId?: string } = {},
  ): Promise<LeaseGrant> {
    checkArgument('grantLease', 'ttlSeconds', ttlSeconds, INTEGER);
    const { signal, ...chosen } = checkFields('grantLease', options, GRANT_RULES);
    return this.#kv.withSignal(signal).grantLease(ttlSeconds, chosen);
  }

  /** Renews a lease once. `ttlSeconds` is 0 if the lease does not exist. */
  async keepAliveLease(leaseId: string, options?: RequestOptions): Promise<LeaseRenewal> {
    return keepAlive(this.#only('keepAliveLease', options), leaseId);
  }

  /** Ends a lease and deletes its keys in one revision. */
  async revokeLease(
    leaseId: string,
    options?: RequestOptions,
  ): Promise<{ readonly revision: Revision }> {
    checkArgument('revokeLease', 'leaseId', leaseId, ID);
    const kv = this.#only('revokeLease', options);
    return this.#host.leases.revoking(leaseId, () => kv.revokeLease(leaseId), options?.signal);
  }

  /** The time that a lease has left, and optionally its keys. */
  async leaseTimeToLive(
    leaseId: string,
    options: RequestOptions & { readonly withKeys?: boolean } = {},
  ): Promise<LeaseTimeToLive<Buffer>> {
    const rules = { ...TIME_TO_LIVE_RULES, ...REQUEST_RULES };
    const { signal, ...wanted } = checkFields('leaseTimeToLive', options, rules);
    return timeToLive(this.#kv.withSignal(signal), leaseId, wanted);
  }

  async leaseList(options?: RequestOptions): Promise<LeaseList> {
    return this.#only('leaseList', options).leaseList();
  }

  /** Drops the history below `revision`. */
  async compact(
    revision: number,
    options?: RequestOptions,
  ): Promise<{ readonly revision: Revision }> {
    checkArgument('compact', 'revision', revision, INTEGER);
    return this.#only('compact', options).compact(revision as Revision);
  }

  /** The revision that a linearizable read would see. */
  async currentRevision(options?: RequestOptions): Promise<Revision> {
    return this.#only('currentRevision', options).currentRevision();
  }

  /** The status of the connected replica. */
  async status(options?: RequestOptions): Promise<MemberStatus> {
    return this.#only('status', options).status();
  }

  /** Ends all requests, watches and renewals at once. Leases and locks expire by their TTL. */
  close(): void {
    this.#closing.abort();
    this.#host.leases.close(closedError());
    this.#kv.close();
  }

  /** Waits up to 5 s for the callbacks of its locks, revokes its leases, and closes the client. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.#drain();
      await this.#host.leases.revokeAll();
    } finally {
      this.#kv.close();
    }
  }

  /** @internal The steps of an orderly close, for a client that owns its store. */
  get [CLOSE_STEPS](): CloseSteps {
    const { leases } = this.#host;
    return {
      drain: () => this.#drain(),
      abortLeases: (failure) => leases.close(failure),
    };
  }

  #drain(): Promise<void> {
    this.#closing.abort();
    return (this.#draining ??= this.#host.leases.drain(closedError()));
  }

  /** For a request whose only option is the signal. */
  #only(caller: string, options: RequestOptions | undefined): KvClient {
    return this.#kv.withSignal(signalOf(caller, options));
  }

  #run(operation: Operation, signal: AbortSignal | undefined): Promise<TxnResult> {
    const txn = { compare: [], success: [operation], failure: [] };
    return this.#txn(this.#kv.withSignal(signal), txn);
  }

  #txn(kv: KvClient, txn: Txn): Promise<TxnResult> {
    const write = this.#values.transactions.recording(kv.txn(txn), (result) =>
      keysPutBy(txn, result),
    );
    return this.#host.leases.ending(write, leasesAtRisk(operationsOf(txn)), (result, { key }) =>
      hasDeleted(txn, result, key),
    );
  }
}

function closedError(): StoreError {
  return finalError('STORE_STOPPED', 'The store client is closed');
}
