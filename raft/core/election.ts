/**
 * Elections (Raft §3.4, §3.6.1) with PreVote (§9.6) and the refusal of votes while a leader is
 * heard (§4.2.3). The term gate has been passed, see `step.ts`.
 */
import { assert, assertNever } from '../../base/assert';
import { mark } from '../../base/mark';
import type {
  KnownCommit,
  PreVote,
  PreVoteResponse,
  RequestVote,
  RequestVoteResponse,
} from './message';
import { endQuiet } from './pacing';
import { electionTimeoutOf } from './patience';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles';
import { send, type RaftState } from './state';
import type { Index, MemberId, Term } from './types';

/** Entries looked at in one piece when searching for unapplied changes. */
const SCAN_BYTES = 1024 * 1024;

/** Begins an election if this member may stand (R10). */
export function campaign(state: RaftState): void {
  if (state.role === 'leader') return;
  if (!mayCampaign(state)) {
    // Its vote may be needed all the same: it must not refuse it for a leader that fell silent.
    if (state.leaderId !== undefined) becomeFollower(state, state.term, undefined);
    return;
  }
  if (state.config.isPreVoteOn) askPreVotes(state);
  else askVotes(state, { isTransfer: false });
}

/**
 * The connection from `id` is lost. If that is the leader, it has probably crashed: campaigns
 * without waiting for the timeout (R14). If it has not, the others still hear it and ignore the
 * pre-vote (R6). A promise not to vote binds this member's own vote too (R84).
 */
export function handleDisconnect(state: RaftState, id: MemberId): void {
  if (state.role !== 'follower' || state.leaderId !== id) return;
  endQuiet(state);
  const { isPreVoteOn, isCheckQuorumOn } = state.config;
  if (!isPreVoteOn || !isCheckQuorumOn || state.noVoteTicks > 0) return;
  mark('campaign after a disconnect');
  state.isAnybodyHeard = false;
  campaign(state);
  state.isAfterDisconnect = isPreCandidate(state);
}

function isPreCandidate(state: RaftState): boolean {
  return state.role === 'preCandidate';
}

/**
 * All followers see a crash at the same moment, and would split the vote. So the better log
 * proceeds, or the lower id among equal ones. This holds for one attempt: if the preferred member
 * cannot win, random timeouts decide.
 */
function outranks({ log, config }: RaftState, { from, lastIndex, lastTerm }: PreVote): boolean {
  const own = log.lastPosition;
  if (own.index === lastIndex && own.term === lastTerm) return config.id < from;
  return !log.isUpToDate({ index: lastIndex, term: lastTerm });
}

/**
 * Begins an election on the wish of the leader (Raft §3.10): nobody has to be asked first whether
 * one is due. The caller has checked {@link mayCampaign}.
 */
export function campaignForTransfer(state: RaftState): void {
  assert(state.role === 'follower', 'the leader asks a follower', { role: state.role });
  askVotes(state, { isTransfer: true });
}

/**
 * Whether this candidate's own vote is not durable yet (R2). On a disk that takes longer for it
 * than an election timeout, beginning anew would only put one more write before the one that the
 * campaign waits for, for ever.
 */
export function waitsForOwnVote(state: RaftState): boolean {
  return state.role === 'candidate' && !state.tracker.hasVoteOf(state.config.id);
}

/** Whether this member may stand at all (R10). */
export function mayCampaign(state: RaftState): boolean {
  if (!state.tracker.isVoter(state.config.id)) {
    mark('nonmember does not campaign');
    return false;
  }
  if (state.log.pendingSnapshot !== undefined) {
    // Its log and configuration are not there yet, as far as a crash is concerned.
    mark('campaign waits for a snapshot');
    return false;
  }
  if (hasUnappliedConfChange(state)) {
    // It would ask the members of a configuration that is over.
    mark('campaign waits for apply of a configuration change');
    return false;
  }
  return true;
}

/** Whether a lease of the present leader forbids to vote: heard within the minimum timeout (R6). */
export function hearsLeader(state: RaftState): boolean {
  return (
    state.config.isCheckQuorumOn &&
    state.leaderId !== undefined &&
    state.electionElapsed < electionTimeoutOf(state)
  );
}

/** Answers whether it would vote; changes nothing durable (R4). Learners answer too (R9). */
export function handlePreVote(state: RaftState, message: PreVote): void {
  learnCommit(state, message);
  if (state.isAfterDisconnect && message.term === state.term + 1) {
    if (outranks(state, message)) {
      // The sender may have ignored the first request, while it still had a leader.
      sendPreVote(state, message.from);
      return;
    }
    becomeFollower(state, state.term, undefined);
  }
  const isGranted =
    (message.term > state.term || mayVoteFor(state, message.from)) &&
    state.log.isUpToDate({ index: message.lastIndex, term: message.lastTerm });
  send(state, {
    kind: 'preVoteResponse',
    from: state.config.id,
    to: message.from,
    term: isGranted ? message.term : state.term,
    isGranted,
    ...knownCommit(state),
  });
}

/** Answers a pre-vote for a term that is over: if it were dropped, two could ask for ever (R4). */
export function refusePreVote(state: RaftState, { from: to }: PreVote): void {
  const { config, term } = state;
  const isGranted = false;
  const commit = knownCommit(state);
  send(state, { kind: 'preVoteResponse', from: config.id, to, term, isGranted, ...commit });
}

