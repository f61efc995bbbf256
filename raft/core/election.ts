/**
 * Elections (Raft §3.4, §3.6.1) with PreVote (§9.6) and protection from disruptive servers
 * (§4.2.3). Messages reach these handlers after the term check in `step.ts`.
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
import { electionTimeoutOf } from './election-backoff';
import { isAtLeast, type Position } from './position';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles';
import { send, type RaftState } from './state';
import type { Index, MemberId, Term } from './types';

/** Batch size for scanning the log for unapplied membership changes. */
const SCAN_BYTES = 1024 * 1024;

/** Starts an election if this member is eligible (R10). */
export function campaign(state: RaftState): void {
  if (state.role === 'leader') return;
  if (!mayCampaign(state)) {
    // Forget the silent leader, so that this member can still vote for another candidate.
    if (state.leaderId !== undefined) becomeFollower(state, state.term, undefined);
    return;
  }
  if (state.config.isPreVoteOn) askPreVotes(state);
  else askVotes(state, { isTransfer: false });
}

/**
 * The connection from `id` is lost. If that is the leader, it has probably crashed: campaigns
 * without waiting for the timeout (R14). If it has not, the others still receive its heartbeats and
 * ignore the pre-vote (R6).
 */
export function handleDisconnect(state: RaftState, id: MemberId): void {
  if (state.role !== 'follower' || state.leaderId !== id) return;
  endQuiet(state);
  const { isPreVoteOn, isCheckQuorumOn } = state.config;
  if (!isPreVoteOn || !isCheckQuorumOn) return;
  mark('campaign after a disconnect');
  state.hasHeardPeer = false;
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
 * Starts an election at the leader's request, skipping PreVote (Raft §3.10). The caller has checked
 * {@link mayCampaign}.
 */
export function campaignForTransfer(state: RaftState): void {
  assert(state.role === 'follower', 'the leader asks a follower', { role: state.role });
  askVotes(state, { isTransfer: true });
}

/**
 * Whether this candidate's own vote is not durable yet (R2). If a sync takes longer than an
 * election timeout, restarting the campaign would only queue another write, and no campaign would
 * ever finish.
 */
export function waitsForOwnVote(state: RaftState): boolean {
  return state.role === 'candidate' && !state.tracker.hasVoteOf(state.config.id);
}

/**
 * Whether this member is eligible to campaign (R10). A member that may be outside the current
 * configuration could win under an obsolete one.
 */
export function mayCampaign(state: RaftState): boolean {
  if (!state.tracker.isVoter(state.config.id)) {
    mark('nonmember does not campaign');
    return false;
  }
  if (state.log.pendingSnapshot !== undefined) {
    // Its log and configuration are not durable until the snapshot is installed.
    mark('campaign waits for a snapshot');
    return false;
  }
  // As leader it would replace committed entries that it has lost.
  if (!reachesLostEnd(state, state.log.lastPosition)) return false;
  if (hasUnappliedConfChange(state)) {
    // It would request votes from an outdated configuration.
    mark('campaign waits for apply of a configuration change');
    return false;
  }
  return true;
}

/** Whether a log is as up to date as this member's was before it lost entries (R65). */
function reachesLostEnd({ config: { lostEnd } }: RaftState, last: Position): boolean {
  return lostEnd === undefined || isAtLeast(last, lostEnd);
}

/** Whether the candidate has every entry that this member may have helped to commit (R3). */
function isEligible(state: RaftState, { lastIndex, lastTerm }: PreVote | RequestVote): boolean {
  // A joiner is promoted only with a log (R58). If it is asked without one, it has lost that (R66).
  const isEmptyJoiner = !state.tracker.hasConfiguration && state.log.lastPosition.index === 0;
  if (isEmptyJoiner && state.config.isStrictReconfigOn) return false;
  const last = { index: lastIndex, term: lastTerm };
  return state.log.isUpToDate(last) && reachesLostEnd(state, last);
}

/** Whether the leader made contact within the minimum election timeout, which bars voting (R6). */
export function hearsLeader(state: RaftState): boolean {
  return (
    state.config.isCheckQuorumOn &&
    state.leaderId !== undefined &&
    state.electionElapsed < electionTimeoutOf(state)
  );
}

/** Replies whether it would vote, without voting (R4). Learners reply too (R9). */
export function handlePreVote(state: RaftState, message: PreVote): void {
  // The leader of an earlier term than the sender's may lack what the sender knows to be committed.
  const senderTerm = (message.term - 1) as Term;
  if (senderTerm > state.term && isNewCommit(state, message)) {
    becomeFollower(state, senderTerm, undefined);
  }
  learnCommit(state, message);
  if (state.isAfterDisconnect && message.term === state.term + 1) {
    if (outranks(state, message)) {
      // The sender may have ignored the first request, while it still had a leader.
      sendPreVote(state, message.from);
      return;
    }
    becomeFollower(state, state.term, undefined);
  }
  // A grant would tell the sender of a commit, but not of this term.
  const knowsLaterCommit = state.log.commitIndex > message.commitIndex;
  const isTermOpen =
    message.term > state.term || (mayVoteFor(state, message.from) && !knowsLaterCommit);
  const isGranted = isTermOpen && isEligible(state, message);
  send(state, {
    kind: 'preVoteResponse',
    from: state.config.id,
    to: message.from,
    term: isGranted ? message.term : state.term,
    isGranted,
    ...knownCommit(state),
  });
}

/**
 * Rejects a pre-vote for a past term. Dropping it could leave two members retrying forever (R4).
 */
export function refusePreVote(state: RaftState, { from: to }: PreVote): void {
  const { config, term } = state;
  const isGranted = false;
  const commit = knownCommit(state);
  send(state, { kind: 'preVoteResponse', from: config.id, to, term, isGranted, ...commit });
}

/** Votes at most once per term, and only for a log at least as up to date as its own (R3). */
export function handleRequestVote(state: RaftState, message: RequestVote): void {
  assert(message.term === state.term, 'a vote is asked in the own term', { term: message.term });
  learnCommit(state, message);
  const isGranted = mayVoteFor(state, message.from) && isEligible(state, message);
  if (isGranted) {
    // Another member became a candidate first, so abandon the pre-vote.
    if (state.role === 'preCandidate') becomeFollower(state, state.term, undefined);
    assert(state.role === 'follower', 'followers vote for others', { role: state.role });
    state.vote = message.from;
    // Give the candidate a full timeout to win.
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

/** Counts a pre-vote response; a majority starts the real election. */
export function handlePreVoteResponse(state: RaftState, message: PreVoteResponse): void {
  learnCommit(state, message);
  if (state.role !== 'preCandidate') return;
  // A grant carries the requested term. Ignore grants from earlier campaigns.
  if (message.isGranted && message.term !== state.term + 1) return;
  countPreVote(state, message.from, message.isGranted);
}

/** Counts a vote; a majority makes a leader. */
export function handleRequestVoteResponse(state: RaftState, message: RequestVoteResponse): void {
  learnCommit(state, message);
  if (state.role !== 'candidate') return;
  assert(message.term === state.term, 'a vote is of the own term', { term: message.term });
  // The vote requests leave only now (R1), so give their responses a full timeout.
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
  // Its own pre-vote needs no disk write, so it counts at once.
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
  // Sent to itself after the write, so that its own vote counts only once durable (R2).
  send(state, { kind: 'requestVoteResponse', from, to: from, term, isGranted: true, ...commit });
  for (const to of otherVoters(state)) {
    send(state, {
      kind: 'requestVote',
      from,
      to,
      term,
      lastIndex,
      lastTerm,
      isTransfer,
      ...commit,
    });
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

/** Whether this term's vote is still available or already went to `candidateId`. */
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
 * Adopts the sender's commit index if this log has that entry, in which case the logs match up to
 * it (Raft §3.5). Ends a campaign if this commits a membership change (R10).
 */
function learnCommit(state: RaftState, known: KnownCommit): void {
  if (!isNewCommit(state, known)) return;
  mark('commit learnt in an election');
  state.log.commitTo(known.commitIndex);
  if (state.role !== 'follower' && hasUnappliedConfChange(state)) {
    mark('campaign ended by a change learnt in it');
    becomeFollower(state, state.term, undefined);
  }
}

function isNewCommit({ role, log }: RaftState, { commitIndex, commitTerm }: KnownCommit): boolean {
  // A leader advances its commit index only by counting replicas.
  if (role === 'leader' || commitIndex <= log.commitIndex) return false;
  return log.holds({ index: commitIndex, term: commitTerm });
}

/**
 * Whether a membership change is committed but not applied, and so not in effect (R52). Entries are
 * scanned only once, since committed entries never change (R24).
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
