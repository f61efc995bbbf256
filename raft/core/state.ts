/**
 * The whole mutable state of a member's core as one record. The rules are functions over it, one
 * file per subject; `step.ts` holds the control flow and `collect.ts` takes the work out.
 */
import { assert } from '../../base/assert';
import type { Random } from '../../base/ports/random';
import type { RaftConfig } from './config';
import { Inflights } from './inflights';
import type { Lineage } from './lineage';
import type { LogReader } from './log-reader';
import type { Message, Proposal, ReadKey } from './message';
import { electionTimeoutOf, type ElectionBackoff } from './election-backoff';
import { RaftLog } from './raft-log';
import type { ReadState, RetainedRead } from './ready';
import { Tracker } from './tracker';
import type { HardState, Index, MemberId, Role, SoftState, Term } from './types';

/** Reads of one round that share an index; confirmed together (Raft §6.4). */
export interface ReadBatch {
  /** Increases by 1 with each batch of a leader's term (R81). */
  readonly number: number;
  /** The commitIndex when the round began. */
  readonly index: Index;
  readonly keys: readonly ReadKey[];
}

/** Reads as a leader sees them: waiting for a first commit or a round, and in rounds. */
export interface LeaderReads {
  /** Not in a batch yet. */
  waiting: ReadKey[];
  /** Sent with heartbeats, in order of their numbers. */
  rounds: ReadBatch[];
  /** The number of the newest batch of this term; 0 before the first. */
  lastBatch: number;
  /** The highest number each member acknowledged in this term. */
  readonly acknowledged: Map<MemberId, number>;
}

/** The state of `pacing.ts`; reset at each change of role or term. */
export interface Pacing {
  /** A leader's phase, as of its last periodic heartbeat. */
  phase: 'active' | 'offering' | 'quiet';
  /** The end of the leader's log at that heartbeat. */
  lastIndex: Index | undefined;
  /** The members that have echoed `isQuiet` since. */
  readonly echoes: Set<MemberId>;
  /** A follower's remaining ticks before its election timeout starts to run. */
  graceTicks: number;
}

/** The pacing of a member that has just entered its role. */
export function newPacing(): Pacing {
  return { phase: 'active', lastIndex: undefined, echoes: new Set(), graceTicks: 0 };
}

/** This member's pending reads. All were sent to `leaderId`. */
export interface AskedReads {
  lastCounter: number;
  /** The counters of the pending reads, ascending. */
  open: number[];
}

/** A leadership transfer in progress (Raft §3.10); see `transfer.ts`. */
export interface Transfer {
  readonly targetId: MemberId;
  /** Ticks since it began. It is aborted after one election timeout. */
  ticks: number;
  /** Whether the target still needs entries, was sent `timeoutNow`, or has confirmed that. */
  stage: 'catchingUp' | 'told' | 'accepted';
  /** Forwarded proposals that came in the meantime. */
  readonly held: Proposal[];
}

/** The state of one member's core. `invariants.ts` lists its invariants. */
export interface RaftState extends ElectionBackoff {
  readonly config: RaftConfig;
  readonly random: Random;
  readonly log: Readonly<RaftLog>;
  readonly tracker: Readonly<Tracker>;
  /** Whether this id belongs to a removed member, and so cannot be reused (R56). */
  readonly isRemovedMember: (id: MemberId) => boolean;
  /** Whether this member is a learner only until it has caught up. `maxLearners` omits it (R58). */
  readonly isMeantToVote: (id: MemberId) => boolean;
  /** Whether this member has no clients (R16). */
  readonly isPassive: () => boolean;
  /** The driver can read the released entries after this index (R113). */
  readonly retainedIndex: () => number;
  /** Gets the start of each term that this member leads (R73). */
  readonly lineage: Lineage | undefined;

  term: Term;
  /** The term at startup. The member may have sent messages in it before the restart. */
  readonly startTerm: Term;
  /** The candidate that this member voted for in `term`. */
  vote: MemberId | undefined;
  role: Role;
  /** The leader of `term`, if known; a leader's own id. */
  leaderId: MemberId | undefined;

