/** Assembles a store on a `Proposer`. Replicas and unreplicated stores share this code. */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import { LinearizableRead, type LeaderLog, type Proposer } from '../../raft/service';
import type { CommandBody, CommandResult } from '../command';
import { isCorruption, isStoreError, type StoreError } from '../errors';
import { WatchFeed } from '../feed';
import type { MemberStatus, TransferResult } from '../member-status';
import type { RequestLimits } from '../limits';
import type { Membership } from '../membership';
import { SESSIONS_MAX } from '../mvcc';
import type { RevisionEvents } from '../watch';
import { MemberTurns } from '../wire/server/member-turns';
import type { Applier, ApplyListener } from './applier';
import { AutoCompactor } from './maintenance/auto-compactor';
import { MaintenanceScheduler } from './maintenance/scheduler';
import { stateJobs } from './maintenance/state-jobs';
import { WorkBudget } from './maintenance/work-budget';
import type { LeaseJournal } from './leases/lease-journal';
import { LeaseKeeper } from './leases/lease-keeper';
import { createError, toStoreError } from './proposals/create-error';
import { encodeFencedCommand } from './proposals/fenced-command';
import { PendingProposals } from './proposals/pending-proposals';
import { requestLimitsOf } from './proposals/request-limits';
import { RestartCatchUp, type LogPosition } from './recovery/restart-catch-up';
import { following, type ServedState } from './replica-state';
import { ReplicatedStore, type AskLeader } from './replicated-store';
import { SnapshotReadings } from './snapshots/snapshot-readings';

/** The request timeout, not counting the allowance for elections. */
const REQUEST_TIMEOUT_MS = 5_000;
const WATCH_PROGRESS_MS = 10 * 60 * 1_000;
const LEASE_CHECKPOINT_MS = 5 * 60 * 1_000;
const LEASE_GRACE_MS = 100;
/** This long after an apply has begun, background work takes it that more entries follow. */
const BUSY_MS = 5;

