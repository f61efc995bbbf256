/**
 * The core as one object: a synchronous, deterministic state machine around a `RaftState`. Its
 * owner calls it in turns (tick, step, propose, readIndex), then takes the work with `ready`.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { Random } from '../../base/ports/random';
import { RAFT_LIMITS } from '../limits';
import { collect, hasWork } from './collect';
import { applyConfChange } from './apply-conf-change';
import type { ConfChange } from './conf-change';
import { encodeConfChange } from './conf-change-codec';
import { checkConfig, type RaftConfig } from './config';
import { campaign, handleDisconnect } from './election';
import { historyOf, type History } from './history';
import { checkDelta, checkState, remember, verifyState, type StateMemory } from './invariants';
import { handleTransit } from './heartbeat';
import type { Lineage } from './lineage';
import type { LogReader } from './log-reader';
import { confChangeRefusal, type ConfChangeRefusal } from './membership';
import { bytesOf } from './memory-log';
import type { Message, Proposal } from './message';
import { tickStrideOf, ticksUntilDue } from './pacing';
import { ask, askAgain, soleReadIndexOf, type ReadIndexResult } from './read-index';
import type { Ready, StorageAppendAck } from './ready';
import { appendProposals, handleUnreachable, hasRoomFor, maybeCommit } from './replication';
import { handleRetainedRead } from './retained';
import { noteOwnMatch } from './roles';
import { handleSnapshotReport, type SnapshotOutcome } from './snapshot';
import { createState, send, type RaftState } from './state';
import { statusOf, type RaftStatus } from './status';
import { lostStateShownBy, type LostState } from './lost-state';
import { missTicks, step, tick } from './step';
import { beginTransfer, type TransferStart } from './transfer';
import type { ConfState, Entry, Index, MemberId, SnapshotMeta, Term } from './types';

/** The configuration and injected dependencies of a {@link RawNode}. */
export interface RawNodeOptions {
  readonly config: RaftConfig;
  /** The stable log. The driver writes to it before calling `storageAppended`. */
  readonly log: LogReader;
  /** Election timeouts are drawn from it and nothing else (R11). */
  readonly random: Random;
  /** What the state machine has applied at start; commitIndex is at least this (R33). Default 0. */
  readonly appliedIndex?: Index;
  /** Whether this id belongs to a removed member, according to the state machine (R56). */
  readonly isRemovedMember?: (id: MemberId) => boolean;
  /** Whether this member is a learner only until it has caught up. `maxLearners` omits it (R58). */
  readonly isMeantToVote?: (id: MemberId) => boolean;
  /** Whether this member has no clients now, and can wait to learn of commits (R16). */
  readonly isPassive?: () => boolean;
  /** @internal The driver can read the released entries after this index (R113). */
  readonly retainedIndex?: () => number;
  /** @internal Gets the start of each term that this member leads (R73). */
  readonly lineage?: Lineage;
}

/** The outcome of a proposal. Returned rather than thrown, since every case is expected. */
export type ProposeResult =
  /** In this leader's log at these positions: committed if they keep this term. */
  | {
      readonly kind: 'appended';
      readonly firstIndex: Index;
      readonly lastIndex: Index;
      readonly term: Term;
    }
  /** Sent to `leaderId` in `term`; it may be lost. */
  | { readonly kind: 'forwarded'; readonly leaderId: MemberId; readonly term: Term }
  /** Nothing was appended or sent; may be tried again. */
  | {
      readonly kind: 'dropped';
      readonly reason: 'noLeader' | 'forwardingOff' | 'uncommittedBytes' | 'transferring';
    };

/** The outcome of proposing a membership change. */
export type ProposeConfChangeResult =
  | ProposeResult
  /** The leader rejected the change; nothing was appended. */
  | { readonly kind: 'refused'; readonly reason: ConfChangeRefusal };

/** The core's facade. */
export class RawNode {
  readonly #state: RaftState;
  #memory: StateMemory;

