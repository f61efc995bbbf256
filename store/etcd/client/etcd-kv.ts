/**
 * `TxnKv` on an etcd of version 3.4 or newer, by its public API. It uses any member, and fails over
 * when that one dies.
 *
 * etcd's limitations cause these differences from keelson's replicas:
 * - a watch from the compact revision itself fails as one from below it does, unless the keys of
 *   that revision were new: etcd keeps no state from before it;
 * - lists are not truncated by size, so a caller has to limit them by number;
 * - failures do not name the current and the compact revision; that of a watch names the latter.
 */
import type { Clock } from '../../../base/ports/clock';
import { compareBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Http2Client } from '../../../base/ports/http2-client';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { optimisticDeleteTxn, optimisticPutTxn, optimisticResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type {
  CountResult,
  GetResult,
  KeyRange,
  KvWatch,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  ListOptions,
  ListResult,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnKv,
  TxnResult,
  WatchOptions,
} from '../../kv';
import type { MemberStatus } from '../../member-status';
import { checkLeaseId, checkLeaseTtl } from '../../lease';
import { STORE_LIMITS } from '../../limits';
import { checkKey, checkRequestBytes, checkTxn, isReadOnly, txnBytes } from '../../mvcc';
import { KV, Lease, Maintenance, type Given, type Of, type RangeRequest } from '../proto';
import { EtcdCalls } from './calls';
import { keysOf, rangeResult, revisionOf, selectionOf, txnRequest, txnResult } from './kv-messages';
import { memberStatus } from './member-status';
import { EtcdWatches } from './watches';

/** The endpoints and dependencies of an {@link EtcdKv}. */
export interface EtcdKvOptions {
  readonly http2: Http2Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Interchangeable members: `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  /** Called on a bug, or when etcd's revision goes back: the process must end. */
  readonly fail: (error: unknown) => void;
}

/** A key to read for the revision alone. It need not exist. */
const ANY_KEY = Uint8Array.of(0);

/** An etcd client that connects at its first request. */
export class EtcdKv implements TxnKv {
  readonly #calls: EtcdCalls;
  readonly #watches: EtcdWatches;
  readonly #fail: (error: unknown) => void;
  #seenRevision = 0 as Revision;
  /** Set once etcd's revision has gone back. Reads and writes fail from then on. */
  #rollback: StoreError | undefined;

  constructor(options: EtcdKvOptions) {
    const { logger, fail } = options;
    this.#fail = fail;
    this.#calls = new EtcdCalls({ ...options, random: options.random.fork('members') });
    this.#watches = new EtcdWatches({
      calls: this.#calls,
      random: options.random.fork('watches'),
      logger,
      fail,
      currentRevision: () => this.currentRevision(),
    });
  }

  async get(key: Uint8Array, options: ReadOptions = {}): Promise<GetResult> {
    refuse(checkKey(key));
    const { header, kvs } = await this.#range({ key, limit: 1 }, options);
    const [keyValue] = rangeResult({ header, kvs, more: false, count: 1 }).keyValues;
    return { revision: revisionOf(header), keyValue };
  }

  async list(range: KeyRange, options: ListOptions = {}): Promise<ListResult> {
    const { limit = 0, keysOnly = false, withCount = false, selection } = options;
    const request = { ...keysOf(range), limit, keysOnly, ...selectionOf(selection) };
    const response = await this.#range(request, options);
    const { keyValues, more, count } = rangeResult(response);
    const revision = revisionOf(response.header);
    return { revision, keyValues, more, count: withCount ? count : undefined };
  }

  async count(range: KeyRange, options: ReadOptions = {}): Promise<CountResult> {
    const { header, count } = await this.#range({ ...keysOf(range), countOnly: true }, options);
    return { revision: revisionOf(header), count };
  }

  async optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    { leaseId = NO_ID }: { readonly leaseId?: string } = {},
  ): Promise<OptimisticResult> {
    refuse(checkRequestBytes(key.length + value.length));
    const txn = optimisticPutTxn(key, value, expectedModRevision, leaseId);
    return optimisticResult(await this.#txn(txn));
  }

  async optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
  ): Promise<OptimisticResult> {
    return optimisticResult(await this.#txn(optimisticDeleteTxn(key, expectedModRevision)));
  }

  watch(range: KeyRange, options: WatchOptions = {}): KvWatch {
    return this.#watches.open(range, options);
  }

  async txn(txn: Txn): Promise<TxnResult> {
    refuse(checkRequestBytes(txnBytes(txn)));
    return this.#txn(txn);
  }

  async compact(revision: Revision): Promise<{ readonly revision: Revision }> {
    const { header } = await this.#calls.ask(KV.compact, { revision }, { isWrite: true });
    return { revision: revisionOf(header) };
  }

  async currentRevision(): Promise<Revision> {
    const request = { key: ANY_KEY, countOnly: true };
    return revisionOf((await this.#range(request, {})).header);
  }

  async grantLease(
    ttlSeconds: number,
    { leaseId = NO_ID }: { readonly leaseId?: string } = {},
  ): Promise<LeaseGrant> {
    refuse(checkLeaseTtl(ttlSeconds) ?? checkLeaseId(leaseId));
    const request = { ttl: ttlSeconds, leaseId };
    const answer = await this.#calls.ask(Lease.grant, request, { isWrite: true });
    return {
      revision: revisionOf(answer.header),
      leaseId: answer.leaseId,
      ttlSeconds: answer.ttl,
    };
  }

  async revokeLease(leaseId: string): Promise<{ readonly revision: Revision }> {
    refuse(checkLeaseId(leaseId));
    const { header } = await this.#calls.ask(Lease.revoke, { leaseId }, { isWrite: true });
    return { revision: revisionOf(header) };
  }

  async keepAliveLease(leaseId: string): Promise<LeaseRenewal> {
    const { header, ttl } = await this.#calls.ask(Lease.keepAlive, { leaseId });
    return { revision: revisionOf(header), ttlSeconds: ttl };
  }

  async leaseTimeToLive(
    leaseId: string,
    { withKeys = false }: { readonly withKeys?: boolean } = {},
  ): Promise<LeaseTimeToLive> {
    const answer = await this.#calls.ask(Lease.timeToLive, { leaseId, keys: withKeys });
    return {
      revision: revisionOf(answer.header),
      leaseId,
      ttlSeconds: answer.grantedTtl,
      remainingSeconds: answer.ttl,
      keys: [...answer.keys].sort(compareBytes),
    };
  }

  async leaseList(): Promise<LeaseList> {
    const { header, leases } = await this.#calls.ask(Lease.leases, {});
    return { revision: revisionOf(header), leaseIds: leases.map(({ leaseId }) => leaseId) };
  }

  async status(): Promise<MemberStatus> {
    return memberStatus(await this.#calls.ask(Maintenance.status, {}));
  }

  /** Ends all watches. Requests in flight still complete. Idempotent. */
  close(): void {
    this.#watches.close();
    this.#calls.close();
  }

  async #txn(txn: Txn): Promise<TxnResult> {
    refuse(this.#rollback ?? checkTxn(txn, STORE_LIMITS.operationsPerTxnMax));
    await this.#watches.opened();
    const isWrite = !isReadOnly(txn);
    const known = this.#knownRevision();
    const result = txnResult(await this.#calls.ask(KV.txn, txnRequest(txn), { isWrite }));
    if (isWrite) this.#detectRollback(known, result.revision);
    this.#see(result.revision);
    if (isWrite) await this.#watches.told(result.revision);
    return result;
  }

  async #range(
    request: Given<Of<typeof RangeRequest>>,
    { serializable = false, ...options }: ReadOptions,
  ): Promise<Of<typeof KV.range.response>> {
    const asked = { ...request, revision: options.revision, serializable };
    const known = this.#knownRevision();
    const answer = await this.#calls.ask(KV.range, asked, { signal: options.signal });
    const found = revisionOf(answer.header);
    // This member lags behind what the caller has seen (S50).
    if (serializable && found < this.#seenRevision) return this.#range(request, options);
    if (!serializable) this.#detectRollback(known, found);
    refuse(this.#rollback);
    this.#see(found);
    return answer;
  }

  #knownRevision(): Revision {
    return Math.max(this.#seenRevision, this.#watches.localRevision()) as Revision;
  }

  /** A linearizable response is never older than what was known before its request. */
  #detectRollback(known: Revision, found: Revision): void {
    if (found >= known || this.#rollback !== undefined) return;
    this.#rollback = storeError(
      'STORE_CORRUPT',
      `etcd's revision went back from ${known} to ${found}, so cached data is invalid. ` +
        'Restart all clients, or restore etcd with --bump-revision and --mark-compacted.',
    );
    // Outside the request, whose caller would catch what `fail` throws.
    void Promise.reject(this.#rollback).catch(this.#fail);
  }

  #see(revision: Revision): void {
    if (revision > this.#seenRevision) this.#seenRevision = revision;
  }
}

function refuse(error: StoreError | undefined): void {
  if (error !== undefined) throw error;
}
