/**
 * The leader's regular signs of life: they keep the others from campaigning, tell a safe
 * commitIndex and carry the newest read batch (Raft §3.4, §6.4). Their answers feed the quorum
 * check: a leader that a quorum does not answer for an election timeout steps down (§6.2). That
 * check, with the refusal of votes while a leader is heard, is also what a lease for reads needs
 * (§6.4.1, lease.ts).
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { Heartbeat, HeartbeatResponse } from './message';
import { beginLeaseRound, noteLeaseConfirmed } from './lease';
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
  beginLeaseRound(state);
  for (const to of receivers) {
    const progress = state.tracker.progressOf(to);
    if (to === state.config.id || progress === undefined) continue;
    send(state, {
      kind: 'heartbeat',
      from: state.config.id,
      to,
      term: state.term,
      // Never beyond what the member surely shares with this log (R23).
      commitIndex: Math.min(progress.match, state.log.commitIndex) as Index,
      readBatch: state.leaderReads.lastBatch,
      ...(state.pacing.phase !== 'active' && { isQuiet: true }),
    });
  }
}

/** Follows; the sender leads in this member's term, see `step.ts`. */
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
 * The leader thinks that this member acknowledged more than it has. If it entered this term in this
 * life, it surely has not, and the leader counts nonsense (R93). But what it acknowledged in an
 * earlier life may be lost, and then it must not go on to vote as if it never had it (R65).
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

/** A member lives: confirms reads, and gets a probe if appends or their answers may be lost. */
export function handleHeartbeatResponse(state: RaftState, message: HeartbeatResponse): void {
  const progress = state.tracker.progressOf(message.from);
  if (state.role !== 'leader' || progress === undefined) return;
  progress.isRecentlyActive = true;
  if (message.isQuiet === true && state.pacing.phase !== 'active') {
    state.pacing.echoes.add(message.from);
  }
  noteReadAcknowledged(state, message);
  noteLeaseConfirmed(state);
  if (progress.match < state.log.lastIndex || progress.flow.kind !== 'replicate') {
    sendProbe(state, message.from);
  }
}

/** Steps down if no quorum, of both halves while joint (R53), answered since the last check. */
export function checkQuorum(state: RaftState): void {
  assert(state.role === 'leader', 'a leader checks its quorum', { role: state.role });
  // Who is active is counted in any case: R57 asks for it.
  const isActive = state.tracker.takeQuorumActive(state.config.id);
  if (isActive || !state.config.isCheckQuorumOn) return;
  mark('leader without a quorum steps down');
  becomeFollower(state, state.term, undefined);
}