  /** Ticks since startup. */
  tickCount: number;
  /** Whether it has followed a leader or entered a new term since startup. */
  isSettled: boolean;
  /** Ticks since the last leader contact, election start or, on a leader, quorum check. */
  electionElapsed: number;
  heartbeatElapsed: number;
  /** In ticks; randomized again at every change of role or term (R11). */
  electionTimeout: number;
  pacing: Pacing;
  /** This pre-candidate campaigns because its connection to the leader closed (R14). */
  isAfterDisconnect: boolean;

  /** The last match index sent to the leader since its last heartbeat, if any. */
  toldMatch: Index | undefined;
  /** The highest commitIndex in a leader's append. It may be beyond this member's log. */
  heardCommitIndex: Index;

  /** No unapplied membership change exists at or below this index (R10). */
  searchedIndex: Index;

  /** Proposals of this leader's term that are not committed (R30). */
  uncommitted: Inflights;
  /**
   * While it is set a leader accepts no proposals (R12). Otherwise the target might never catch up.
   */
  transfer: Transfer | undefined;
  /** Where this leader's own term begins: everything before is inherited (R50). 0 otherwise. */
  termStartIndex: Index;
  /** The index of the last membership change that this leader appended (R51), or 0. */
  confChangeIndex: Index;
  leaderReads: LeaderReads;
  askedReads: AskedReads;

  /** Members that entered `snapshotting` since the last Ready. */
  snapshotsDue: MemberId[];
  retainedDue: RetainedRead[];
  /** Whether followers may need entries or a new commitIndex. */
  isAppendDue: boolean;
  messages: Message[];
  messagesAfterAppend: Message[];
  readStates: ReadState[];
  /** The values last handed out in a Ready. */
  handedHardState: HardState;
  handedSoftState: SoftState;
}

/** The inputs of {@link createState}. */
export interface StateOptions {
  readonly config: RaftConfig;
  readonly log: LogReader;
  readonly random: Random;
  readonly appliedIndex: Index;
  readonly isRemovedMember?: ((id: MemberId) => boolean) | undefined;
  readonly isMeantToVote?: ((id: MemberId) => boolean) | undefined;
  readonly isPassive?: (() => boolean) | undefined;
  readonly retainedIndex?: (() => number) | undefined;
  readonly lineage?: Lineage | undefined;
}

const EMPTY_HARD_STATE: HardState = { term: 0 as Term, vote: undefined, commitIndex: 0 as Index };

/** The state of a member that starts as a follower, after a restart too (Raft §3.8). */
export function createState(options: StateOptions): RaftState {
  const { config } = options;
  const { hardState = EMPTY_HARD_STATE, confState } = options.log.initialState();
  const log = new RaftLog({
    reader: options.log,
    commitIndex: hardState.commitIndex,
    appliedIndex: options.appliedIndex,
  });
  const term = startTerm(hardState, log);
  const state: RaftState = {
    config,
    random: options.random,
    log,
    tracker: new Tracker(confState, {
      countMax: config.maxInflightMessages,
      bytesMax: config.maxInflightBytes,
    }),
    isRemovedMember: options.isRemovedMember ?? (() => false),
    isMeantToVote: options.isMeantToVote ?? (() => false),
    isPassive: options.isPassive ?? (() => false),
    retainedIndex: options.retainedIndex ?? (() => Infinity),
    lineage: options.lineage,
    term,
    startTerm: term,
    vote: term === hardState.term ? hardState.vote : undefined,
    role: 'follower',
    leaderId: undefined,
    tickCount: 0,
    isSettled: false,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    electionTimeout: 1,
    pacing: newPacing(),
    isAfterDisconnect: false,
    toldMatch: undefined,
    heardCommitIndex: 0 as Index,
    failedElections: 0,
    hasHeardPeer: false,
    calmTicks: 0,
    slowLeaderTicks: 0,
    searchedIndex: 0 as Index,
    uncommitted: new Inflights({ countMax: Infinity, bytesMax: Infinity }),
    transfer: undefined,
    termStartIndex: 0 as Index,
    confChangeIndex: 0 as Index,
    leaderReads: { waiting: [], rounds: [], lastBatch: 0, acknowledged: new Map() },
    askedReads: { lastCounter: 0, open: [] },
    snapshotsDue: [],
    retainedDue: [],
    isAppendDue: false,
    messages: [],
    messagesAfterAppend: [],
    readStates: [],
    handedHardState: hardState,
    handedSoftState: { role: 'follower', leaderId: undefined },
  };
  drawElectionTimeout(state);
  return state;
}

