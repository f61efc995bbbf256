/**
 * Log replication (Raft §3.5), pipelined and batched (§10.2.2), and commitment (§3.6.2).
 *
 * Proposals and acknowledgements send nothing directly. They set `isAppendDue`, and `sendAppends`
 * runs once per Ready. So the proposals of one turn share an append, and freed window space is used
 * at once.
 */
import { assert, assertNever } from '../../base/assert';
import { mark } from '../../base/mark';
import { RAFT_LIMITS } from '../limits';
import { bytesOf } from './memory-log';
import type { AppendEntries, AppendEntriesResponse, AppendResult, Proposal } from './message';
import { endQuiet } from './pacing';
import {
  accept,
  becomeSnapshotting,
  finishSnapshot,
  mayTakeEntries,
  noteSent,
  noteUnreachable,
  reject,
  type AppendSource,
  type Progress,
} from './progress';
import { assertContiguous } from './raft-log';
import { findHint, sourceFor } from './retained';
import { needSnapshot, noteStillBehind } from './snapshot';
import { send, type RaftState } from './state';
import type { Entry, Index, MemberId, Term } from './types';

/** A follower tells its leader of more unapplied entries than this (R112). */
const UNAPPLIED_REPORTED = 1_000;

/** Whether `bytes` more fit under the uncommitted limit (R30). Any size fits an empty backlog. */
export function hasRoomFor(state: RaftState, bytes: number): boolean {
  const waiting = state.uncommitted.bytes;
  return bytes === 0 || waiting === 0 || waiting + bytes <= state.config.maxUncommittedBytes;
}

/** Appends proposals to the leader's log. The caller has checked {@link hasRoomFor}. */
export function appendProposals(state: RaftState, proposals: readonly Proposal[]): void {
  assert(state.role === 'leader', 'a leader appends proposals', { role: state.role });
  const first = state.log.lastIndex + 1;
  const entries = proposals.map(({ kind, data }, place): Entry => ({
    index: (first + place) as Index,
    term: state.term,
    kind,
    data,
  }));
  const last = entries.at(-1);
  if (last === undefined) return;
  endQuiet(state);
  noteConfChange(state, entries);
  state.log.append(entries);
  state.uncommitted.add(last.index, bytesOf(entries));
  state.isAppendDue = true;
}

function noteConfChange(state: RaftState, entries: readonly Entry[]): void {
  for (const { kind, index } of entries) {
    if (kind !== 'confChange') continue;
    assert(state.confChangeIndex <= state.log.appliedIndex, 'one unapplied change at most (R51)', {
      index,
      before: state.confChangeIndex,
      appliedIndex: state.log.appliedIndex,
    });
    state.confChangeIndex = index;
  }
}

/** Sends each member the entries that its window allows, or a newer commitIndex. */
export function sendAppends(state: RaftState): void {
  assert(state.role === 'leader', 'a leader sends appends', { role: state.role });
  state.isAppendDue = false;
  for (const id of state.tracker.memberIds) {
    const progress = state.tracker.progressOf(id);
    if (id === state.config.id || progress === undefined) continue;
    let left: number = RAFT_LIMITS.appendsPerReadyMax;
    while (left > 0 && sendAppend(state, id, progress)) left -= 1;
    // The per-turn limit is reached: continue in the next turn.
    if (left === 0) state.isAppendDue = true;
  }
}

/**
 * Sends an empty append to a member with outstanding responses. It detects whether earlier appends
 * arrived, and carries commitIndex past a full window (R29).
 */
export function sendProbe(state: RaftState, id: MemberId): void {
  const progress = state.tracker.progressOf(id);
  if (progress === undefined) return;
  if (progress.flow.kind === 'replicate') {
    // Each read round asks for a probe, and under load some append is always in flight.
    if (progress.flow.probedTick === state.tickCount) return;
    progress.flow.probedTick = state.tickCount;
  }
  if (progress.flow.kind === 'snapshotting') {
    // Probe at the snapshot's end, or at the log's start if that is later by now.
    const { pendingIndex, sinceTick } = progress.flow;
    const base = (state.log.firstIndex - 1) as Index;
    if (pendingIndex < base) becomeSnapshotting(progress, base, sinceTick);
  }
  if (progress.flow.kind === 'probe') {
    // The append or its response may be lost: resume probing with real entries.
    progress.flow.isPaused = false;
    state.isAppendDue = true;
    if (progress.next <= state.log.lastIndex) return;
  }
  const source = sourceFor(state, id, progress);
  if (source !== undefined) emitAppend(state, id, progress, source, []);
}

