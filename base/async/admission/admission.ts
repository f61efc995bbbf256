/**
 * Decides when a client's write is proposed (R110). Without that, an overloaded cluster applies
 * every write after its timeout, and so acknowledges none.
 *
 *   write --the window has room, and nothing waits--> proposed
 *   write --it would miss its timeout, or the queue is full--> rejected at once
 *   write --otherwise--> queued --its turn--> proposed, or rejected if too little time is left
 *
 * A rejected write is in no log. Waiting is preferred to rejecting: it costs no CPU, whereas a
 * rejected client sends its bytes again, and a burst that ends in time succeeds as a whole.
 *
 * A member admits the writes of all its clients. keelson's own client also admits its own before it
 * sends them, so that its pings and renewals do not wait behind them on its connection.
 */
import { backoff } from '../../backoff';
import type { Clock } from '../../ports/clock';
import { FairQueue, type Place } from '../fair-queue';
import { ProposalWindow } from './proposal-window';

/** What a write costs beside its data, in bytes that take as long to replicate and apply. */
const OVERHEAD_BYTES = 2 * 1024;
/** The rate is the mean over this part of the timeout, all of it with a queue. */
const PERIOD_SHARE = 1 / 2;
/** This part without progress is a stall, such as a failover. It says nothing about the rate. */
const STALL_SHARE = 1 / 6;
/** A write is queued if it should finish within this part of its timeout. The rate varies. */
const TIMEOUT_SHARE = 0.8;
/** A full queue still takes a write if no more than this part of it would be served first. */
const FULL_SHARE = 1 / 16;
/** The pause after a rejection further on. It doubles until a write succeeds. */
const BACKOFF_MS = { first: 100, max: 2_000 } as const;

/** Who sends a write, and how long that client waits. */
export interface Demand {
  /** Writes of one flow keep their order, and all flows get equal shares. Any key of a `Map`. */
  readonly flow: unknown;
  /** Counts only if it is shorter than the member's own timeout. */
  readonly timeoutMs?: number | undefined;
  /** Is told when the write reaches each stage. */
  readonly trace?:
    | { enter(stage: 'admission' | 'election' | 'consensus' | 'apply', atMs?: number): void }
    | undefined;
}

/** One write's way through admission. */
export interface Ticket<Write> {
  readonly write: Write;
  readonly cost: number;
  readonly arrivedMs: number;
  readonly timeoutMs: number;
  place: Place<Ticket<Write>> | undefined;
  /** In the window; 0 until it is proposed. */
  position: number;
}

/** The limits and callbacks of an {@link Admission}. */
export interface AdmissionOptions<Write> {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** With more than this queued, only the writes of quiet clients are taken. */
  readonly queuedBytesMax: number;
  readonly propose: (write: Write) => void;
  readonly reject: (write: Write) => void;
}

interface Progress {
  readonly atMs: number;
  readonly done: number;
}

const SETTLED = Promise.resolve();

/** The window and the queue of one member or client. */
export class Admission<Write> {
  readonly #options: AdmissionOptions<Write>;
  readonly #window = new ProposalWindow();
  readonly #queue = new FairQueue<Ticket<Write>>();
  /** The window's progress since the queue was last empty, for one period. Oldest first. */
  #progress: Progress[] = [];
  #lastProgress: Progress = { atMs: 0, done: 0 };
  /** Infinity until it is measured. */
  #bytesPerMs = Infinity;
  #pauses = 0;
  #pausedUntilMs = -Infinity;
  #isDrainDue = false;
  readonly #now: () => number;

  constructor(options: AdmissionOptions<Write>) {
    this.#options = options;
    this.#now = () => options.clock.monotonicMs();
  }

  /** Whether writes have waited for long without any being applied. */
  get isStalled(): boolean {
    const { atMs, done } = this.#lastProgress;
    return (
      done === this.#window.done && this.#now() - atMs >= STALL_SHARE * this.#options.timeoutMs
    );
  }

