/**
 * One member of a Raft group: the loop that feeds a `RawNode` and carries out its Readys.
 *
 *   propose, readIndex, frames, ticks, durable writes, applied entries
 *        └─> a turn: core -> Ready -> transport (at once)
 *                                  -> append pipeline -> log -> messages that had to wait
 *                                  -> apply pipeline  -> state machine
 *
 * A turn runs in a microtask after whatever caused it, so an idle member responds at once and one
 * under load does many things in one turn. Proposals that arrive during a sync wait for it: they
 * share the next append and the next sync (Raft §10.2.2), for one heartbeat interval at most.
 *
 * Anything that throws or rejects here ends the node, and its owner must end the process (R61,
 * R95): silent continuation is divergence.
 */
import { abortable, whenAborted } from '../../base/async/abortable';
import { oncePerMicrotask } from '../../base/async/once-per-microtask';
import { toError } from '../../base/thrown';
import type { ConfChange, ConfState, Entry, Index, MemberId } from '../core';
import type { Message, RawNode, Ready } from '../core';
import type { LeaderLog, OnOffered } from '../service';
import { AppendPipeline } from './append-pipeline';
import { ApplyPipeline } from './apply-pipeline';
import { CatchUp } from './catch-up';
import { leaderRefusal, PendingConfChanges } from './conf-changes';
import { createCore } from './create-core';
import { DiskHealth, syncFailure, type DiskState } from './disk-health';
import { HistoryGuard } from './history-guard';
import { Inbox } from './inbox';
import { leaderLogOf } from './leader-log';
import { LeadershipWatch, type Leadership } from './leadership';
import type { RaftNodeOptions, RaftNodeStatus } from './options';
import { forwardingError, ProposalQueue, stopped } from './proposals';
import { PendingReads } from './reads';
import { SnapshotTransfer } from './snapshot-transfer';
import { checkStart } from './start-rule';
import { Ticker, tickerTiming } from './ticker';
import { PendingTransfers, type TransferOutcome } from './transfers';

/** The driver: connects a Raft core to its WAL, transport, clock and state machine. */
export class RaftNode {
  /** @internal Summarizes this member's log, and compares it with those of its peers (R72). */
  readonly guard: HistoryGuard;
  /** @internal Removes the log up to `index`, unless it is still needed (R114). */
  readonly eraseLog = (index: Index): Promise<void> => this.#catchUp.erase(index);
  /** @internal Whether a frame is crossing a slow link (N8). */
  readonly isInTransit = (): boolean => this.#inbox.isInTransit;
  readonly #options: RaftNodeOptions;
  readonly #core: RawNode;
  readonly #append: AppendPipeline;
  readonly #apply: ApplyPipeline;
  readonly #proposals: ProposalQueue;
  readonly #reads: PendingReads;
  readonly #transfers: PendingTransfers;
  readonly #confChanges = new PendingConfChanges();
  readonly #inbox: Inbox;
  readonly #snapshots: SnapshotTransfer;
  readonly #catchUp: CatchUp;
  readonly #leadership: Readonly<LeadershipWatch>;
  readonly #disk: DiskHealth;
  readonly #failed = Promise.withResolvers<never>();
  readonly #outbox: Message[] = [];
  readonly #scheduleTurn = oncePerMicrotask(() => this.#turn());
  #state: 'created' | 'running' | 'closed' = 'created';
  #ticker: Ticker | undefined;
  #closing: Promise<void> | undefined;

