/**
 * Tracks this member's commands until they are applied, keyed by their request counter. Each
 * settles exactly once (S26):
 *
 *   a client's command --admission (R110)--> proposed, or rejected with the outcome none
 *   proposed --applied--> its result
 *   proposed --rejected, or fenced out by a later term--> certainly not applied: proposed again
 *   proposed --a snapshot of its term or a later one is installed--> outcome unknown
 *   proposed --deadline--> outcome unknown
 *   proposed, repeatable --its message to the leader may be lost--> outcome unknown, early
 *   waiting (certainly not in any log) --deadline--> the last rejection, outcome none
 *
 * A command that certainly will not be applied is retried until the deadline, so a leader change
 * only delays it. One that may be applied is never proposed twice (see `fenced-proposal.ts`).
 */
import type { KeelsonError } from '../../base/error';
import type { Cancel, Clock } from '../../base/ports/clock';
import { mark } from '../../base/mark';
import { Admission, type Demand, type Ticket } from '../../base/async/admission/admission';
import { raftError, type RaftError } from '../errors';
import type { ServiceErrors } from './failures';
import { withFence } from './fenced-proposal';
import type { Proposer } from './proposer';

const SWEEP_INTERVAL_MS = 50;
/** By then a proposal that did reach the leader is usually applied, and a dead leader replaced. */
const LOSS_GRACE_MS = 100;
/** A command may cross slow links at this rate before it times out, which is 10 kB/s. */
const TRANSIT_BYTES_PER_MS_MIN = 10;

export interface ProposalTrackerOptions extends ServiceErrors {
  readonly proposer: Proposer;
  readonly clock: Clock;
  /** The timeout of a request, including retries. */
  readonly deadlineMs: number;
  /** Whether a frame is crossing a slow link. Absent if the timeout is the caller's own. */
  readonly isInTransit?: (() => boolean) | undefined;
  /** Bounds the commands that wait for admission. By default only their timeout does. */
  readonly queuedBytesMax?: number | undefined;
}

/** Options for one tracked proposal. */
export interface TrackOptions {
  /** The client can safely send the command again, and prefers that to waiting for the deadline. */
  readonly isRepeatable?: boolean;
  /** Set for a client's command. The member's own commands never wait for admission. */
  readonly demand?: Demand | undefined;
}

interface Pending<Result> {
  readonly counter: number;
  /** The entry's data with the fence of `fence`. */
  data: Uint8Array;
  fence: number;
  readonly deadlineMs: number;
  readonly isRepeatable: boolean;
  /** When the current attempt counts as lost. */
  lostAtMs: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: KeelsonError) => void;
  /** The term it was proposed in; -1 while it is certainly in no log. */
  term: number;
  /** Why its last attempt was rejected. */
  refusal: RaftError | undefined;
  ticket: Ticket<Pending<Result>> | undefined;
  readonly trace: Demand['trace'];
}

const NO_LEADER = 'Proposal rejected: no leader';
const STALLED = 'Write rejected: earlier writes through this member are not being applied';
const NOT_OFFERED = -1;
/** The `term` of an applied proposal: later than any real one, so it is not proposed again. */
const APPLIED = Infinity;

/** Proposes commands, retries them when safe, and matches them with their results. */
export class ProposalTracker<Result> {
  readonly #options: ProposalTrackerOptions;
  /** In the order of their deadlines. */
  readonly #pending = new Map<number, Pending<Result>>();
  readonly #waiting = new Set<Pending<Result>>();
  readonly #maybeLost = new Set<Pending<Result>>();
  readonly #admission: Admission<Pending<Result>>;
  /** Where in the window the commands are that may be applied although no caller waits. */
  readonly #abandoned = new Map<number, { readonly position: number }>();
  /** The overload error, shared by all rejections between two sweeps: a stack trace is costly. */
  #overloaded: KeelsonError | undefined;
  #lastCounter = 0;
  #failed = 0;
  #appliedTerm = 0;
  #cancelSweep: Cancel | undefined;
  #stopped: KeelsonError | undefined;
  readonly #stopListening: () => void;

