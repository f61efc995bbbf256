/**
 * Election timeout backoff. Raft elects a leader only if messages take far less than an election
 * timeout (Raft §3.9), and on CPU-starved members they can take longer. Then each candidate is
 * preempted by the next, and each leader steps down before the first response arrives.
 *
 * So a member that receives messages but still finds no leader doubles its timeout with each
 * further election. An isolated member keeps its timeout, so that it can elect promptly once
 * reconnected. The first failure changes nothing, since it may be a chance split vote.
 */
import { mark } from '../../base/mark';
import type { RaftConfig } from './config';
import type { MemberId } from './types';

/** The fields of a member's state that the backoff uses. */
export interface ElectionBackoff {
  readonly config: Pick<RaftConfig, 'electionTimeoutTicks'>;
  readonly leaderId: MemberId | undefined;
  /** Consecutive elections that failed although peers were reachable. */
  failedElections: number;
  /** Whether a peer's message has arrived since the last election began. */
  hasHeardPeer: boolean;
  /** Consecutive ticks with a leader since `failedElections` last decreased. */
  calmTicks: number;
}

/** Caps the timeout at eight times the configured one. */
const FAILURES_MAX = 4;
/** `failedElections` drops by one each time a leader lasts this many election timeouts. */
const CALM_TIMEOUTS = 10;

/** The minimum election timeout in ticks, including backoff. The maximum is twice that. */
export function electionTimeoutOf(state: ElectionBackoff): number {
  return state.config.electionTimeoutTicks * 2 ** Math.max(0, state.failedElections - 1);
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
  if (state.failedElections === 0) return false;
  state.calmTicks = state.leaderId === undefined ? 0 : state.calmTicks + 1;
  if (state.calmTicks < CALM_TIMEOUTS * state.config.electionTimeoutTicks) return false;
  state.calmTicks = 0;
  state.failedElections -= 1;
  return true;
}