/** Votes at most once a term, and only for a log that has all this one has (R3). */
export function handleRequestVote(state: RaftState, message: RequestVote): void {
  assert(message.term === state.term, 'a vote is asked in the own term', { term: message.term });
  learnCommit(state, message);
  const isGranted =
    mayVoteFor(state, message.from) &&
    state.log.isUpToDate({ index: message.lastIndex, term: message.lastTerm });
  if (isGranted) {
    // What it was asking itself is settled: somebody else was first.
    if (state.role === 'preCandidate') becomeFollower(state, state.term, undefined);
    assert(state.role === 'follower', 'followers vote for others', { role: state.role });
    state.vote = message.from;
    // A voter lets the one it voted for begin.
    state.electionElapsed = 0;
  }
  send(state, {
    kind: 'requestVoteResponse',
    from: state.config.id,
    to: message.from,
    term: state.term,
    isGranted,
    ...knownCommit(state),
  });
}

/** Counts an answer to the pre-vote; a majority opens the election proper. */
export function handlePreVoteResponse(state: RaftState, message: PreVoteResponse): void {
  learnCommit(state, message);
  if (state.role !== 'preCandidate') return;
  // A grant carries the term asked for: one of an earlier campaign counts no more.
  if (message.isGranted && message.term !== state.term + 1) return;
  countPreVote(state, message.from, message.isGranted);
}

/** Counts a vote; a majority makes a leader. */
export function handleRequestVoteResponse(state: RaftState, message: RequestVoteResponse): void {
  learnCommit(state, message);
  if (state.role !== 'candidate') return;
  assert(message.term === state.term, 'a vote is of the own term', { term: message.term });
  // Only now could anybody else hear of the campaign (R1): their answers have a whole timeout.
  if (message.from === state.config.id) state.electionElapsed = 0;
  const result = state.tracker.recordVote(message.from, message.isGranted);
  switch (result) {
    case 'won':
      becomeLeader(state);
      return;
    case 'lost':
      becomeFollower(state, state.term, undefined);
      return;
    case 'pending':
      return;
    default:
      assertNever(result);
  }
}

function askPreVotes(state: RaftState): void {
  becomePreCandidate(state);
  // Its own answer changes nothing durable, so it counts at once.
  countPreVote(state, state.config.id, true);
  if (state.role !== 'preCandidate') return;
  for (const to of otherVoters(state)) sendPreVote(state, to);
}

function sendPreVote(state: RaftState, to: MemberId): void {
  const { index: lastIndex, term: lastTerm } = state.log.lastPosition;
  const from = state.config.id;
  const term = (state.term + 1) as Term;
  send(state, { kind: 'preVote', from, to, term, lastIndex, lastTerm, ...knownCommit(state) });
}

function askVotes(state: RaftState, { isTransfer }: { readonly isTransfer: boolean }): void {
  becomeCandidate(state);
  const { index: lastIndex, term: lastTerm } = state.log.lastPosition;
  const { term } = state;
  const from = state.config.id;
  const commit = knownCommit(state);
  // To itself, after the write: the own vote counts when it is durable (R2).
  send(state, { kind: 'requestVoteResponse', from, to: from, term, isGranted: true, ...commit });
  for (const to of otherVoters(state)) {
    const last = { lastIndex, lastTerm };
    send(state, { kind: 'requestVote', from, to, term, ...last, isTransfer, ...commit });
  }
}

function countPreVote(state: RaftState, id: MemberId, isGranted: boolean): void {
  const result = state.tracker.recordVote(id, isGranted);
  switch (result) {
    case 'won':
      askVotes(state, { isTransfer: false });
      return;
    case 'lost':
      becomeFollower(state, state.term, undefined);
      return;
    case 'pending':
      return;
    default:
      assertNever(result);
  }
}

/** Whether the vote of this term is free for, or given to, `candidateId`. */
function mayVoteFor(state: RaftState, candidateId: MemberId): boolean {
  if (state.vote !== undefined) return state.vote === candidateId;
  return state.leaderId === undefined;
}

function otherVoters(state: RaftState): readonly MemberId[] {
  return state.tracker.memberIds.filter(
    (id) => id !== state.config.id && state.tracker.isVoter(id),
  );
}

function knownCommit({ log }: RaftState): KnownCommit {
  const commitTerm = log.termAt(log.commitIndex);
  assert(commitTerm !== undefined, 'the term of commitIndex is known', { index: log.commitIndex });
  return { commitIndex: log.commitIndex, commitTerm };
}

/**
 * Takes over what another member knows to be committed, if this log has it: then both agree up to
 * there (Raft §3.5). A campaign ends by it if a change of the membership is among it (R10).
 */
function learnCommit(state: RaftState, { commitIndex, commitTerm }: KnownCommit): void {
  const { log } = state;
  // A leader commits by counting; what it knows is the newest anyway, as soon as it may act on it.
  if (state.role === 'leader' || commitIndex <= log.commitIndex) return;
  if (!log.holds({ index: commitIndex, term: commitTerm })) return;
  mark('commit learnt in an election');
  log.commitTo(commitIndex);
  if (state.role !== 'follower' && hasUnappliedConfChange(state)) {
    mark('campaign ended by a change learnt in it');
    becomeFollower(state, state.term, undefined);
  }
}

/**
 * Whether there are committed changes that are not applied: they take effect when applied (R52).
 * What was searched is not searched again, since nothing committed ever changes (R24).
 */
function hasUnappliedConfChange(state: RaftState): boolean {
  const { log } = state;
  const end = (log.commitIndex + 1) as Index;
  let from = (Math.max(log.appliedIndex, state.searchedIndex) + 1) as Index;
  while (from < end) {
    const entries = log.entries(from, end, SCAN_BYTES);
    assert(entries.length > 0, 'a range of the log is not empty', { from });
    const change = entries.find((entry) => entry.kind === 'confChange');
    state.searchedIndex = ((change?.index ?? from + entries.length) - 1) as Index;
    if (change !== undefined) return true;
    from = (from + entries.length) as Index;
  }
  return false;
}
