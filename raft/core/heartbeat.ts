/**
 * Heartbeats keep followers from campaigning, and carry a safe commitIndex and the latest read
 * batch (Raft §3.4, §6.4). Their responses feed CheckQuorum: a leader steps down if a quorum has
 * not responded for an election timeout (§6.2).
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { Heartbeat, HeartbeatResponse } from './message';
import { acceptQuiet } from './pacing';
import { noteReadAcknowledged } from './read-index';
import { sendProbe } from './replication';
import { becomeFollower } from './roles';
import { send, type RaftState } from './state';
import type { Index, MemberId } from './types';

/** Sends heartbeats, by default to every other member. */
export function sendHeartbeats(
  state: RaftState,
  receivers: readonly MemberId[] = state.tracker.memberIds,
): void {
  assert(state.role === 'leader', 'a leader sends heartbeats', { role: state.role });
  for (const to of receivers) {
    const progress = state.tracker.progressOf(to);
    if (to === state.config.id || progress === undefined) continue;
    send(state, {
      kind: 'heartbeat',
      from: state.config.id,
      to,
      term: state.term,
      // Never beyond the index up to which the member's log is known to match (R23).
      commitIndex: Math.min(progress.match, state.log.commitIndex) as Index,
      readBatch: state.leaderReads.lastBatch,
      ...(state.pacing.phase !== 'active' && { isQuiet: true }),
    });
  }
}

/** Handles a heartbeat from the current term's leader; `step.ts` has checked the term. */
export function handleHeartbeat(state: RaftState, message: Heartbeat): void {
  if (message.commitIndex <= state.log.lastIndex) state.log.commitTo(message.commitIndex);
  else noteBeyondLog(state, message);
  state.toldMatch = undefined;
  const isQuiet = message.isQuiet === true && acceptQuiet(state);
  send(state, {
    kind: 'heartbeatResponse',
    from: state.config.id,
    to: message.from,
    term: state.term,
    readBatch: message.readBatch,
    ...(isQuiet && { isQuiet }),
  });
}

/**
 * The leader believes that this member acknowledged more than its log holds. If the member entered
 * this term after it started, the leader is wrong and the index is ignored (R93). Otherwise it may
 * have lost entries acknowledged before a restart, and must stop rather than vote (R65).
 */
function noteBeyondLog(state: RaftState, { commitIndex }: Heartbeat): void {
  const { term, startTerm, log } = state;
  assert(term > startTerm, 'nothing that was acknowledged is lost (R23, R65)', {
    commitIndex,
    lastIndex: log.lastIndex,
    term,
  });
  mark('heartbeat beyond the log ignored');
}

/** Marks the member active, confirms reads, and probes it if appends or responses may be lost. */
export function handleHeartbeatResponse(state: RaftState, message: HeartbeatResponse): void {
  const progress = state.tracker.progressOf(message.from);
  if (state.role !== 'leader' || progress === undefined) return;
  progress.isRecentlyActive = true;
  if (message.isQuiet === true && state.pacing.phase !== 'active') {
    state.pacing.echoes.add(message.from);
  }
  noteReadAcknowledged(state, message);
  // The response also says how far the member has applied by now.
  const isBehind = progress.match < state.log.lastIndex || progress.unapplied > 0;
  if (isBehind || progress.flow.kind !== 'replicate') sendProbe(state, message.from);
}

/**
 * Part of a frame has crossed a slow link, and heartbeats or their responses wait behind it (N8).
 * This only postpones timeouts: it confirms no read. A follower counts only
 * what its leader sends, since a deposed leader would go on receiving its proposals.
 */
export function handleTransit(state: RaftState, id: MemberId, isIncoming: boolean): void {
  if (state.role === 'leader') {
    const progress = state.tracker.progressOf(id);
    if (progress !== undefined) progress.isRecentlyActive = true;
  } else if (isIncoming && state.leaderId === id) {
    state.electionElapsed = 0;
  }
}

/** Steps down unless a quorum (of both halves if joint, R53) responded since the last check. */
export function checkQuorum(state: RaftState): void {
  assert(state.role === 'leader', 'a leader checks its quorum', { role: state.role });
  // Track activity even with CheckQuorum off: membership changes depend on it (R57).
  const isActive = state.tracker.takeQuorumActive(state.config.id);
  if (isActive || !state.config.isCheckQuorumOn) return;
  mark('leader without a quorum steps down');
  becomeFollower(state, state.term, undefined);
}