  /** Throws if the state machine and the log are inconsistent (R44). */
  constructor(options: RaftNodeOptions) {
    const { memberId, wal, stateMachine, settings, logger } = options;
    const confState = checkStart(options);
    this.#options = options;
    this.#core = createCore(options);
    this.#append = new AppendPipeline({
      ...options,
      core: this.#core,
      release: (messages) => {
        this.#queue(messages);
        // The event loop ran during the write, and no further write follows at once.
        if (this.#proposals.isEmpty) this.#apply.beginSlice();
        this.#scheduleTurnIfNeeded();
      },
    });
    this.#apply = new ApplyPipeline({
      stateMachine,
      confState,
      mayDefer: () => this.#core.isPassive,
      pause: (resume) => void options.clock.after(0, resume),
      syncCommit: () => this.#append.syncCommit(),
      onApplied: (index) => this.#onApplied(index),
      onConfChange: (next, entry) => this.#onConfChange(next, entry),
      onFailure: this.#fail,
    });
    const shared = { options, core: this.#core, onFailure: this.#fail };
    this.guard = new HistoryGuard({ ...shared, append: this.#append });
    const parts = { ...shared, apply: this.#apply, guard: this.guard };
    this.#snapshots = new SnapshotTransfer({
      ...parts,
      carryOut: (ready) => this.#store(ready),
      onProgress: () => this.#scheduleTurn(),
    });
    this.#proposals = new ProposalQueue(settings.maxUncommittedBytes);
    this.#reads = new PendingReads(this.#core, 2 * settings.electionTimeoutTicks);
    // The transfer has one election timeout, an election that follows a failed one up to two.
    this.#transfers = new PendingTransfers(memberId, 3 * settings.electionTimeoutTicks);
    this.#leadership = new LeadershipWatch(wal.log.initialState().hardState?.term ?? 0);
    this.#disk = new DiskHealth({ wal, ...settings, logger, core: this.#core });
    this.#catchUp = new CatchUp({
      ...parts,
      sender: this.#snapshots.sender,
      feed: (input) => this.#feed(input),
      onResume: (index) => this.#inbox.applied(index),
    });
    const disk = this.#disk;
    const catchUp = this.#catchUp;
    const holdTicksMax = 2 * settings.electionTimeoutTicks;
    this.#inbox = new Inbox({ ...parts, disk, catchUp, log: wal.log, holdTicksMax });
    // `run` reports the failure. Outside of `run` it must not be an unhandled rejection.
    this.#failed.promise.catch(() => undefined);
    void wal.whenFailed.then((cause) => this.#fail(syncFailure(cause)));
  }

  /**
   * Runs until `signal` aborts (then resolves, closed) or something fails: then it rejects, and the
   * owner must end the process (R61, R95).
   */
  async run(signal: AbortSignal): Promise<void> {
    const { transport, onFirstContact } = this.#options;
    const aborted = whenAborted(signal);
    try {
      // The log may have failed since it was opened.
      if (this.#state === 'closed' && this.#closing === undefined) await this.#failed.promise;
      if (this.#state !== 'created' || signal.aborted) return;
      this.#state = 'running';
      await transport.start({
        receive: (messages) => this.#feed(() => this.#inbox.receive(messages)),
        reportUnreachable: (id) => this.#feed(() => this.#core.reportUnreachable(id)),
        reportDisconnected: (id) => this.#feed(() => this.#inbox.disconnected(id)),
        snapshots: this.#snapshots.receiver,
        histories: this.guard,
        ...(onFirstContact && { onFirstContact }),
      });
      this.#ticker = new Ticker({
        ...tickerTiming(this.#options),
        core: this.#core,
        onTick: () => this.#tick(),
        onMissed: (ticks) => this.#feed(() => this.#core.ticksMissed(ticks)),
      });
      this.#scheduleTurn();
      await Promise.race([aborted, this.#failed.promise]);
    } finally {
      await this.close();
    }
  }

  /**
   * Proposes data, locally or by forwarding to the leader. Resolves once it is appended or
   * forwarded, which does not imply a commit. Rejects with `RAFT_NO_LEADER`, `RAFT_NOT_LEADER`,
   * `RAFT_PROPOSAL_DROPPED`, `RAFT_NO_SPACE` or `RAFT_STOPPED` if it certainly was not. The caller
   * must not modify the data afterwards.
   */
  propose(data: Uint8Array): Promise<void> {
    const { promise, resolve, reject }: PromiseWithResolvers<void> = Promise.withResolvers();
    this.offer(data, (refusal) => (refusal === undefined ? resolve() : reject(refusal)));
    return promise;
  }

  /** @internal Like `propose`, without a promise. */
  offer(data: Uint8Array, onOffered: OnOffered): void {
    const { isLeader } = this.#leadership.current;
    const refusal = this.#state === 'running' ? this.#disk.refusal(isLeader) : stopped();
    if (refusal !== undefined) onOffered(refusal);
    else this.#proposals.add(data, onOffered);
    if (refusal === undefined && !this.#options.wal.isSyncing) this.#scheduleTurn();
  }

  /**
   * An index that covers every write acknowledged before the call (Raft §6.4); the caller waits
   * until it is applied. Rejects with `RAFT_LEADER_CHANGED` or `RAFT_NO_LEADER` (retry), or with
   * the signal's reason if it aborts.
   */
  readIndex(signal?: AbortSignal): Promise<Index> {
    if (this.#state !== 'running') return Promise.reject(stopped());
    if (signal?.aborted === true) return Promise.reject(signal.reason as Error);
    this.#scheduleTurn();
    return abortable(this.#disk.reachable(this.#reads.add()), signal);
  }

  /** @internal The read index, at once, on a leading sole voter (R86); it may be unapplied. */
  soleReadIndex(): Index | undefined {
    return this.#state === 'running' ? this.#core.soleReadIndex : undefined;
  }

  /** @internal This member's log, while it leads. */
  leaderLog(): LeaderLog {
    return leaderLogOf(this.#core, this.#disk, (append) => this.#feed(append));
  }

  /** @internal Keeps the log after `index` for a member that copies the state on its own (R113). */
  holdLog(index: number): () => void {
    return this.#catchUp.hold(index);
  }

  /**
   * Hands leadership to `targetId`, by default to the most up-to-date active voter (R12). Proposals
   * are dropped until another member leads or an election timeout passes.
   */
  transferLeadership(targetId?: MemberId): Promise<TransferOutcome> {
    if (this.#state !== 'running') return Promise.resolve({ kind: 'aborted', reason: 'stopped' });
    try {
      // Earlier proposals go ahead of the transfer.
      this.#catchUp.endPause();
      this.#flushProposals();
      const outcome = this.#transfers.add(this.#core.transferLeadership(targetId));
      this.#scheduleTurn();
      return outcome;
    } catch (error) {
      this.#fail(error);
      return Promise.resolve({ kind: 'aborted', reason: 'stopped' });
    }
  }

  /**
   * Changes the membership (Raft §4); leader only. Resolves with the new configuration once it is
   * applied here. If nothing was appended, rejects with `RAFT_CONF_CHANGE_REFUSED`,
   * `RAFT_CONF_CHANGE_BUSY` (retry) or as `propose` does. `RAFT_LEADER_CHANGED` means that the
   * outcome is unknown: check the configuration.
   */
  proposeConfChange(change: ConfChange): Promise<ConfState> {
    if (this.#state !== 'running') return Promise.reject(stopped());
    const refusal = leaderRefusal(this.#leadership.current);
    if (refusal !== undefined) return Promise.reject(refusal);
    try {
      const result = this.#catchUp.refusalOf(change) ?? this.#core.proposeConfChange(change);
      const changed = this.#confChanges.add(result);
      this.#scheduleTurn();
      return changed;
    } catch (error) {
      this.#fail(error);
      return Promise.reject(stopped());
    }
  }

  /** The configuration as of this member's applied index. */
  confState(): ConfState {
    return this.#apply.confState;
  }

  /** The current term and leader, as far as this member knows. */
  leadership(): Leadership {
    return this.#leadership.current;
  }

  /** Subscribes to changes of term, role or leader; returns an unsubscribe function. */
  onLeadershipChange(tell: (leadership: Leadership) => void): () => void {
    return this.#leadership.watch(tell);
  }

  /** The WAL disk's health (R68). */
  diskState(): DiskState {
    return this.#disk.state;
  }

  status(): RaftNodeStatus {
    return {
      firstIndex: this.#options.wal.log.firstIndex(),
      disk: this.#disk.state,
      sendingSnapshotTo: this.#snapshots.sender.sending,
      ...this.#core.status(),
    };
  }

  /** Stops the loop, and closes the transport and the log. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { transport, wal } = this.#options;
    if (this.#state === 'running') this.#append.storeCommit();
    this.#state = 'closed';
    this.#ticker?.stop();
    this.#proposals.rejectAll(stopped());
    this.#reads.rejectAll(stopped());
    this.#transfers.stop();
    this.#confChanges.rejectAll(stopped());
    await this.#snapshots.stopSending();
    await transport.close();
    await this.#snapshots.stopInstalling();
    await this.#apply.stop();
    await wal.close();
  }

  readonly #fail = (error: unknown): void => {
    this.#state = 'closed';
    this.#failed.reject(toError(error));
  };

  /** Schedules a turn only if there is work: most ticks, syncs and applies leave none. */
  #scheduleTurnIfNeeded(): void {
    const isIdle = this.#outbox.length === 0 && this.#proposals.isEmpty && this.#transfers.isEmpty;
    if (!isIdle || this.#core.hasReady) this.#scheduleTurn();
  }

  #turn(): void {
    if (this.#state !== 'running') return;
    try {
      void this.#options.faultPoint?.('raftBeforeTurn');
      if (!this.#options.wal.isSyncing) this.#flushProposals();
      this.#reads.ask();
      while (this.#core.hasReady) this.#carryOut(this.#core.ready());
      this.#snapshots.endTurn();
      if (this.#outbox.length > 0) this.#options.transport.send(this.#outbox.splice(0));
      this.#transfers.check(this.#leadership.current, this.#core.transferTargetId);
      this.#ticker?.adjust();
      // Last, so that no message waits for it.
      this.#apply.flushIfDue();
    } catch (error) {
      this.#fail(error);
    }
  }

  #carryOut(ready: Ready): void {
    if ((ready.hardState ?? ready.softState) !== undefined) this.#updateLeadership(ready);
    for (const state of ready.readStates) this.#reads.settle(state);
    this.#queue(ready.messages);
    this.#catchUp.take(ready);
    if (!this.#snapshots.take(ready)) this.#store(ready);
  }

  #store(ready: Ready): void {
    this.#append.push(ready);
    this.#apply.push(ready.committedEntries);
  }

  /** When a term as leader ends, fails its membership changes and snapshot transfers. */
  #updateLeadership(ready: Ready): void {
    if (!this.#leadership.update(ready.hardState?.term, ready.softState)) return;
    this.#confChanges.onLeaderChange();
    this.#snapshots.onLeaderChange();
    this.#catchUp.onLeaderChange();
  }

  #queue(messages: readonly Message[]): void {
    for (const message of messages) this.#outbox.push(message);
  }

  #flushProposals(): void {
    if (this.#proposals.isEmpty || this.#catchUp.isPausing) return;
    const error = forwardingError(this.#leadership.current, this.#options.transport);
    if (error !== undefined) this.#proposals.rejectAll(error);
    else this.#proposals.flush((proposals) => this.#core.propose(proposals));
  }

  /** Gives the core input from the network or the clock, and schedules the work that results. */
  #feed(input: () => void): void {
    if (this.#state !== 'running') return;
    try {
      input();
      this.#scheduleTurn();
    } catch (error) {
      this.#fail(error);
    }
  }

  #tick(): void {
    try {
      this.#core.tick();
      this.#catchUp.tick();
      this.#append.tick();
      // A stuck disk must not keep proposals from the other members (R28).
      this.#flushProposals();
      this.#inbox.tick();
      this.#reads.tick();
      this.#transfers.tick();
      this.#apply.flush();
      if (this.#disk.tick(this.#leadership.current.isLeader)) void this.transferLeadership();
      this.#scheduleTurnIfNeeded();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** A change takes effect now that it is applied, on this member (R52). */
  #onConfChange(confState: ConfState, entry: Entry): void {
    this.#options.wal.log.setConfState(confState);
    this.#core.applyConfChange(confState, entry.index);
    this.#confChanges.onApplied(confState, entry);
    this.#snapshots.onConfChange(confState);
    this.#onApplied(entry.index);
  }

  #onApplied(index: Index): void {
    this.#core.storageApplied(index);
    if (this.#state === 'running') this.#inbox.applied(index);
    this.#scheduleTurnIfNeeded();
    this.#catchUp.release();
  }
}
