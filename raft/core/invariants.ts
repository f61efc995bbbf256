/**
 * All invariants of the core's states and transitions. The cheap checks run before each Ready is
 * handed out and when a message changes term, vote or leader. Tests and the simulator run them
 * after every call. `verifyState` reads the whole log and is for those alone.
 */
import { assert, InvariantError } from '../../base/assert';
import type { RaftState } from './state';
import type { Index, MemberId, Role, Term } from './types';

/** The fields of a state that are compared with the next state. */
export interface StateMemory {
  readonly term: Term;
  readonly vote: MemberId | undefined;
  readonly role: Role;
  readonly leaderId: MemberId | undefined;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
}

/** Copies the fields that {@link checkDelta} compares. */
export function remember(state: RaftState): StateMemory {
  const { term, vote, role, leaderId, log } = state;
  const { commitIndex, appliedIndex, lastIndex } = log;
  return { term, vote, role, leaderId, commitIndex, appliedIndex, lastIndex };
}

/** Checks one state, in constant time plus a leader's members. Builds details only on failure. */
export function checkState(state: RaftState): void {
  const broken = brokenInLog(state) ?? brokenInRole(state);
  if (broken !== undefined) {
    const { stableIndex, applyingIndex } = state.log;
    const { id } = state.config;
    throw new InvariantError(broken, { id, ...remember(state), stableIndex, applyingIndex });
  }
  if (state.role === 'leader') checkLeader(state);
}

/** Checks the transition between two states of a running member, any number of calls apart. */
export function checkDelta(before: StateMemory, after: StateMemory): void {
  const broken = brokenBetween(before, after);
  if (broken === undefined) return;
  throw new InvariantError(broken, { ...after, before: JSON.stringify(before) });
}

function brokenInLog({ log, term }: RaftState): string | undefined {
  const { appliedIndex, applyingIndex, commitIndex, stableIndex, lastIndex } = log;
  if (!(appliedIndex <= applyingIndex && applyingIndex <= Math.min(commitIndex, stableIndex))) {
    return 'apply has only what is committed and durable (R28)';
  }
  if (commitIndex > lastIndex) return 'what is committed is in the log';
  if (stableIndex > lastIndex) return 'what is durable is in the log';
  return log.lastPosition.term <= term ? undefined : 'no entry is of a later term than its member';
}

function brokenInRole(state: RaftState): string | undefined {
  const { role, leaderId, vote, transfer, leaderReads } = state;
  const { id } = state.config;
  if (role !== 'leader' && leaderReads.waiting.length + leaderReads.rounds.length > 0) {
    return 'only a leader holds reads';
  }
  if (transfer !== undefined && (role !== 'leader' || transfer.targetId === id)) {
    return 'only a leader hands over, to another member (R12)';
  }
  if (leaderId === undefined && state.askedReads.open.length > 0) {
    return 'no read waits without a leader (R83)';
  }
  switch (role) {
    case 'leader':
      return leaderId === id && vote === id ? undefined : 'a leader knows that it leads';
    case 'candidate':
      return leaderId === undefined && vote === id ? undefined : 'a candidate votes for itself';
    case 'preCandidate':
      return leaderId === undefined ? undefined : 'a pre-candidate has no leader (R5)';
    case 'follower':
      return leaderId !== id ? undefined : 'a follower does not lead';
  }
}

function brokenBetween(before: StateMemory, after: StateMemory): string | undefined {
  if (after.term < before.term) return 'the term never falls';
  if (after.commitIndex < before.commitIndex) return 'commitIndex never falls';
  if (after.appliedIndex < before.appliedIndex) return 'appliedIndex never falls';
  if (after.term > before.term) return undefined;
  const { vote, leaderId } = before;
  if (vote !== undefined && after.vote !== vote) return 'a vote is given once a term (R1)';
  if (leaderId !== undefined && after.leaderId !== undefined && after.leaderId !== leaderId) {
    return 'a term has one leader (R13)';
  }
  if (before.role !== 'leader') return undefined;
  // It may be a pre-candidate by now: `becomePreCandidate` asserts that it stepped down first.
  if (after.role === 'candidate') return 'a leader stays or steps down';
  const isTruncated = after.role === 'leader' && after.lastIndex < before.lastIndex;
  return isTruncated ? 'a leader never truncates its log (Raft §3.5)' : undefined;
}

/**
 * Checks the whole log: contiguous, terms never decreasing (Raft figure 3.2). Linear in its length.
 */
export function verifyState(state: RaftState): void {
  checkState(state);
  const { log } = state;
  let term = log.termAt((log.firstIndex - 1) as Index) ?? (0 as Term);
  for (let index = log.firstIndex; index <= log.lastIndex; index = (index + 1) as Index) {
    const own = log.termAt(index);
    assert(own !== undefined && own >= term, 'terms do not fall along the log', { index });
    term = own;
  }
}

function checkLeader(state: RaftState): void {
  const { lastIndex } = state.log;
  for (const id of state.tracker.memberIds) {
    const progress = state.tracker.progressOf(id);
    if (progress === undefined) throw new InvariantError('every member has a progress', { id });
    const { match, next, sentIndex } = progress;
    if (match < 0 || match >= next || match > sentIndex || next > lastIndex + 1) {
      throw new InvariantError('0 <= match < next (R25), match <= sentIndex, next in reach', {
        id,
        match,
        next,
        sentIndex,
        lastIndex,
      });
    }
  }
}