  /** Proposes, queues or rejects a write. The callback may run before this returns. */
  offer(write: Write, bytes: number, demand: Demand, nowMs: number): Ticket<Write> {
    const timeoutMs = Math.min(demand.timeoutMs ?? Infinity, this.#options.timeoutMs);
    const cost = bytes + OVERHEAD_BYTES;
    const ticket: Ticket<Write> = {
      write,
      cost,
      arrivedMs: nowMs,
      timeoutMs,
      place: undefined,
      position: 0,
    };
    // An idle window takes anything, or an outdated delay would never be measured again.
    if (timeoutMs < this.#window.delayMs && this.#window.isBusy(nowMs)) this.#options.reject(write);
    else if (this.#queue.isEmpty && this.#hasRoom(nowMs)) this.#propose(ticket, nowMs);
    else if (this.#mayWait(ticket, demand.flow)) {
      ticket.place = this.#queue.push(demand.flow, cost, ticket);
    } else this.#options.reject(write);
    return ticket;
  }

  /** The write was applied, which makes room for others. */
  applied({ position }: Pick<Ticket<Write>, 'position'>): void {
    this.#window.applied(position, this.#now);
    this.#pauses = 0;
    this.#drainSoon();
  }

  /** Whether the write was proposed, and still takes room in the window. */
  isInFlight({ position }: Pick<Ticket<Write>, 'position'>): boolean {
    return position > this.#window.done;
  }

  /** The next stage has rejected a write for overload. Pauses, since sending to it costs it CPU. */
  backOff(): void {
    const nowMs = this.#now();
    if (nowMs < this.#pausedUntilMs) return;
    this.#pausedUntilMs = nowMs + backoff(BACKOFF_MS, this.#pauses++);
  }

  /** The write must not be proposed any more. */
  withdraw({ place }: Ticket<Write>): void {
    if (place !== undefined) this.#queue.remove(place);
  }

  /** Forgets what is in flight, and the rate, as when a new term begins. */
  restart(): void {
    this.#window.clear();
    this.#forgetRate();
    this.#drainSoon();
  }

  /** Call it several times a second while writes are pending. */
  tick(nowMs: number): void {
    this.#drain(nowMs);
    const { done } = this.#window;
    if (this.#queue.isEmpty || done !== this.#lastProgress.done)
      this.#lastProgress = { atMs: nowMs, done };
    if (this.#queue.isEmpty) return;
    if (this.isStalled) this.#forgetRate();
    const { timeoutMs } = this.#options;
    this.#progress.push({ atMs: nowMs, done });
    const start = this.#progress.findLastIndex(
      ({ atMs }) => nowMs - atMs >= PERIOD_SHARE * timeoutMs,
    );
    const first = this.#progress[start];
    if (first === undefined) return;
    this.#progress.splice(0, start);
    this.#bytesPerMs = (done - first.done) / (nowMs - first.atMs);
  }

  #hasRoom(nowMs: number): boolean {
    return nowMs >= this.#pausedUntilMs && this.#window.hasRoom(nowMs);
  }

  #mayWait(ticket: Ticket<Write>, flow: unknown): boolean {
    if (this.#queue.isEmpty) {
      this.#forgetRate();
      this.#lastProgress = { atMs: ticket.arrivedMs, done: this.#window.done };
    }
    const { queuedBytesMax } = this.#options;
    const ahead = this.#queue.costAhead(flow, ticket.cost);
    const waitMs = TIMEOUT_SHARE * ticket.timeoutMs - this.#marginMs(ticket);
    if (this.#queue.cost > queuedBytesMax && ahead > FULL_SHARE * queuedBytesMax) return false;
    return ahead <= this.#bytesPerMs * waitMs;
  }

  /** The time that a write needs once it is proposed. */
  #marginMs({ timeoutMs }: Ticket<Write>): number {
    const { delayMs } = this.#window;
    return Math.min(2 * delayMs, Math.max(delayMs, timeoutMs / 2));
  }

  #propose(ticket: Ticket<Write>, nowMs: number): void {
    ticket.position = this.#window.send(ticket.cost, nowMs, ticket.place !== undefined);
    this.#options.propose(ticket.write);
  }

  /** Once for a batch of applied writes, and outside of apply. */
  #drainSoon(): void {
    if (this.#isDrainDue || this.#queue.isEmpty) return;
    this.#isDrainDue = true;
    void SETTLED.then(() => {
      this.#isDrainDue = false;
      this.#drain(this.#now());
    });
  }

  #drain(nowMs: number): void {
    while (this.#hasRoom(nowMs)) {
      const ticket = this.#queue.shift();
      if (ticket === undefined) return;
      const isLate = nowMs - ticket.arrivedMs + this.#marginMs(ticket) > ticket.timeoutMs;
      if (isLate) this.#options.reject(ticket.write);
      else this.#propose(ticket, nowMs);
    }
  }

  #forgetRate(): void {
    this.#progress = [];
    this.#bytesPerMs = Infinity;
  }
}