/** The state, proposer, settings and hooks from which a store is assembled. */
export interface AssemblyOptions {
  readonly state: ServedState;
  readonly applier: Applier;
  readonly proposer: Proposer;
  readonly log: LeaderLog;
  readonly clock: Clock;
  /** Times the leases; `clock` by default. */
  readonly leaseClock?: Clock | undefined;
  readonly random: Random;
  readonly logger: Logger;
  readonly memberId: string;
  readonly incarnation: number;
  readonly electionTimeoutMs: number;
  /** 0: no periodic compaction. */
  readonly historyKeptMs: number;
  /** The number of revisions that are kept even if they are older than `historyKeptMs`. */
  readonly historyKeptRevisionsMin?: number | undefined;
  /** In place of `historyKeptMs`. */
  readonly historyKeptRevisions?: number | undefined;
  readonly compactEveryMs?: number | undefined;
  /** Interval between progress notifications to idle watches. Default 10 min. */
  readonly watchProgressMs?: number | undefined;
  /** Interval between checkpoints of long leases (S41). Default 5 min. */
  readonly leaseCheckpointMs?: number | undefined;
  /** The wait between a lease's deadline and its expiry, for renewals in the sockets (S43). */
  readonly leaseGraceMs?: number;
  readonly leaseJournal?: LeaseJournal | undefined;
  /** Awaited before each slice of compaction, by a store that shares its thread with a server. */
  readonly maintenanceTurn?: (() => Promise<void> | undefined) | undefined;
  readonly queuedWriteBytes?: number | undefined;
  readonly sessionsMax?: number | undefined;
  readonly undeleteKeptMs?: number | undefined;
  readonly limits?: Partial<RequestLimits> | undefined;
  /** Where the log ended at the start; absent without a log. */
  readonly logEnd?: LogPosition;
  /** The revision of a restored state that its first leader has yet to raise (S97). */
  readonly provisional?: number | undefined;
  /** Keeps the log after an index until it is cancelled; absent without a log. */
  readonly holdLog?: (index: number) => Cancel;
  /** Whether a frame is crossing a slow link (N8); absent without peers. */
  readonly isInTransit?: () => boolean;
  /** A summary of the log; absent without one. */
  readonly history?: () => Uint8Array;
  /** See `watchUnsettledLog`; absent without a log. */
  readonly hasUnsettledLog?: () => boolean;
  /** See `MemberStatus.indexCause`; absent without a memory budget. */
  readonly indexCause?: () => string | undefined;
  readonly askLeader: AskLeader;
  readonly status: () => Promise<MemberStatus>;
  readonly transfer: (targetId: string | undefined) => Promise<TransferResult>;
  readonly membership: (submit: (body: CommandBody) => Promise<CommandResult>) => Membership;
  /** Called after each batch, which may have changed the members. */
  readonly onApplied?: () => void;
  /** Called with the events of each batch, before the responses to its writes. */
  readonly onChanges?: (changes: readonly RevisionEvents[]) => void;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** A store's current load, and its count of failed proposals. */
export interface StoreLoad {
  readonly proposalsPending: number;
  readonly proposalsFailed: number;
  readonly watchers: number;
  /** Watchers that are catching up or blocked. */
  readonly slowWatchers: number;
}

/** A store with the controls that only its owner uses. */
export interface AssembledStore {
  readonly store: ReplicatedStore;
  readonly restart: Pick<RestartCatchUp, 'pending'>;
  /** Runs the store's maintenance. The owner may add jobs. */
  readonly scheduler: MaintenanceScheduler;
  /** Whether a watch needs the previous value of a key that is changed. */
  wantsPrevious(key: Uint8Array): boolean;
  /** Replicates a command that this member itself issues. */
  submit(body: CommandBody): Promise<CommandResult>;
  /** Messages to this member were dropped. */
  messagesLost(memberId: string): void;
  /** The current load, for metrics. */
  load(): StoreLoad;
  /** Reports that `term` has begun, for a proposer without elections. */
  begin(term: number): void;
  /** Fails all pending requests and ends all timers, even if a batch is still being applied. */
  stop(): void;
}

/** How long a request may wait, given the election timeout. */
export function requestDeadlineMs(electionTimeoutMs: number): number {
  return REQUEST_TIMEOUT_MS + 2 * electionTimeoutMs;
}

/** Creates and connects the store's parts, and starts its background work. */
export function assembleStore(options: AssemblyOptions): AssembledStore {
  const { state, applier, proposer, clock, random, logger } = options;
  const onDamage = (error: StoreError): void => void state.damage?.report(error);
  const fail = (error: unknown): void =>
    isCorruption(error) && state.damage ? onDamage(error) : options.fail(error);
  const { memberId, incarnation, electionTimeoutMs, historyKeptMs, historyKeptRevisions } = options;
  const { tuning } = state.current;
  const deadlineMs = requestDeadlineMs(electionTimeoutMs);
  const checked = <T>(read: Promise<T>): Promise<T> =>
    read.catch((error: unknown) => {
      if (isStoreError(error) && error.code === 'STORE_CORRUPT') onDamage(error);
      throw error;
    });
  const proposals = new PendingProposals({
    state,
    checked,
    indexCause: options.indexCause,
    proposer,
    clock,
    deadlineMs,
    memberId,
    incarnation,
    isInTransit: options.isInTransit,
    queuedBytesMax: options.queuedWriteBytes,
  });
  const readsUpTo = (appliedIndex: () => number): LinearizableRead =>
    new LinearizableRead({
      proposer,
      clock,
      appliedIndex,
      deadlineMs,
      roundTimeoutMs: electionTimeoutMs,
      createError,
      convertError: toStoreError,
    });
  const reads = readsUpTo(() => state.current.applied().index);
  // These rounds confirm the leader, and wait for no apply.
  const leaderRounds = readsUpTo(() => Infinity);
  const restart = new RestartCatchUp(
    clock,
    state.current.applied(),
    options.logEnd ?? state.current.applied(),
    () => options.provisional !== undefined && state.current.revision() <= options.provisional,
  );
  const feed = new WatchFeed({
    state: following(state),
    clock,
    random: random.fork('progress'),
    slice: tuning.eventSlice,
    progressMs: options.watchProgressMs ?? WATCH_PROGRESS_MS,
    outlives: (error) => state.damage?.report(error) === 'alarm',
    fail,
  });
  // No caller waits for these commands, so they identify no request.
  const requestId = { memberId, incarnation, counter: 0 };
  const leases = new LeaseKeeper({
    clock: options.leaseClock ?? clock,
    requestClock: clock,
    logger,
    proposer,
    log: options.log,
    state,
    electionTimeoutMs,
    checkpointMs: options.leaseCheckpointMs ?? LEASE_CHECKPOINT_MS,
    graceMs: options.leaseGraceMs ?? LEASE_GRACE_MS,
    deadlineMs,
    journal: options.leaseJournal,
    confirmLeader: () => leaderRounds.confirm(),
    confirmRead: () => reads.confirm(),
    encode: (term, body) => encodeFencedCommand(term, requestId, body),
    fail,
  });
  const membership = options.membership((body) => proposals.submit(body));
  let applyingSinceMs = -Infinity;
  let isApplying = false;
  // A follower knows of other members' clients only by their entries.
  const hasEntries = (): boolean => isApplying || clock.monotonicMs() - applyingSinceMs < BUSY_MS;
  const isBusy = (): boolean => proposals.size > 0 || reads.isWaiting || hasEntries();
  const budget = new WorkBudget(clock, tuning.budget, isBusy);
  const readings = new SnapshotReadings({
    clock,
    budget,
    exportState: (content) => state.current.export(content),
    pendingCheck: (signal) => {
      const { received } = state.current.checks;
      return received.isUnchecked ? received.finish(signal) : undefined;
    },
    history: options.history,
    holdLog: () => options.holdLog?.(state.current.applied().index),
    onDamage,
  });
  const limits = requestLimitsOf(options.limits);
  const turns = new MemberTurns(clock, limits.operationsPerTxnMax);
  const store = new ReplicatedStore({
    state,
    readings,
    proposals,
    reads,
    restart,
    feed,
    leases,
    random: random.fork('leases'),
    leaseTtlSecondsMin: Math.ceil((1.5 * electionTimeoutMs) / 1_000),
    checked,
    hasUnsettledLog: options.hasUnsettledLog,
    askLeader: (ask) => options.askLeader(ask),
    status: () => options.status(),
    transfer: (targetId) => options.transfer(targetId),
    membership,
    turns,
    sessionsMax: options.sessionsMax ?? SESSIONS_MAX,
    undeleteKeptMs: options.undeleteKeptMs ?? 0,
    limits,
  });
  const scheduler = new MaintenanceScheduler({
    clock,
    random: random.fork('maintenance'),
    budget,
    delayFactor: tuning.jobDelayFactor,
    isDamaged: () => state.damage?.found !== undefined,
    fail,
  });

  const listener: ApplyListener = {
    onApplying: () => {
      isApplying = true;
      applyingSinceMs = clock.monotonicMs();
    },
    onOutcome: (outcome) => {
      feed.publish(outcome);
      options.onChanges?.(outcome.changes);
    },
    onCommand: (command, result, index) => {
      leases.applied(command, result);
      turns.claims.applied(command, result, index);
      const { requestId } = command;
      if (requestId.memberId !== memberId || requestId.incarnation !== incarnation) return;
      proposals.applying(requestId.counter, applyingSinceMs);
      proposals.applied(requestId.counter, result);
    },
    onFencedOut: ({ requestId }, term) => {
      if (requestId.memberId !== memberId || requestId.incarnation !== incarnation) return;
      proposals.fencedOut(requestId.counter, term);
    },
    onTerm: (term) => {
      proposals.termApplied(term);
      leases.termApplied(term);
    },
    onApplied: (index) => {
      isApplying = false;
      if (restart.isBehind) restart.applied(state.current.applied());
      reads.applied(index);
      scheduler.wake();
      options.onApplied?.();
    },
    onInstalled: (index, term) => {
      restart.applied({ index, term });
      feed.restored();
      proposals.installed(term);
      leases.installed(term);
      reads.applied(index);
      scheduler.wake();
      options.onApplied?.();
    },
  };
  applier.attach(listener, budget);

  const compactor =
    historyKeptMs === 0 && historyKeptRevisions === undefined
      ? undefined
      : new AutoCompactor({
          clock,
          keptMs: historyKeptMs,
          keptRevisions: historyKeptRevisions,
          everyMs: options.compactEveryMs,
          keptRevisionsMin: options.historyKeptRevisionsMin,
          logger,
          isLeader: () => proposer.leadership().isLeader,
          revision: () => state.current.revision(),
          compactRevision: () => state.current.compactRevision(),
          compact: (revision) => store.compact(revision),
          fail,
        });
  scheduler.add(stateJobs(state, options.maintenanceTurn));
  return {
    store,
    restart,
    scheduler,
    wantsPrevious: (key) => feed.wantsPrevious(key),
    submit: (body) => proposals.submit(body),
    messagesLost: (id) => proposals.messagesLost(id),
    load: () => ({
      proposalsPending: proposals.size,
      proposalsFailed: proposals.failed,
      watchers: feed.size,
      slowWatchers: feed.slow,
    }),
    begin: (term) => {
      proposals.termApplied(term);
      leases.termApplied(term);
    },
    stop: () => {
      compactor?.stop();
      scheduler.stop();
      leases.stop();
      proposals.stop();
      reads.stop();
      leaderRounds.stop();
      restart.endWait();
      feed.stop();
      turns.claims.stop();
      readings.stop();
    },
  };
}
