/**
 * Election timeout backoff. Raft elects a leader only if messages take far less than an election
 * timeout (Raft §3.9), and on CPU-starved members they can take longer. Then each candidate is
 * preempted by the next, and each leader steps down before the first response arrives.
 *
 * So a member that receives messages but still finds no leader doubles its timeout with each
 * further election. An isolated member keeps its timeout, so that it can elect promptly once
 * reconnected. The first failure changes nothing, since it may be a chance split vote.
 *
 * A leader that was nearly too late is probably short of CPU or disk, and will be late again. Its
 * successor would get the same load, so its followers double their timeout for a while.
 */
import { mark } from '../../base/mark';
import type { RaftConfig } from './config';
import type { MemberId } from './types';

/** The fields of a member's state that the backoff uses. */
export interface ElectionBackoff {
  readonly config: Pick<RaftConfig, 'electionTimeoutTicks' | 'heartbeatTicks'>;
  readonly leaderId: MemberId | undefined;
  /** Consecutive elections that failed although peers were reachable. */
  failedElections: number;
  /** Whether a peer's message has arrived since the last election began. */
  hasHeardPeer: boolean;
  /** Consecutive ticks with a leader since `failedElections` last decreased. */
  calmTicks: number;
  /** The remaining ticks for which this term's leader counts as slow. */
  slowLeaderTicks: number;
}

/** Caps the timeout at eight times the configured one. */
const FAILURES_MAX = 4;
/** `failedElections` drops by one each time a leader lasts this many election timeouts. */
const CALM_TIMEOUTS = 10;
/** A leader counts as slow for this many election timeouts after a late message. */
const SLOW_LEADER_TIMEOUTS = 100;
/** Pacing (R15) and ticks that arrive together explain a silence of this many heartbeats. */
const SILENT_HEARTBEATS_MAX = 3;

/** The minimum election timeout in ticks, including backoff. The maximum is twice that. */
export function electionTimeoutOf(state: ElectionBackoff): number {
  const doublings = Math.max(state.slowLeaderTicks > 0 ? 1 : 0, state.failedElections - 1);
  return state.config.electionTimeoutTicks * 2 ** doublings;
}

/** Records the silence before a message of the leader; returns whether the message was late. */
export function noteSilence(state: ElectionBackoff, ticks: number): boolean {
  const { electionTimeoutTicks, heartbeatTicks } = state.config;
  const onTimeTicks = Math.max(electionTimeoutTicks / 2, SILENT_HEARTBEATS_MAX * heartbeatTicks);
  if (ticks <= onTimeTicks) return false;
  mark('leader nearly too late');
  state.slowLeaderTicks = SLOW_LEADER_TIMEOUTS * electionTimeoutTicks;
  return true;
}

/** Records an election timeout. The previous election counts as failed if peers were reachable. */
export function noteElection(state: ElectionBackoff): void {
  const hasFailed = state.leaderId === undefined && state.hasHeardPeer;
  if (hasFailed && state.failedElections < FAILURES_MAX) {
    state.failedElections += 1;
    if (state.failedElections > 1) mark('election timeout grown');
  }
  state.hasHeardPeer = false;
}

/** Decays the backoff while there is a leader; returns whether it dropped a step. */
export function noteTick(state: ElectionBackoff): boolean {
  const hasRecovered = state.slowLeaderTicks === 1;
  if (state.slowLeaderTicks > 0) state.slowLeaderTicks -= 1;
  return forgetFailure(state) || hasRecovered;
}

function forgetFailure(state: ElectionBackoff): boolean {
  if (state.failedElections === 0) return false;
  state.calmTicks = state.leaderId === undefined ? 0 : state.calmTicks + 1;
  if (state.calmTicks < CALM_TIMEOUTS * state.config.electionTimeoutTicks) return false;
  state.calmTicks = 0;
  state.failedElections -= 1;
  return true;
}
