/**
 * Suppresses redundant heartbeats (R15). Only timing depends on this file, never safety.
 *
 * Under load, appends stand in for heartbeats. When the log is idle, the group goes quiet:
 *
 *     active ── all members have the whole log for one interval ──> offering
 *     offering ── all echo `isQuiet` ──> quiet ── an echo is missing ──> offering
 *     any ── an append, a transfer, an unreachable member ──> active
 *
 * A follower that echoes `isQuiet` adds a grace period to its election timeout. The leader slows
 * down only once all have done so.
 */
import { mark } from '../../base/mark';
import type { RaftConfig } from './config';
import type { RaftState } from './state';
import type { MemberId } from './types';

/** The length of the grace period, in quiet heartbeat intervals. */
const GRACE_HEARTBEATS = 4;

/** Undefined if pacing is off. */
function quietTicksOf(config: RaftConfig): number | undefined {
  const { quietHeartbeatTicks = 0, heartbeatTicks } = config;
  return quietHeartbeatTicks > heartbeatTicks ? quietHeartbeatTicks : undefined;
}

/** The current time between heartbeats, in ticks. */
export function heartbeatIntervalOf({ config, pacing }: RaftState): number {
  const isQuiet = pacing.phase === 'quiet' || pacing.graceTicks > 0;
  return (isQuiet ? quietTicksOf(config) : undefined) ?? config.heartbeatTicks;
}

/** How many ticks the driver may deliver together without delaying a heartbeat or a campaign. */
export function tickStrideOf(state: RaftState): number {
  const isStable = state.leaderId !== undefined && state.transfer === undefined;
  return isStable && quietTicksOf(state.config) !== undefined ? heartbeatIntervalOf(state) : 1;
}

/** Ticks until a leader's next heartbeat or a follower's campaign; at least 1. */
export function ticksUntilDue(state: RaftState): number {
  const ticks =
    state.role === 'leader'
      ? heartbeatIntervalOf(state) - state.heartbeatElapsed
      : state.pacing.graceTicks + state.electionTimeout - state.electionElapsed;
  return Math.max(1, ticks);
}

/** Starts a leader's next heartbeat interval; returns the members that need a heartbeat. */
export function beginInterval(state: RaftState): readonly MemberId[] {
  const { config, pacing, tracker, log } = state;
  const others = tracker.memberIds.filter((id) => id !== config.id);
  if (quietTicksOf(config) === undefined) return others;
  const receivers = others.filter((id) => !isKeptAliveByAppends(state, id));
  if (!isIdle(state, others)) pacing.phase = 'active';
  else pacing.phase = others.every((id) => pacing.echoes.has(id)) ? 'quiet' : 'offering';
  if (pacing.phase === 'quiet') mark('quiet heartbeat');
  pacing.lastIndex = log.lastIndex;
  pacing.echoes.clear();
  return receivers;
}

/** Accepts the leader's quiet offer if this follower has pacing on; returns whether it did. */
export function acceptQuiet({ config, pacing }: RaftState): boolean {
  pacing.graceTicks = GRACE_HEARTBEATS * (quietTicksOf(config) ?? 0);
  return pacing.graceTicks > 0;
}

/** Returns to the normal heartbeat interval and election timeout. */
export function endQuiet({ pacing }: RaftState): void {
  pacing.graceTicks = 0;
  if (pacing.phase === 'active') return;
  pacing.phase = 'active';
  pacing.echoes.clear();
}

function isIdle(state: RaftState, others: readonly MemberId[]): boolean {
  const { lastIndex, appliedIndex } = state.log;
  if (state.pacing.lastIndex !== lastIndex || appliedIndex !== lastIndex) return false;
  if (state.transfer !== undefined) return false;
  return others.every((id) => replicatedIndexOf(state, id) === lastIndex);
}

/** Whether the member has acknowledged an entry that was appended in the last interval. */
function isKeptAliveByAppends(state: RaftState, id: MemberId): boolean {
  const { lastIndex } = state.pacing;
  // Only heartbeats repeat a lost read round or `timeoutNow`.
  if (state.leaderReads.rounds.length > 0 || state.transfer !== undefined) return false;
  return lastIndex !== undefined && replicatedIndexOf(state, id) > lastIndex;
}

/** A member's match index; 0 while it is being probed or needs a snapshot. */
function replicatedIndexOf({ tracker }: RaftState, id: MemberId): number {
  const progress = tracker.progressOf(id);
  return progress?.flow.kind === 'replicate' ? progress.match : 0;
}