/** Handles the loss of in-flight messages to a member (R34). */
export function handleUnreachable(state: RaftState, id: MemberId): void {
  const progress = state.tracker.progressOf(id);
  if (state.role !== 'leader' || id === state.config.id || progress === undefined) return;
  endQuiet(state);
  noteUnreachable(progress);
  // A resend now would be lost too. The next heartbeat response resumes the probe.
  if (progress.flow.kind === 'probe') progress.flow.isPaused = true;
}

/** Handles an append from the current term's leader; `step.ts` has checked the term. */
export function handleAppendEntries(state: RaftState, message: AppendEntries): void {
  const { log } = state;
  const { prevIndex, prevTerm, entries } = message;
  assertContiguous(prevIndex, entries);
  state.heardCommitIndex = Math.max(state.heardCommitIndex, message.commitIndex) as Index;
  if (!state.tracker.hasConfiguration) {
    // The initial configuration is not in the log; only a snapshot carries it (R42).
    mark('append refused without a configuration');
    respond(state, message.from, {
      kind: 'rejected',
      prevIndex,
      hintIndex: 0 as Index,
      hintTerm: 0 as Term,
    });
    return;
  }
  const matchIndex =
    prevIndex < log.firstIndex - 1
      ? skipReleased(state, message)
      : log.maybeAppend({ index: prevIndex, term: prevTerm }, entries);
  if (matchIndex === undefined) {
    const hint = log.findHint(prevIndex, prevTerm);
    respond(state, message.from, {
      kind: 'rejected',
      prevIndex,
      hintIndex: hint.index,
      hintTerm: hint.term,
    });
    return;
  }
  // Beyond what the message covers this log may differ from the leader's (R23).
  log.commitTo(Math.min(message.commitIndex, matchIndex) as Index);
  // A commit notification needs no duplicate response. If the previous response was lost, the
  // leader probes after the next heartbeat (R29).
  if (entries.length === 0 && matchIndex === state.toldMatch) return;
  state.toldMatch = matchIndex;
  respond(state, message.from, { kind: 'accepted', matchIndex });
}

/** Updates the member's progress from its response, and commitIndex if a quorum allows. */
export function handleAppendEntriesResponse(
  state: RaftState,
  message: AppendEntriesResponse,
): void {
  const progress = state.tracker.progressOf(message.from);
  if (state.role !== 'leader' || progress === undefined) return;
  assert(message.from !== state.config.id, 'the own match moves by storage acknowledgements');
  progress.isRecentlyActive = true;
  progress.isPassive = message.isPassive === true;
  progress.unapplied = message.unapplied ?? 0;
  const { result } = message;
  switch (result.kind) {
    case 'accepted':
      if (!acceptAppend(state, progress, result.matchIndex)) return;
      assert(
        progress.match <= state.log.lastIndex,
        'no follower has more of a term than its leader',
        {
          match: progress.match,
          lastIndex: state.log.lastIndex,
        },
      );
      // A response that follows the quorum's usually leaves nothing to do.
      if (progress.match > state.log.commitIndex) maybeCommit(state);
      state.isAppendDue ||= progress.next <= state.log.lastIndex || isCommitDue(state, progress);
      return;
    case 'rejected': {
      if (progress.flow.kind === 'snapshotting') {
        noteStillBehind(state, message.from, progress, result.hintIndex);
        return;
      }
      // Every log matches at index 0, so this member must lack a configuration (R42).
      if (result.prevIndex === 0 && progress.next === 1) {
        needSnapshot(state, message.from, progress);
      }
      // The follower skipped the terms above the leader's, now the leader those above its own.
      const hint = findHint(state, progress, result.hintIndex, result.hintTerm);
      if (reject(progress, result.prevIndex, hint)) state.isAppendDue = true;
      return;
    }
    case 'stale':
      return;
    default:
      assertNever(result);
  }
}

/** Commits the quorum's durable index if it is of this term (R20); returns whether it did. */
export function maybeCommit(state: RaftState): boolean {
  assert(state.role === 'leader', 'a leader commits', { role: state.role });
  const index = state.tracker.quorumMatch();
  if (index <= state.log.commitIndex) return false;
  if (state.log.termAt(index) !== state.term) {
    mark('entry of an earlier term not committed by counting');
    return false;
  }
  if (state.tracker.voters.outgoing.length > 0) mark('joint decided by both halves');
  state.log.commitTo(index);
  state.uncommitted.freeTo(index);
  state.isAppendDue = true;
  return true;
}

