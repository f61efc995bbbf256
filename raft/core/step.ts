/**
 * Control flow for messages (term check, then role, then one handler) and for ticks. Every state
 * change starts here or in a call on `raw-node.ts`.
 */
import { assert, assertNever } from '../../base/assert';
import { mark } from '../../base/mark';
import {
  campaign,
  handlePreVote,
  handlePreVoteResponse,
  handleRequestVote,
  handleRequestVoteResponse,
  hearsLeader,
  refusePreVote,
  waitsForOwnVote,
} from './election';
import { checkQuorum, handleHeartbeat, handleHeartbeatResponse, sendHeartbeats } from './heartbeat';
import { bytesOf } from './memory-log';
import {
  carriesTerm,
  type AppendEntries,
  type Heartbeat,
  type InstallSnapshot,
  type Message,
  type Propose,
  type TimeoutNow,
} from './message';
import { admitForwarded, maybeLeaveJoint } from './membership';
import { beginInterval, endQuiet, heartbeatIntervalOf } from './pacing';
import { electionTimeoutOf, noteElection, noteSilence, noteTick } from './election-backoff';
import { isPlausible } from './plausible';
import { handleReadIndex, handleReadIndexResponse } from './read-index';
import {
  appendProposals,
  handleAppendEntries,
  handleAppendEntriesResponse,
  hasRoomFor,
  respondStale,
} from './replication';
import { becomeFollower } from './roles';
import { handleInstallSnapshot, handleInstallSnapshotResponse } from './snapshot';
import { drawElectionTimeout, isStarting, type RaftState } from './state';
import {
  continueTransfer,
  handleTimeoutNow,
  handleTimeoutNowResponse,
  holdForwarded,
  tickTransfer,
} from './transfer';

/** Processes one message. A late or misdirected message is no error and changes nothing. */
export function step(state: RaftState, message: Message): void {
  assert(message.to === state.config.id, 'a message is for this member', {
    to: message.to,
    kind: message.kind,
  });
  if (!isPlausible(message)) {
    mark('implausible message dropped');
    return;
  }
  if (message.from !== state.config.id) state.hasHeardPeer = true;
  if (carriesTerm(message.kind) && !passesTermGate(state, message)) return;
  dispatch(state, message);
}

/** Advances the timers by one tick, and starts any heartbeat or campaign that is due. */
export function tick(state: RaftState): void {
  state.tickCount += 1;
  // A quiet leader needs no quorum check: one missing response ends the phase.
  if (state.pacing.graceTicks > 0) state.pacing.graceTicks -= 1;
  else if (state.pacing.phase !== 'quiet') state.electionElapsed += 1;
  // The current timeout was drawn under the longer backoff, perhaps hours ago.
  if (noteTick(state)) drawElectionTimeout(state);
  if (state.role === 'leader') tickLeader(state);
  else if (state.electionElapsed >= state.electionTimeout && !waitsForOwnVote(state)) {
    state.electionElapsed = 0;
    // Startup campaigns fail until a quorum is up, which says nothing about message latency.
    if (!isStarting(state)) noteElection(state);
    campaign(state);
  }
}

/** Counts ticks missed during a stall towards the leader's next heartbeat. */
export function missTicks(state: RaftState, ticks: number): void {
  assert(ticks >= 0, 'time does not go back', { ticks });
  if (state.role === 'leader') heartbeatsAfter(state, ticks);
}

function tickLeader(state: RaftState): void {
  if (state.electionElapsed >= electionTimeoutOf(state)) {
    state.electionElapsed = 0;
    checkQuorum(state);
    if (state.role !== 'leader') return;
  }
  tickTransfer(state);
  maybeLeaveJoint(state);
  heartbeatsAfter(state, 1);
}

function heartbeatsAfter(state: RaftState, ticks: number): void {
  state.heartbeatElapsed += ticks;
  if (state.heartbeatElapsed < heartbeatIntervalOf(state)) return;
  state.heartbeatElapsed = 0;
  sendHeartbeats(state, beginInterval(state));
}

/** Adopts a later term or responds to a stale message; returns whether to dispatch it. */
function passesTermGate(state: RaftState, message: Message): boolean {
  if (message.term > state.term) return passesLaterTerm(state, message);
  if (message.term < state.term) {
    answerEarlierTerm(state, message);
    return false;
  }
  return true;
}