  constructor(options: RawNodeOptions) {
    checkConfig(options.config);
    this.#state = createState({ ...options, appliedIndex: options.appliedIndex ?? (0 as Index) });
    this.#memory = remember(this.#state);
    checkState(this.#state);
  }

  /** Advances the logical clock by one tick (`RaftTiming.tickMs`). */
  tick(): void {
    tick(this.#state);
  }

  /**
   * Reports ticks that passed during a stall and are not delivered through `tick`. They count
   * towards a leader's next heartbeat, but not towards any timeout (R92).
   */
  ticksMissed(ticks: number): void {
    missTicks(this.#state, ticks);
  }

  /**
   * Processes a message from a peer, or one that `messagesAfterAppend` addresses to this member.
   * The driver steps `installSnapshot` once the snapshot is fully received, verified and synced; it
   * never comes from a frame. If `pendingSnapshot` is not its meta afterwards, the driver can
   * discard the snapshot.
   */
  step(message: Message): void {
    step(this.#state, message);
    // A later term in the same turn would hide a second vote or leader from the Ready's check.
    const { vote, leaderId, term } = this.#state;
    const known = this.#memory;
    if (term !== known.term || vote !== known.vote || leaderId !== known.leaderId) this.check();
  }

  /** Proposes entries. Either all are appended, contiguously and in order, or none. */
  propose(proposals: readonly Proposal[]): ProposeResult {
    return propose(this.#state, proposals);
  }

  /**
   * Proposes a membership change (Raft §4). A follower forwards it unchecked; if the leader then
   * rejects it, it becomes an empty entry (see `membership.ts`).
   */
  proposeConfChange(change: ConfChange): ProposeConfChangeResult {
    return proposeConfChange(this.#state, change);
  }

  /**
   * Reports that the `confChange` entry at `index` and all earlier entries are applied. `confState`
   * is the result of `nextConfState`, or the old configuration if that rejected the change. Call it
   * in place of `storageApplied(index)`, which is a no-op afterwards: the change must take effect
   * in the same step as the apply (R10, R52).
   */
  applyConfChange(confState: ConfState, index: Index): void {
    applyConfChange(this.#state, confState, index);
  }

  /** Asks for an index that makes a read linearizable (Raft §6.4). Each call has its own key. */
  readIndex(): ReadIndexResult {
    return ask(this.#state);
  }

  /** @internal Repeats the request of the newest pending read, whose response covers all (R82). */
  repeatRead(): void {
    askAgain(this.#state);
  }

  /** @internal What `readIndex` would confirm, if this member leads as the only voter (R86). */
  get soleReadIndex(): Index | undefined {
    return soleReadIndexOf(this.#state);
  }

  /** @internal The entries after `index`, stored or not; undefined if the log lacks some. */
  entriesAfter(index: number): readonly Entry[] | undefined {
    const { log } = this.#state;
    if (index + 1 < log.firstIndex || index > log.lastIndex) return undefined;
    return log.entries((index + 1) as Index, (log.lastIndex + 1) as Index, Infinity);
  }

  /**
   * Hands leadership to `targetId`, by default to the most up-to-date active voter (Raft §3.10).
   * Proposals are dropped until another member leads or an election timeout has passed (R12).
   */
  transferLeadership(targetId?: MemberId): TransferStart {
    return beginTransfer(this.#state, targetId);
  }

  /** The target of the leadership transfer in progress, if any. */
  get transferTargetId(): MemberId | undefined {
    return this.#state.transfer?.targetId;
  }

  /** The transport failed to deliver to a member, or dropped messages queued for it (R34). */
  reportUnreachable(id: MemberId): void {
    handleUnreachable(this.#state, id);
  }

  /** The connection on which a member's messages arrive is lost, and redialling failed (R14). */
  reportDisconnected(id: MemberId): void {
    handleDisconnect(this.#state, id);
  }

  /** @internal An incomplete frame from or to a member has advanced (N8). */
  reportTransit(id: MemberId, isIncoming: boolean): void {
    handleTransit(this.#state, id, isIncoming);
  }

  /**
   * Reports that a snapshot transfer failed or its outcome is unknown (R45). The receiving member
   * reports success itself.
   */
  reportSnapshot(id: MemberId, outcome: SnapshotOutcome): void {
    handleSnapshotReport(this.#state, id, outcome);
  }

  /** @internal The result of a read in `Ready.retainedDue`; undefined if it failed. */
  retainedRead(id: MemberId, part: LogReader | undefined): void {
    handleRetainedRead(this.#state, id, part);
  }

  /** The snapshot that is to be installed, handed out or not; undefined without one. */
  get pendingSnapshot(): SnapshotMeta | undefined {
    return this.#state.log.pendingSnapshot;
  }

  /**
   * `Ready.snapshot` is installed: the state machine has switched, and the `LogReader` begins
   * after it (R43). Acknowledges everything up to its index as applied.
   */
  storageInstalled(meta: SnapshotMeta): void {
    this.#state.log.installed(meta);
  }

  /** How many ticks a driver may sleep through and then deliver together; input can lower it. */
  get tickStride(): number {
    return tickStrideOf(this.#state);
  }

  /** Ticks until the next heartbeat or campaign: a driver must not sleep longer. */
  get ticksUntilDue(): number {
    return ticksUntilDue(this.#state);
  }

  /**
   * Whether applying can wait (R16): this member follows a leader and has no clients. A full
   * backlog cannot wait, or the member would apply only that much on each tick.
   */
  get isPassive(): boolean {
    const { role, leaderId, isPassive, log, config } = this.#state;
    if (role !== 'follower' || leaderId === undefined) return false;
    return isPassive() && !log.isApplyBacklogFull(config.maxCommittedBytesPerReady);
  }

  /** @internal What the message proves to be lost, if anything. `step` would throw at it. */
  lostStateShownBy(message: Message): LostState | undefined {
    return lostStateShownBy(this.#state, message);
  }

  /** @internal A summary of the log, for comparison with a peer's (R72). */
  history(): History {
    return historyOf(this.#state);
  }

  /** @internal The term of the last entry. */
  get lastTerm(): Term {
    const { log } = this.#state;
    return log.termAt(log.lastIndex) as Term;
  }

  /** Calls of `tick` so far. */
  get tickCount(): number {
    return this.#state.tickCount;
  }

  /** Campaigns now, if this member may (R10): for tests, and for a start without waiting. */
  campaign(): void {
    campaign(this.#state);
  }

  /** Whether `ready` would give any work. */
  get hasReady(): boolean {
    return hasWork(this.#state);
  }

  /** Takes the work; what it hands out is not handed out again. */
  ready(): Ready {
    const ready = collect(this.#state);
    this.check();
    return ready;
  }

  /** The write named by `ack` and all earlier ones are durable, and the `LogReader` shows them. */
  storageAppended(ack: StorageAppendAck): void {
    if (!this.#state.log.acknowledgeWrite(ack)) return;
    if (this.#state.role === 'leader') {
      noteOwnMatch(this.#state);
      maybeCommit(this.#state);
    }
  }

  /** Everything up to `index` is applied. */
  storageApplied(index: Index): void {
    this.#state.log.appliedTo(index);
  }

  /**
   * Synchronous use: the Ready is stored, sent and applied. Acknowledges both pipelines and steps
   * the messages to itself.
   */
  advance(ready: Ready): void {
    if (ready.snapshot !== undefined) this.storageInstalled(ready.snapshot);
    if (ready.appendAck !== undefined) this.storageAppended(ready.appendAck);
    for (const message of ready.messagesAfterAppend) {
      if (message.to === this.#state.config.id) this.step(message);
    }
    const applied = ready.committedEntries.at(-1);
    if (applied !== undefined) this.storageApplied(applied.index);
  }

  /** A copy of the state for status output and metrics. */
  status(): RaftStatus {
    return statusOf(this.#state);
  }

  /** The term of an entry that this member holds, durable or not. */
  termAt(index: Index): Term | undefined {
    return this.#state.log.termAt(index);
  }

  /** The costly checks, over the whole log: for tests and the simulator. */
  verify(): void {
    verifyState(this.#state);
  }

  /** @internal Throws if the state, or its change since the last check, breaks an invariant. */
  check(): void {
    checkState(this.#state);
    const next = remember(this.#state);
    checkDelta(this.#memory, next);
    this.#memory = next;
  }
}

function propose(state: RaftState, proposals: readonly Proposal[]): ProposeResult {
  assert(proposals.length > 0, 'a proposal has something to propose');
  for (const { kind } of proposals) assert(kind === 'normal', 'changes are proposed as such');
  return offer(state, proposals);
}

function proposeConfChange(state: RaftState, change: ConfChange): ProposeConfChangeResult {
  if (state.role === 'leader' && state.transfer === undefined) {
    const reason = confChangeRefusal(state, change);
    if (reason !== undefined) {
      mark('configuration change refused');
      return { kind: 'refused', reason };
    }
  }
  return offer(state, [{ kind: 'confChange', data: encodeConfChange(change) }]);
}

function offer(state: RaftState, proposals: readonly Proposal[]): ProposeResult {
  for (const { data } of proposals) {
    assert(data.length <= RAFT_LIMITS.entryBytesMax, 'an entry is within limits', {
      bytes: data.length,
    });
  }
  const { leaderId, term } = state;
  if (leaderId === undefined) return { kind: 'dropped', reason: 'noLeader' };
  if (state.role !== 'leader') {
    if (!state.config.isForwardingOn) return { kind: 'dropped', reason: 'forwardingOff' };
    // Addressed to the leader of any term, so it carries term 0 (message.ts).
    const from = state.config.id;
    send(state, { kind: 'propose', from, to: leaderId, term: 0 as Term, proposals });
    return { kind: 'forwarded', leaderId, term };
  }
  if (state.transfer !== undefined) {
    mark('proposal dropped by a transfer');
    return { kind: 'dropped', reason: 'transferring' };
  }
  if (!hasRoomFor(state, bytesOf(proposals))) {
    mark('uncommitted cap reached');
    return { kind: 'dropped', reason: 'uncommittedBytes' };
  }
  const firstIndex = (state.log.lastIndex + 1) as Index;
  appendProposals(state, proposals);
  return { kind: 'appended', firstIndex, lastIndex: state.log.lastIndex, term };
}