/**
 * The stored term, or the snapshot's if that is later: a snapshot is installed before its term is
 * stored, and a crash may fall in between. Entering that term is safe, since any vote cast in it
 * would have been stored.
 */
function startTerm(hardState: HardState, log: RaftLog): Term {
  const { index, term } = log.lastPosition;
  assert(
    hardState.term >= term || index === log.firstIndex - 1,
    'no entry is of a later term than the member',
    { term: hardState.term, lastTerm: term },
  );
  return Math.max(hardState.term, term) as Term;
}

/**
 * Draws from [timeout, twice the timeout), so that members seldom campaign at once (Raft §3.4);
 * shorter for a sole voter and just after startup.
 */
export function drawElectionTimeout(state: RaftState): void {
  const least = electionTimeoutOf(state);
  state.electionTimeout = quickTimeoutOf(state) ?? least + state.random.below(least);
  assert(state.electionTimeout >= 1, 'a timeout takes a tick at least');
}

/** How many election timeouts the fast campaigning after startup lasts. */
const QUICK_TIMEOUTS = 4;

/**
 * Whether this member has just started and knows no leader. It then campaigns early and often,
 * since its peers may be starting too. Peers that have a leader ignore the pre-vote (R4, R6), so
 * the term does not rise needlessly.
 */
export function isStarting(state: RaftState): boolean {
  const { config, isSettled, tickCount } = state;
  const ticksMax = QUICK_TIMEOUTS * config.electionTimeoutTicks;
  return config.isFirstCampaignAtOnce && !isSettled && tickCount < ticksMax;
}

/** The shortened election timeout in ticks, or undefined if the normal one applies. */
function quickTimeoutOf(state: RaftState): number | undefined {
  const { config, tracker, tickCount, term } = state;
  const { heartbeatTicks, electionTimeoutTicks } = config;
  if (tracker.isSoleVoter(config.id)) return tickCount === 0 ? 1 : heartbeatTicks;
  const rank = tracker.voters.incoming.indexOf(config.id);
  if (rank < 0 || !isStarting(state)) return undefined;
  if (rank === 0 && term === 0 && tickCount === 0) return 1;
  // Long enough for an existing leader's heartbeat to arrive, and staggered by rank to avoid split
  // votes.
  return Math.min(heartbeatTicks * (1 + 2 * rank) + 1, electionTimeoutTicks);
}

/**
 * Queues a message. Those that promise something stored wait for the disk: votes and
 * acknowledgements (R1), and also `requestVote`, which claims a term and a log. A candidate that
 * lost both in a crash could otherwise run again in the same term with a shorter log, and count
 * votes that were granted to the longer one.
 */
export function send(state: RaftState, message: Message): void {
  assert(message.from === state.config.id, 'a member speaks for itself', { from: message.from });
  switch (message.kind) {
    case 'requestVote':
    case 'requestVoteResponse':
    case 'preVoteResponse':
    case 'appendEntriesResponse':
    case 'installSnapshotResponse':
      state.messagesAfterAppend.push(message);
      return;
    case 'preVote':
    case 'appendEntries':
    case 'heartbeat':
    case 'heartbeatResponse':
    case 'installSnapshot':
    case 'timeoutNow':
    case 'timeoutNowResponse':
    case 'readIndex':
    case 'readIndexResponse':
    case 'propose':
      assert(message.to !== state.config.id, 'only what waits for the disk goes to oneself', {
        kind: message.kind,
      });
      state.messages.push(message);
      return;
  }
}

/** The current term, vote and commitIndex. */
export function hardStateOf(state: RaftState): HardState {
  return { term: state.term, vote: state.vote, commitIndex: state.log.commitIndex };
}
