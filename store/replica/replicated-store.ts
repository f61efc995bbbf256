/**
 * `TxnKv` on replicated state: checks a request, replicates it or confirms the read, and waits for
 * the outcome. The same code serves a replica's clients and in-process tests; the difference is
 * the `Proposer`.
 */
import { abortable } from '../../base/async/abortable';
import type { Random } from '../../base/ports/random';
import type { LinearizableRead } from '../../raft/service';
import { complementOf, hasAlarm, shownAlarms, type Alarm } from '../alarm';
import type { AuthChange, AuthTable } from '../auth';
import { disagreement, optimisticDeleteTxn, optimisticPutTxn } from '../command';
import { storeError, type StoreError } from '../errors';
import { openLocalWatch, type WatchFeed } from '../feed';
import type {
  CountResult,
  GetResult,
  HistoryHash,
  KeyRange,
  KvWatch,
  LeaseGrant,
  LeaseList,
  LeaseRenewal,
  LeaseTimeToLive,
  ListResult,
  OptimisticPutOptions,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnResult,
  WatchOptions,
} from '../kv';
import type { MemberStatus, TransferResult } from '../member-status';
import { checkLeaseId, type KeySelection } from '../lease';
import { STORE_LIMITS, type RequestLimits } from '../limits';
import type { Traced } from '../load/request-trace';
import type { Membership } from '../membership';
import { checkKey, isReadOnly } from '../mvcc';
import type {
  LeasedAttempt,
  LeaseKeysOptions,
  MemberTurns,
  ServedLeases,
  ServedStore,
  SnapshotReading,
  SnapshotRequest,
  TxnAttempt,
  WatchHandle,
} from '../wire';
import type { RetainedHistory } from '../retained';
import { attachedKeys } from '../state';
import type { SizesPage, SizesRequest } from '../version-size';
import type { Session, WriteAttempt } from '../write-id';
import { LeaderLeases, withLocalKeys, type LeaseCall } from './leases/leader-leases';
import type { LeaseKeeper } from './leases/lease-keeper';
import { grantLease, revokeLease } from './leases/lease-writes';
import { retainedHistory } from './retained-history';
import type { PendingProposals } from './proposals/pending-proposals';
import { checkMemberBytes, checkTxnLimits } from './proposals/request-limits';
import type { RestartCatchUp } from './recovery/restart-catch-up';
import { following, type ServedState } from './replica-state';
import type { SnapshotReadings } from './snapshots/snapshot-readings';
import { originalResult } from './proposals/original-result';
import { counted, pick, toOptimisticResult } from './proposals/results';
import { isAlwaysBounded, prepareTxn } from './proposals/txn-size';

/** Runs a lease call on the leader. */
export type AskLeader = <T>(ask: LeaseCall<T>) => Promise<T>;

export interface ReplicatedStoreOptions {
  readonly state: ServedState;
  readonly proposals: PendingProposals;
  readonly reads: LinearizableRead;
  readonly restart: RestartCatchUp;
  readonly feed: WatchFeed;
  readonly readings: SnapshotReadings;
  readonly leases: LeaseKeeper;
  readonly random: Random;
  /** The minimum TTL, which must outlast an election (S41). */
  readonly leaseTtlSecondsMin: number;
  /** Reports corruption that a read finds, so that clients move to another member (S7). */
  readonly checked: <T>(read: Promise<T>) => Promise<T>;
  /** Runs a call on the leader, here or elsewhere, and retries it if the leader changes. */
  readonly askLeader: AskLeader;
  readonly hasUnsettledLog?: (() => boolean) | undefined;
  readonly status: () => Promise<MemberStatus>;
  readonly transfer: (targetId: string | undefined) => Promise<TransferResult>;
  readonly membership: Membership;
  readonly turns: MemberTurns;
  readonly sessionsMax: number;
  readonly undeleteKeptMs: number;
  readonly limits: RequestLimits;
}

/** The store of one replica. */
export class ReplicatedStore implements ServedStore {
  readonly membership: Membership;
  readonly turns: MemberTurns;
  readonly atLeader: ServedLeases;
  readonly #options: ReplicatedStoreOptions;
  readonly #proposals: PendingProposals;

  constructor(options: ReplicatedStoreOptions) {
    this.#options = options;
    this.membership = options.membership;
    this.turns = options.turns;
    this.#proposals = options.proposals;
    const { leases, state } = options;
    this.atLeader = new LeaderLeases({
      keeper: leases,
      revision: () => state.current.revision(),
      store: this,
    });
  }

