/**
 * Linearizable reads without a log entry (Raft §6.4). The leader records its commitIndex, confirms
 * its leadership with a quorum, and then responds with that index.
 *
 * Rounds are identified by a number that the leader assigns, never by caller-supplied bytes (R81).
 * Batch n is confirmed when a quorum acknowledges n or higher. Numbers increase within a term, so
 * an acknowledgement sent before a read arrived cannot confirm it. A read's key only routes the
 * response (R82).
 *
 * A follower's request needs no round if it and the leader are a quorum, as among three voters
 * (R87). Both were in the leader's term after the read began, which is all that a round proves.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { RAFT_LIMITS } from '../limits';
import type { HeartbeatResponse, ReadIndex, ReadIndexResponse, ReadKey } from './message';
import { isQuorum, quorumReached } from './quorum';
import { send, type RaftState } from './state';
import type { Index, MemberId } from './types';

/** Whether a read was started. If so, its result arrives in `Ready.readStates`. */
export type ReadIndexResult =
  | { readonly kind: 'asked'; readonly key: ReadKey }
  | { readonly kind: 'dropped'; readonly reason: 'noLeader' | 'tooManyReads' };

/** Begins a read of this member: a new key each time (R82). */
export function ask(state: RaftState): ReadIndexResult {
  const { leaderId, askedReads } = state;
  if (leaderId === undefined) return { kind: 'dropped', reason: 'noLeader' };
  if (askedReads.open.length >= RAFT_LIMITS.pendingReadsMax) {
    return { kind: 'dropped', reason: 'tooManyReads' };
  }
  askedReads.lastCounter += 1;
  askedReads.open.push(askedReads.lastCounter);
  return { kind: 'asked', key: request(state, leaderId, askedReads.lastCounter) };
}

/** Repeats the newest pending read. Any response to its key is from after that read began. */
export function askAgain(state: RaftState): void {
  const counter = state.askedReads.open.at(-1);
  if (counter === undefined || state.leaderId === undefined) return;
  mark('forwarded read retried');
  request(state, state.leaderId, counter);
}

function request(state: RaftState, leaderId: MemberId, counter: number): ReadKey {
  const { id, incarnation } = state.config;
  const key: ReadKey = { memberId: id, incarnation, counter };
  if (leaderId === id) take(state, key);
  else send(state, { kind: 'readIndex', from: id, to: leaderId, term: state.term, key });
  return key;
}

/** The read index of a leader that is the only voter, and so needs no round (R86). */
export function soleReadIndexOf(state: RaftState): Index | undefined {
  const isAlone = state.role === 'leader' && state.tracker.isSoleVoter(state.config.id);
  return isAlone && hasCommittedInTerm(state) ? state.log.commitIndex : undefined;
}

/** Confirms or queues another member's read. A non-leader drops it, and the sender retries. */
export function handleReadIndex(state: RaftState, message: ReadIndex): void {
  if (state.role !== 'leader') {
    mark('read asked of a member that does not lead');
    return;
  }
  // The member needs the commit index now (R16).
  const progress = state.tracker.progressOf(message.from);
  if (progress !== undefined) progress.isPassive = false;
  state.isAppendDue = true;
  if (!confirmsItself(state, message)) {
    take(state, message.key);
    return;
  }
  mark('read confirmed by its own request');
  answer(state, message.key, state.log.commitIndex);
}

/** Whether sender and leader are a quorum, so no round is needed. */
function confirmsItself(state: RaftState, { from, term }: ReadIndex): boolean {
  if (term !== state.term || !hasCommittedInTerm(state)) return false;
  return isQuorum(state.tracker.voters, (id) => id === from || id === state.config.id);
}

/** Completes a local read with the leader's response. */
export function handleReadIndexResponse(state: RaftState, message: ReadIndexResponse): void {
  const { id, incarnation } = state.config;
  const { key } = message;
  // The request predates a restart or a leader change (R82, R83).
  if (message.from !== state.leaderId || key.memberId !== id || key.incarnation !== incarnation) {
    mark('read answer to another key');
    return;
  }
  confirmAsked(state, key.counter, message.index);
}