/** Responds to a deposed leader with the current term, so that it steps down (R7). */
export function respondStale(state: RaftState, to: MemberId): void {
  respond(state, to, { kind: 'stale' });
}

/** Sends one append if the member needs one; returns whether more may follow. */
function sendAppend(state: RaftState, id: MemberId, progress: Progress): boolean {
  const { flow } = progress;
  if (flow.kind === 'snapshotting' || (flow.kind === 'probe' && flow.isPaused)) return false;
  const { lastIndex } = state.log;
  const hasEntries = progress.next <= lastIndex && mayTakeEntries(progress);
  if (!hasEntries && !isCommitDue(state, progress)) return false;
  const source = sourceFor(state, id, progress);
  if (source === undefined) return false;
  emitAppend(state, id, progress, source, hasEntries ? takeEntries(state, progress, source) : []);
  return hasEntries && progress.next <= lastIndex;
}

/**
 * Whether the commit index is worth a message of its own. A passive member gets it with the next
 * append or heartbeat, unless it may cover a membership change, new or inherited (R16).
 */
function isCommitDue(state: RaftState, { next, sentCommit, isPassive }: Progress): boolean {
  if (Math.min(state.log.commitIndex, next - 1) <= sentCommit) return false;
  if (!isPassive || sentCommit < Math.max(state.confChangeIndex, state.termStartIndex)) return true;
  mark('commit withheld from a passive follower');
  return false;
}

/** Records an acceptance; returns whether it made progress. */
function acceptAppend(state: RaftState, progress: Progress, matchIndex: Index): boolean {
  const { inflightLimits } = state.tracker;
  const isNew = accept(progress, matchIndex, inflightLimits);
  const { flow, match } = progress;
  if (flow.kind !== 'snapshotting' || match === 0 || match < state.log.firstIndex - 1) return isNew;
  // The response was late, or the member caught up another way: appends work after all.
  mark('snapshot overtaken by appends');
  finishSnapshot(progress, match, inflightLimits);
  return true;
}

function takeEntries(state: RaftState, { next }: Progress, source: AppendSource): readonly Entry[] {
  const end = Math.min(source.lastIndex + 1, next + RAFT_LIMITS.entriesPerMessageMax);
  return source.entries(next, end as Index, state.config.maxMessageBytes);
}

function emitAppend(
  state: RaftState,
  to: MemberId,
  progress: Progress,
  source: AppendSource,
  entries: readonly Entry[],
): void {
  const { log } = state;
  const prevIndex = (progress.next - 1) as Index;
  const prevTerm = source.termAt(prevIndex);
  assert(prevTerm !== undefined, 'an append begins inside of the log', { prevIndex });
  assertContiguous(prevIndex, entries);
  endQuiet(state);
  const commitIndex = log.commitIndex;
  send(state, {
    kind: 'appendEntries',
    from: state.config.id,
    to,
    term: state.term,
    prevIndex,
    prevTerm,
    entries,
    commitIndex,
  });
  noteSent(progress, { prevIndex, count: entries.length, bytes: bytesOf(entries), commitIndex });
}

/**
 * Handles an append that starts before the first entry held. The released prefix is committed, so
 * it matches every leader's log (R22), and only the rest is checked.
 */
function skipReleased(state: RaftState, message: AppendEntries): Index | undefined {
  const { log } = state;
  const base = (log.firstIndex - 1) as Index;
  const term = log.termAt(base);
  const covered = (message.prevIndex + message.entries.length) as Index;
  if (term === undefined || covered <= base) return covered;
  return log.maybeAppend({ index: base, term }, message.entries.slice(base - message.prevIndex));
}

function respond(state: RaftState, to: MemberId, result: AppendResult): void {
  const { log, config } = state;
  const unapplied = log.commitIndex - log.appliedIndex;
  const isBehind =
    unapplied > UNAPPLIED_REPORTED || log.isApplyBacklogFull(config.maxCommittedBytesPerReady);
  send(state, {
    kind: 'appendEntriesResponse',
    from: state.config.id,
    to,
    term: state.term,
    result,
    ...(state.isPassive() && { isPassive: true }),
    ...(isBehind && { unapplied }),
  });
}