  constructor(options: ProposalTrackerOptions) {
    this.#options = options;
    this.#admission = new Admission({
      clock: options.clock,
      timeoutMs: options.deadlineMs,
      queuedBytesMax: options.queuedBytesMax ?? Infinity,
      propose: (pending) => this.#offer(pending),
      reject: (pending) => this.#giveUp(pending, this.#notAdmitted()),
    });
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#offerWaiting());
  }

  /** The number of pending commands. */
  get size(): number {
    return this.#pending.size;
  }

  /** How many were given up without the result of applying them. */
  get failed(): number {
    return this.#failed;
  }

  /** Replicates the data that `encode` returns, and resolves with the result of applying it. */
  track(
    encode: (fence: number, counter: number) => Uint8Array,
    { isRepeatable = false, demand }: TrackOptions = {},
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#stopped !== undefined) {
        reject(this.#stopped);
        return;
      }
      const { clock, deadlineMs } = this.#options;
      const counter = ++this.#lastCounter;
      const fence = this.#fence();
      const nowMs = clock.monotonicMs();
      const pending: Pending<Result> = {
        counter,
        data: encode(fence, counter),
        fence,
        deadlineMs: nowMs + deadlineMs,
        isRepeatable,
        lostAtMs: Infinity,
        resolve,
        reject,
        term: NOT_OFFERED,
        refusal: undefined,
        ticket: undefined,
        trace: demand?.trace,
      };
      pending.trace?.enter('admission', nowMs);
      this.#pending.set(counter, pending);
      if (demand === undefined) this.#offer(pending);
      else pending.ticket = this.#admission.offer(pending, pending.data.length, demand, nowMs);
      this.#sweepLater();
    });
  }

  /** Tells the trace of request `counter` when the apply of its batch began. */
  applying(counter: number, sinceMs: number): void {
    this.#pending.get(counter)?.trace?.enter('apply', sinceMs);
  }

  /** An entry with request `counter` of this member was applied. */
  resolve(counter: number, result: Result): void {
    this.#makeRoom(counter);
    this.#take(counter)?.resolve(result);
  }

  /** The state machine rejected the entry with request `counter` of this member. */
  reject(counter: number, error: KeelsonError): void {
    this.#makeRoom(counter);
    this.#take(counter)?.reject(error);
  }

  /** Request `counter` was applied, but is settled later. Its deadline still holds. */
  withhold(counter: number): void {
    const pending = this.#pending.get(counter);
    if (pending !== undefined) pending.term = APPLIED;
    this.#makeRoom(counter);
  }

  /** Stops retrying request `counter`, and never settles it. Returns whether it may take effect. */
  withdraw(counter: number): boolean {
    return this.#take(counter)?.term !== NOT_OFFERED;
  }

  /** Request `counter`, proposed in `term`, entered the log in a later term and is retried. */
  fencedOut(counter: number, term: number): void {
    const pending = this.#pending.get(counter);
    if (pending?.term === term) this.#offer(pending);
  }

  /** Entries of `term` are being applied, so pending proposals of earlier terms never will be. */
  termApplied(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    this.#admission.restart();
    for (const pending of [...this.#pending.values()]) {
      if (pending.term !== NOT_OFFERED && pending.term < term) this.#offer(pending);
    }
  }

  /**
   * A snapshot that ends in `term` has replaced the state. Proposals up to that term may or may not
   * be in it, so their outcome is unknown. Later ones are not in it.
   */
  installed(term: number): void {
    for (const pending of [...this.#pending.values()]) {
      if (pending.term === NOT_OFFERED || pending.term > term) continue;
      mark('proposal lost in a snapshot');
      this.#giveUp(pending, this.#unknown('a snapshot replaced the log entries'));
    }
    this.termApplied(term);
  }

  /** Messages to member `id` were dropped. If it leads, forwarded proposals may be among them. */
  messagesLost(id: string): void {
    const { proposer, clock } = this.#options;
    if (proposer.leadership().leaderId !== id) return;
    const lostAtMs = clock.monotonicMs() + LOSS_GRACE_MS;
    for (const pending of this.#pending.values()) {
      if (!pending.isRepeatable || pending.term === NOT_OFFERED) continue;
      pending.lostAtMs = Math.min(pending.lostAtMs, lostAtMs);
      this.#maybeLost.add(pending);
    }
  }

  /** Rejects all pending commands, since this member applies no more entries. */
  stop(): void {
    this.#stopped ??= this.#options.createError(
      'stopped',
      'Write rejected: the member is shutting down',
    );
    this.#stopListening();
    this.#cancelSweep?.();
    for (const pending of this.#pending.values()) {
      this.#remove(pending);
      pending.reject(
        pending.term === NOT_OFFERED ? this.#stopped : this.#unknown('the member is shutting down'),
      );
    }
  }

  #offer(pending: Pending<Result>): void {
    const { proposer } = this.#options;
    this.#waiting.delete(pending);
    pending.lostAtMs = Infinity;
    const leadership = proposer.leadership();
    pending.trace?.enter(leadership.leaderId === undefined ? 'election' : 'consensus');
    if (leadership.leaderId === undefined) {
      this.#wait(pending, raftError('RAFT_NO_LEADER', NO_LEADER));
      return;
    }
    const term = this.#fence();
    if (pending.fence !== term) {
      pending.data = withFence(pending.data, term);
      pending.fence = term;
    }
    pending.term = term;
    pending.refusal = undefined;
    proposer.offer(pending.data, (refusal) => {
      // Later, because the admission or the node may be in the middle of a call.
      if (refusal) void Promise.resolve().then(() => this.#refused(pending, term, refusal));
    });
  }

  /**
   * The term to fence a proposal with. Below the applied term, it would certainly be fenced out.
   */
  #fence(): number {
    return Math.max(this.#options.proposer.leadership().term, this.#appliedTerm);
  }

  #refused(pending: Pending<Result>, term: number, error: RaftError): void {
    // A rejection says nothing about later attempts.
    if (pending.term !== term || this.#pending.get(pending.counter) !== pending) return;
    // A full disk lasts, and the client may find a member that has space.
    if (error.code === 'RAFT_NO_SPACE' && pending.ticket !== undefined) {
      this.#makeRoom(pending.counter);
      this.#giveUp(pending, this.#options.convertError(error));
    } else this.#wait(pending, error);
  }

  #wait(pending: Pending<Result>, refusal: RaftError): void {
    pending.term = NOT_OFFERED;
    pending.refusal = refusal;
    this.#waiting.add(pending);
  }

  #offerWaiting(): void {
    for (const pending of [...this.#waiting]) this.#offer(pending);
  }

  #sweepLater(): void {
    if (this.#cancelSweep !== undefined || this.#pending.size === 0) return;
    this.#cancelSweep = this.#options.clock.after(SWEEP_INTERVAL_MS, () => {
      this.#cancelSweep = undefined;
      const nowMs = this.#options.clock.monotonicMs();
      this.#overloaded = undefined;
      this.#expire(nowMs);
      this.#offerWaiting();
      this.#admission.tick(nowMs);
      for (const [counter, ticket] of this.#abandoned) {
        if (!this.#admission.isInFlight(ticket)) this.#abandoned.delete(counter);
      }
      this.#sweepLater();
    });
  }

  #expire(nowMs: number): void {
    for (const pending of this.#maybeLost) {
      if (pending.lostAtMs > nowMs || pending.term === NOT_OFFERED) continue;
      this.#giveUp(pending, this.#unknown('the connection to the leader was interrupted'));
    }
    for (const pending of this.#pending.values()) {
      if (pending.deadlineMs > nowMs) break;
      if (pending.term === NOT_OFFERED) this.#giveUp(pending, this.#notAdmitted(pending.refusal));
      else if (!this.#mayBeInTransit(pending, nowMs))
        this.#giveUp(pending, this.#unknown('timed out waiting for it to be applied'));
    }
  }

  /** After a timeout, a client sends the command again, and each copy delays the next (N8). */
  #mayBeInTransit({ data, deadlineMs }: Pending<Result>, nowMs: number): boolean {
    const lastMs = deadlineMs + data.length / TRANSIT_BYTES_PER_MS_MIN;
    return nowMs < lastMs && this.#options.isInTransit?.() === true;
  }

  /** The error for a command that is in no log: its last rejection, or what blocks earlier ones. */
  #notAdmitted(refusal = this.#waiting.values().next().value?.refusal): KeelsonError {
    const { proposer, createError, convertError } = this.#options;
    if (refusal !== undefined) return convertError(refusal);
    if (proposer.leadership().leaderId === undefined) return createError('noLeader', NO_LEADER);
    // Unlike an overload, this makes a client try another member.
    if (this.#admission.isStalled) return createError('stalled', STALLED);
    const message = 'Write rejected: too many requests are waiting, so it would not finish in time';
    return (this.#overloaded ??= createError('overloaded', message));
  }

  #giveUp(pending: Pending<Result>, reason: KeelsonError): void {
    this.#failed += 1;
    this.#remove(pending);
    pending.reject(reason);
  }

  /** Removes and returns a pending command; undefined if its deadline has passed. */
  #take(counter: number): Pending<Result> | undefined {
    const pending = this.#pending.get(counter);
    if (pending !== undefined) this.#remove(pending);
    return pending;
  }

  #makeRoom(counter: number): void {
    const ticket = this.#pending.get(counter)?.ticket ?? this.#abandoned.get(counter);
    if (ticket !== undefined) this.#admission.applied(ticket);
  }

  #unknown(condition: string): KeelsonError {
    return this.#options.createError('unknownOutcome', `Write outcome unknown: ${condition}`);
  }

  #remove(pending: Pending<Result>): void {
    this.#pending.delete(pending.counter);
    this.#waiting.delete(pending);
    this.#maybeLost.delete(pending);
    const { counter, ticket } = pending;
    if (ticket === undefined) return;
    this.#admission.withdraw(ticket);
    if (this.#admission.isInFlight(ticket))
      this.#abandoned.set(counter, { position: ticket.position });
  }
}