function passesLaterTerm(state: RaftState, message: Message): boolean {
  switch (message.kind) {
    case 'preVote':
      // A pre-vote names a term that has not begun, so the receiver does not adopt it (R4).
      return !isRefusedByLease(state, message);
    case 'preVoteResponse':
      if (message.isGranted) return true;
      break;
    case 'requestVote':
      if (isRefusedByLease(state, message)) return false;
      break;
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
    case 'readIndexResponse':
    case 'timeoutNow':
      // Only the leader of that term sends these.
      becomeFollower(state, message.term, message.from);
      return true;
    default:
      break;
  }
  becomeFollower(state, message.term, undefined);
  return true;
}

/**
 * A member with a live leader ignores vote requests, except in a leadership transfer (R6). A member
 * that returns from a partition would otherwise depose a working leader.
 */
function isRefusedByLease(
  state: RaftState,
  message: Extract<Message, { kind: 'preVote' | 'requestVote' }>,
): boolean {
  if (message.kind === 'requestVote' && message.isTransfer) return false;
  if (message.from === state.leaderId || !hearsLeader(state)) return false;
  mark(`${message.kind} refused by lease`);
  return true;
}

function answerEarlierTerm(state: RaftState, message: Message): void {
  switch (message.kind) {
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
      // Its sender leads a term that is over, or this member is stuck at a term that never had a
      // leader: either way the sender must see this term (R7).
      if (state.config.isPreVoteOn || state.config.isCheckQuorumOn) {
        mark('stuck member freed');
        respondStale(state, message.from);
      }
      return;
    case 'preVote':
      refusePreVote(state, message);
      return;
    case 'heartbeatResponse':
      mark('read acknowledgement after leader change');
      return;
    default:
      mark('message of an earlier term dropped');
  }
}

function dispatch(state: RaftState, message: Message): void {
  switch (message.kind) {
    case 'preVote':
      handlePreVote(state, message);
      break;
    case 'preVoteResponse':
      handlePreVoteResponse(state, message);
      break;
    case 'requestVote':
      handleRequestVote(state, message);
      break;
    case 'requestVoteResponse':
      handleRequestVoteResponse(state, message);
      break;
    case 'appendEntries':
      followLeader(state, message);
      handleAppendEntries(state, message);
      break;
    case 'appendEntriesResponse':
      handleAppendEntriesResponse(state, message);
      continueTransfer(state, message.from, { mayRepeat: false });
      break;
    case 'heartbeat':
      followLeader(state, message);
      handleHeartbeat(state, message);
      break;
    case 'heartbeatResponse':
      handleHeartbeatResponse(state, message);
      continueTransfer(state, message.from, { mayRepeat: true });
      break;
    case 'readIndex':
      handleReadIndex(state, message);
      break;
    case 'readIndexResponse':
      handleReadIndexResponse(state, message);
      break;
    case 'propose':
      handlePropose(state, message);
      break;
    case 'timeoutNow':
      followLeader(state, message);
      handleTimeoutNow(state, message);
      break;
    case 'timeoutNowResponse':
      handleTimeoutNowResponse(state, message);
      break;
    case 'installSnapshot':
      followLeader(state, message);
      handleInstallSnapshot(state, message);
      break;
    case 'installSnapshotResponse':
      handleInstallSnapshotResponse(state, message);
      break;
    default:
      assertNever(message);
  }
}

/** Follows the sender, which leads in this term, and resets the election timer. */
function followLeader(
  state: RaftState,
  message: AppendEntries | Heartbeat | InstallSnapshot | TimeoutNow,
): void {
  assert(state.role !== 'leader', 'a term has one leader (R13)', {
    id: state.config.id,
    term: state.term,
    from: message.from,
    kind: message.kind,
  });
  if (state.role !== 'follower' || state.leaderId !== message.from) {
    becomeFollower(state, message.term, message.from);
  }
  if (noteSilence(state, state.electionElapsed)) drawElectionTimeout(state);
  state.electionElapsed = 0;
  endQuiet(state);
}

/** Appends forwarded proposals. A non-leader drops them, and the sender must retry. */
function handlePropose(state: RaftState, message: Propose): void {
  const { role, transfer } = state;
  if (role === 'leader' && transfer !== undefined && holdForwarded(state, message.proposals))
    return;
  const isOpen = role === 'leader' && transfer === undefined;
  if (isOpen && hasRoomFor(state, bytesOf(message.proposals))) {
    appendProposals(state, admitForwarded(state, message.proposals));
  } else mark('forwarded proposal dropped');
}