/** Whether a round must begin: `beginRound` is called once per Ready, so it serves many reads. */
export function isRoundDue(state: RaftState): boolean {
  return state.leaderReads.waiting.length > 0 && hasCommittedInTerm(state);
}

/** Puts the waiting reads into a batch; returns whether heartbeats must carry its number now. */
export function beginRound(state: RaftState): boolean {
  assert(state.role === 'leader' && isRoundDue(state), 'a round is due at a leader');
  const reads = state.leaderReads;
  reads.lastBatch += 1;
  reads.rounds.push({
    number: reads.lastBatch,
    index: state.log.commitIndex,
    keys: reads.waiting,
  });
  reads.waiting = [];
  reads.acknowledged.set(state.config.id, reads.lastBatch);
  confirmRounds(state);
  return reads.rounds.length > 0;
}

/** Records that a member still followed this leader at batch n, which covers all up to n. */
export function noteReadAcknowledged(state: RaftState, message: HeartbeatResponse): void {
  const reads = state.leaderReads;
  if (message.readBatch > reads.lastBatch) {
    // A number that this leader never sent confirms nothing, whatever it is (R81, R93).
    mark('read acknowledgement of a number never sent');
    return;
  }
  if (message.readBatch <= (reads.acknowledged.get(message.from) ?? 0)) return;
  reads.acknowledged.set(message.from, message.readBatch);
  confirmRounds(state);
}

/**
 * Fails this member's reads after a leader change, including those confirmed in this turn but not
 * yet handed to the driver (R83).
 */
export function endAskedReads(state: RaftState): void {
  const { id, incarnation } = state.config;
  state.readStates = state.readStates.map(({ key }) => ({ kind: 'leaderChanged', key }));
  for (const counter of state.askedReads.open) {
    const key: ReadKey = { memberId: id, incarnation, counter };
    state.readStates.push({ kind: 'leaderChanged', key });
  }
  state.askedReads.open = [];
}

/** Whether an entry of this term is committed. Until then commitIndex may be stale (R80). */
export function hasCommittedInTerm(state: RaftState): boolean {
  return state.log.termAt(state.log.commitIndex) === state.term;
}

function take(state: RaftState, key: ReadKey): void {
  assert(state.role === 'leader', 'a leader takes reads');
  const { waiting } = state.leaderReads;
  if (waiting.length >= RAFT_LIMITS.pendingReadsMax) {
    mark('read dropped by a full queue');
    return;
  }
  if (!hasCommittedInTerm(state)) mark('read queued before first commit');
  waiting.push(key);
}

/** Completes the rounds that a quorum has confirmed, of both halves while joint (R53). */
export function confirmRounds(state: RaftState): void {
  const { rounds, acknowledged } = state.leaderReads;
  if (rounds.length === 0) return;
  const confirmed = quorumReached(state.tracker.voters, (id) => acknowledged.get(id));
  for (let batch = rounds[0]; batch !== undefined; batch = rounds[0]) {
    if (batch.number > confirmed) return;
    rounds.shift();
    for (const key of batch.keys) answer(state, key, batch.index);
  }
}

function answer(state: RaftState, key: ReadKey, index: Index): void {
  const { id } = state.config;
  if (key.memberId === id) confirmAsked(state, key.counter, index);
  else answerPeer(state, key.memberId, { key, index });
}

function answerPeer(
  state: RaftState,
  to: MemberId,
  read: { readonly key: ReadKey; readonly index: Index },
): void {
  const { id: from } = state.config;
  send(state, { kind: 'readIndexResponse', from, to, term: state.term, ...read });
}

/**
 * Confirms the read `counter` and all earlier ones, whose responses may be lost: an index that is
 * fresh enough for a later read is fresh enough for an earlier one.
 */
function confirmAsked(state: RaftState, counter: number, index: Index): void {
  const { open } = state.askedReads;
  if (!open.includes(counter)) {
    mark('read answer to another key');
    return;
  }
  const { id, incarnation } = state.config;
  for (let first = open[0]; first !== undefined && first <= counter; first = open[0]) {
    open.shift();
    const key: ReadKey = { memberId: id, incarnation, counter: first };
    state.readStates.push({ kind: 'confirmed', key, index });
  }
}
