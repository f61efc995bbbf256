/**
 * The leader's view of one member's log, and the transitions between the three flow states:
 *
 *              accepted                     entries gone
 *     probe  ----------->  replicate      probe, replicate ---> snapshotting
 *       ^  <-----------                                           |
 *       |   rejected, unreachable                                 |
 *       +---------------------------------------------------------+
 *                         failed (R45)
 *     replicate <--- snapshotting: installed, or found to have it
 *
 * In probe the leader searches for the match index: one append, then a pause until an append or
 * heartbeat response. In replicate `next` runs ahead of the responses, limited by a window. In
 * snapshotting it sends only heartbeats, and empty appends after `pendingIndex` that detect whether
 * the member has caught up (R45).
 */
import { assert, assertNever } from '../../base/assert';
import { Inflights, type InflightLimits } from './inflights';
import type { RaftLog } from './raft-log';
import type { Index } from './types';

/** The entries that an append is cut from. */
export type AppendSource = Pick<RaftLog, 'termAt' | 'entries' | 'lastIndex'>;

/** Searching for the match index, with at most one append in flight. */
export interface Probe {
  readonly kind: 'probe';
  isPaused: boolean;
}

/** The match index is known; appends are pipelined (Raft §10.2.2). */
export interface Replicate {
  readonly kind: 'replicate';
  readonly inflights: Inflights;
  /** The leader's tick count when it last checked for lost appends. */
  probedTick: number;
}

/** The entries that the member needs are gone, so it needs a snapshot (Raft §5). */
export interface Snapshotting {
  readonly kind: 'snapshotting';
  /** The snapshot covers at least this index. */
  readonly pendingIndex: Index;
  /** The leader's tick count when it requested the snapshot from the driver. */
  readonly sinceTick: number;
}

/**
 * One member's progress. Invariant: 0 <= match < next (R25), match <= sentIndex.
 */
export interface Progress {
  /** The member's log agrees with the leader's up to here, durably. */
  match: Index;
  /** The first index of the next append. */
  next: Index;
  /** The last index covered by an append of this term. Caps `match` (R26). */
  sentIndex: Index;
  /** The commitIndex that the member knows if no message was lost; heartbeats repair losses. */
  sentCommit: Index;
  /** Whether the member has responded since the last quorum check. */
  isRecentlyActive: boolean;
  /** Whether it responded between the last two quorum checks. */
  wasRecentlyActive: boolean;
  /** As of its last response to an append (R16). */
  isPassive: boolean;
  /** Committed entries that it had not applied at that response; 0 unless they were many. */
  unapplied: number;
  /** The end of its log at which appends were last tried in place of a snapshot. */
  triedIndex: number;
  /** The part of the retained log that its appends are cut from (`retained.ts`). */
  retained: AppendSource | 'reading' | undefined;
  flow: Probe | Replicate | Snapshotting;
}

/** The progress at the start of a term: nothing matched, probing from `next`. */
export function newProgress(next: Index): Progress {
  assert(next > 0, 'indexes begin at 1', { next });
  return {
    match: 0 as Index,
    next,
    sentIndex: 0 as Index,
    sentCommit: 0 as Index,
    isRecentlyActive: false,
    wasRecentlyActive: false,
    isPassive: false,
    unapplied: 0,
    triedIndex: 0,
    retained: undefined,
    flow: { kind: 'probe', isPaused: false },
  };
}

/** Returns to probing, since appends beyond `match` may be lost (R34). */
export function becomeProbe(progress: Progress): void {
  progress.next = (progress.match + 1) as Index;
  progress.sentCommit = Math.min(progress.sentCommit, progress.match) as Index;
  progress.flow = { kind: 'probe', isPaused: false };
}

/** Starts pipelining from `match`. */
export function becomeReplicate(progress: Progress, limits: InflightLimits): void {
  assert(progress.flow.kind !== 'replicate', 'the window is made once');
  progress.next = (progress.match + 1) as Index;
  progress.flow = { kind: 'replicate', inflights: new Inflights(limits), probedTick: -1 };
}

/** Waits for a snapshot. Called again if the log is released beyond `pendingIndex`. */
export function becomeSnapshotting(
  progress: Progress,
  pendingIndex: Index,
  sinceTick: number,
): void {
  assert(pendingIndex >= progress.match, 'a snapshot takes nothing away', { pendingIndex });
  progress.next = (pendingIndex + 1) as Index;
  progress.flow = { kind: 'snapshotting', pendingIndex, sinceTick };
}