  async get(key: Uint8Array, options: ReadOptions & Traced = {}): Promise<GetResult> {
    refuse(checkKey(key));
    if (options.trace !== undefined) options.trace.keysScanned += 1;
    return this.#read(options, ({ ranges }) => ranges.get(key, options.revision));
  }

  list(range: KeyRange, options: Parameters<ServedStore['list']>[1] = {}): Promise<ListResult> {
    return this.#read(options, ({ ranges }) => {
      const bytesMax = (options.onPart && options.bytesMax) ?? STORE_LIMITS.listBytesMax;
      return ranges.list(range, { ...options, bytesMax });
    });
  }

  count(range: KeyRange, options: ReadOptions = {}): Promise<CountResult> {
    return this.#read(options, ({ ranges }) => ranges.count(range, options.revision));
  }

  optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    options: WriteAttempt & OptimisticPutOptions = {},
  ): Promise<OptimisticResult> {
    const { requestBytesMax } = this.#options.limits;
    const refusal =
      checkKey(key) ?? checkMemberBytes(key.length + value.length, requestBytesMax, options);
    if (refusal !== undefined) return Promise.reject(refusal);
    const txn = optimisticPutTxn(key, value, expectedModRevision, options.leaseId);
    return this.#proposals
      .writePut(txn, options, expectedModRevision === 0)
      .then(toOptimisticResult);
  }

  optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
    attempt: WriteAttempt = {},
  ): Promise<OptimisticResult> {
    const refusal = checkKey(key);
    if (refusal !== undefined) return Promise.reject(refusal);
    const txn = optimisticDeleteTxn(key, expectedModRevision);
    return this.#proposals.write({ kind: 'txn', txn }, attempt).then((applied) => {
      const result = toOptimisticResult(applied);
      if (result.succeeded) attempt.trace?.deleted(1, result.revision, { key });
      return result;
    });
  }

  watch(range: KeyRange, options: WatchOptions = {}): KvWatch {
    const host = { source: this, currentRevision: () => this.currentRevision() };
    return openLocalWatch(host, range, options);
  }

  async txn(txn: Txn, attempt: TxnAttempt = {}): Promise<TxnResult> {
    const { state, limits } = this.#options;
    refuse(checkTxnLimits(txn, limits, attempt));
    if (isReadOnly(txn))
      return counted(txn, attempt, await this.#read(attempt, (served) => served.read(txn)));
    if (!isAlwaysBounded(txn, state.current))
      await this.#options.checked(prepareTxn(txn, state, attempt));
    const body = { kind: 'txn', txn } as const;
    let result = await this.#proposals.write(body, attempt);
    // Apply leaves a result that is too large for it to the proposer.
    if (result.kind === 'repeat')
      result = await originalResult(body, result.outcome, following(state));
    return counted(txn, attempt, pick(result, 'txn').result);
  }

  grantLease(ttlSeconds: number, options: LeasedAttempt = {}): Promise<LeaseGrant> {
    return grantLease(this.#proposals, this.#options, ttlSeconds, options);
  }

  revokeLease(
    leaseId: string,
    attempt: WriteAttempt = {},
  ): Promise<{ readonly revision: Revision }> {
    return revokeLease(this.#proposals, this.#options.leases, leaseId, attempt);
  }

  keepAliveLease(...asked: Parameters<ServedLeases['keepAliveLease']>): Promise<LeaseRenewal> {
    return this.#options.askLeader((clocks) => clocks.keepAliveLease(...asked));
  }

  leaseTimeToLive(leaseId: string, options?: LeaseKeysOptions): Promise<LeaseTimeToLive> {
    if (options?.firstOutside !== undefined) {
      return this.#options.askLeader((clocks) => clocks.leaseTimeToLive(leaseId, options));
    }
    return withLocalKeys(this, { ...options, leaseId }, () =>
      this.#options.askLeader((clocks) => clocks.leaseTimeToLive(leaseId)),
    );
  }

  async attachedKeys(leaseId: string, wanted?: KeySelection): Promise<readonly Uint8Array[]> {
    if (checkLeaseId(leaseId) !== undefined) return [];
    const { current } = this.#options.state;
    // A check of permissions may see a committed batch early, and waits for no apply (S51).
    if (wanted?.except !== undefined) return attachedKeys(current.index, leaseId, wanted);
    return current.attachedKeys(leaseId, wanted);
  }

  leaseList(): Promise<LeaseList> {
    return this.#options.askLeader((clocks) => clocks.leaseList());
  }

  async compact(
    revision: Revision,
    attempt: WriteAttempt = {},
  ): Promise<{ readonly revision: Revision }> {
    const result = pick(
      await this.#proposals.write({ kind: 'compact', revision }, attempt),
      'compact',
    );
    return { revision: result.revision };
  }

  async openSession(): Promise<Session> {
    const { random, sessionsMax } = this.#options;
    const token = random.below(2 ** 32);
    return pick(
      await this.#proposals.write({ kind: 'openSession', token, sessionsMax }),
      'openSession',
    ).session;
  }

  async currentRevision(): Promise<Revision> {
    await this.#options.reads.confirm();
    return this.#options.state.current.revision();
  }

  async status(): Promise<MemberStatus> {
    const status = await this.#options.status();
    return {
      ...status,
      alarms: shownAlarms(status.alarms, this.#options.state.current.members().members),
    };
  }

  transferLeadership(targetId: string | undefined): Promise<TransferResult> {
    return this.#options.transfer(targetId);
  }

  historyHash(revision: Revision, signal?: AbortSignal): Promise<HistoryHash> {
    return this.#options.checked(this.#options.state.current.events.historyHash(revision, signal));
  }

  sizes(request: SizesRequest): Promise<SizesPage> {
    return this.#options.checked(this.#options.state.current.sizes(request));
  }

  get retained(): RetainedHistory {
    return retainedHistory(this.#options, (use) => this.#read({}, use));
  }

  async setAlarm(
    { kind, memberId }: Alarm,
    isRaised: boolean,
    attempt?: WriteAttempt,
  ): Promise<void> {
    // A write before the alarm's return could act on a hidden key, or end the member (S7).
    const damage = this.#options.state.damage?.found;
    if (kind === 'corrupt' && !isRaised && damage !== undefined) throw damage;
    await this.#proposals.write(
      { kind: 'alarm', alarm: complementOf({ kind, memberId }), isRaised },
      attempt,
    );
    if (!isRaised)
      await this.#proposals.write({ kind: 'alarm', alarm: { kind, memberId }, isRaised }, attempt);
  }

  readableSince(user: string, range: KeyRange): number {
    return this.#options.state.current.retainer.readableSince(user, range);
  }

  auth(): AuthTable {
    return this.#options.state.current.auth();
  }

  async changeAuth(
    change: AuthChange,
    attempt?: WriteAttempt,
  ): Promise<{ readonly revision: Revision }> {
    const { revision } = pick(
      await this.#proposals.write({ kind: 'auth', change }, attempt),
      'auth',
    );
    return { revision };
  }

  localRevision(): Revision {
    return this.#options.feed.localRevision();
  }

  compactRevision(): Revision {
    return this.#options.feed.compactRevision();
  }

  openWatch(...watch: Parameters<ServedStore['openWatch']>): WatchHandle {
    return this.#options.feed.openWatch(...watch);
  }

  async openSnapshot({ serializable, withSessions }: SnapshotRequest): Promise<SnapshotReading> {
    // The state never goes back: what is there after the confirmation includes what it covers.
    if (!serializable) await this.currentRevision();
    else if (withSessions !== true && this.#options.hasUnsettledLog?.() === true) {
      const why = 'it has no leader, and its WAL may have acknowledged writes that its state lacks';
      throw storeError('RAFT_NO_LEADER', `The member sends no backup: ${why}`);
    }
    return this.#options.readings.open(withSessions === true ? 'whole' : 'backup');
  }

  /**
   * Reads when that is linearizable, or at once where that is enough. `read` is given the state of
   * that moment: a snapshot may have replaced the one of before the confirmation (R85).
   */
  async #read<T>(
    { serializable, signal, trace }: ReadOptions & Traced,
    read: (state: ServedState['current']) => Promise<T>,
  ): Promise<T> {
    const { state, restart, reads } = this.#options;
    if (serializable === true && restart.isBehind) await abortable(restart.caughtUp(), signal);
    if (serializable !== true && hasAlarm(state.current.alarms(), 'corrupt'))
      throw disagreement('read');
    signal?.throwIfAborted();
    if (serializable !== true) {
      trace?.enter('readIndex');
      await abortable(reads.confirm(), signal);
    }
    trace?.enter('read');
    return abortable(this.#options.checked(read(state.current)), signal);
  }
}

function refuse(error: StoreError | undefined): void {
  if (error !== undefined) throw error;
}