/** Records that the member durably has the committed log up to `match`, by any route. */
export function finishSnapshot(progress: Progress, match: Index, limits: InflightLimits): void {
  if (match > progress.match) progress.match = match;
  progress.sentIndex = Math.max(progress.sentIndex, match) as Index;
  if (progress.next <= progress.match) progress.next = (progress.match + 1) as Index;
  const { flow } = progress;
  if (flow.kind === 'replicate') flow.inflights.freeTo(progress.match);
  if (flow.kind !== 'snapshotting') return;
  progress.sentCommit = progress.match;
  becomeReplicate(progress, limits);
}

/** The snapshot did not arrive. Probing resumes only when the member responds (R45). */
export function failSnapshot(progress: Progress): void {
  if (progress.flow.kind !== 'snapshotting') return;
  becomeProbe(progress);
  progress.flow = { kind: 'probe', isPaused: true };
}

/** Whether entries may be sent. */
export function mayTakeEntries(progress: Progress): boolean {
  const { flow } = progress;
  switch (flow.kind) {
    case 'probe':
      return !flow.isPaused;
    case 'replicate':
      return !flow.inflights.isFull;
    case 'snapshotting':
      return false;
    default:
      return assertNever(flow);
  }
}

/** What an append carried. */
export interface SentAppend {
  readonly prevIndex: Index;
  readonly count: number;
  readonly bytes: number;
  readonly commitIndex: Index;
}

/** Notes an append that was sent. */
export function noteSent(progress: Progress, sent: SentAppend): void {
  const { flow } = progress;
  const covered = (sent.prevIndex + sent.count) as Index;
  assert(sent.prevIndex === progress.next - 1, 'an append begins at next', {
    prevIndex: sent.prevIndex,
    next: progress.next,
  });
  progress.sentIndex = Math.max(progress.sentIndex, covered) as Index;
  const told = Math.min(sent.commitIndex, covered) as Index;
  if (told > progress.sentCommit) progress.sentCommit = told;
  if (flow.kind === 'probe') {
    flow.isPaused = true;
  } else if (flow.kind === 'replicate' && sent.count > 0) {
    progress.next = (covered + 1) as Index;
    flow.inflights.add(covered, sent.bytes);
  }
}

/**
 * Records an acceptance up to `index`; returns whether it made progress. The index is capped at
 * what this leader has sent in this term (R26).
 */
export function accept(progress: Progress, index: Index, limits: InflightLimits): boolean {
  const match = Math.min(index, progress.sentIndex) as Index;
  const isNew = match > progress.match;
  if (isNew) progress.match = match;
  if (progress.next <= progress.match) progress.next = (progress.match + 1) as Index;
  const { flow } = progress;
  switch (flow.kind) {
    case 'probe':
      // A response to an empty append also establishes the match index.
      if (match < progress.match) return false;
      becomeReplicate(progress, limits);
      return true;
    case 'replicate':
      flow.inflights.freeTo(progress.match);
      return isNew;
    case 'snapshotting':
      if (progress.match < flow.pendingIndex) return isNew;
      finishSnapshot(progress, progress.match, limits);
      return true;
    default:
      return assertNever(flow);
  }
}

/**
 * Records a rejection of the append at `prevIndex`; `hint` is the largest index that may match.
 * Returns false if the rejection is stale.
 */
export function reject(progress: Progress, prevIndex: Index, hint: Index): boolean {
  const { flow } = progress;
  switch (flow.kind) {
    case 'replicate':
      if (prevIndex <= progress.match) return false;
      becomeProbe(progress);
      return true;
    case 'probe':
      if (prevIndex !== progress.next - 1 || prevIndex <= progress.match) return false;
      progress.next = Math.max(Math.min(prevIndex, hint + 1), progress.match + 1) as Index;
      progress.sentCommit = Math.min(progress.sentCommit, progress.next - 1) as Index;
      flow.isPaused = false;
      return true;
    case 'snapshotting':
      return false;
    default:
      return assertNever(flow);
  }
}

/**
 * After a delivery failure, returns from pipelining to probing (R34). Lost appends would otherwise
 * fill the window until a timeout.
 */
export function noteUnreachable(progress: Progress): void {
  if (progress.flow.kind === 'replicate') becomeProbe(progress);
  progress.retained = undefined;
}
