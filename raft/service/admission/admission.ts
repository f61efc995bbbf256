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
 */
import type { Clock } from '../../../base/ports/clock';
import { FairQueue, type Place } from './fair-queue';
import { ProposalWindow } from './proposal-window';

/** What a write costs beside its data, in bytes that take as long to replicate and apply. */
const OVERHEAD_BYTES = 2 * 1024;
/** The rate is the mean of this much time with a queue, so that a stall does not decide it. */
const RATE_PERIOD_MS = 3_000;
/** A write is queued if it should finish within this part of its timeout. The rate varies. */
const TIMEOUT_SHARE = 0.8;

/** Who sends a write, and how long that client waits. */
export interface Demand {
  /** Writes of one flow keep their order, and all flows get equal shares. Any key of a `Map`. */
  readonly flow: unknown;
  /** Counts only if it is shorter than the member's own timeout. */
  readonly timeoutMs?: number | undefined;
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
  /** A write is rejected if more than this would be served before it. */
  readonly queuedBytesMax: number;
  readonly propose: (write: Write) => void;
  readonly reject: (write: Write) => void;
}

const SETTLED = Promise.resolve();

/** The window and the queue of one member. */
export class Admission<Write> {
  readonly #options: AdmissionOptions<Write>;
  readonly #window = new ProposalWindow();
  readonly #queue = new FairQueue<Ticket<Write>>();
  /** The window's progress since the queue was last empty, for one period. Oldest first. */
  #progress: { readonly atMs: number; readonly done: number }[] = [];
  /** Infinity until it is measured. */
  #bytesPerMs = Infinity;
  #isDrainDue = false;
  readonly #now: () => number;

  constructor(options: AdmissionOptions<Write>) {
    this.#options = options;
    this.#now = () => options.clock.monotonicMs();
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
    if (this.#queue.isEmpty && this.#window.hasRoom(nowMs)) this.#propose(ticket, nowMs);
    else if (this.#mayWait(ticket, demand.flow)) {
      ticket.place = this.#queue.push(demand.flow, cost, ticket);
    } else this.#options.reject(write);
    return ticket;
  }

  /** The write was applied, which makes room for others. */
  applied({ position }: Ticket<Write>): void {
    this.#window.applied(position, this.#now);
    this.#drainSoon();
  }

  /** The write must not be proposed any more. */
  withdraw({ place }: Ticket<Write>): void {
    if (place !== undefined) this.#queue.remove(place);
  }

  /** A new term has begun, so neither what is in flight nor the rate tells the future. */
  restart(): void {
    this.#window.clear();
    this.#forgetRate();
    this.#drainSoon();
  }

  /** Call it several times a second while writes are pending. */
  tick(nowMs: number): void {
    this.#drain(nowMs);
    if (this.#queue.isEmpty) return;
    const { done } = this.#window;
    this.#progress.push({ atMs: nowMs, done });
    const start = this.#progress.findLastIndex(({ atMs }) => nowMs - atMs >= RATE_PERIOD_MS);
    const first = this.#progress[start];
    if (first === undefined) return;
    this.#progress.splice(0, start);
    this.#bytesPerMs = (done - first.done) / (nowMs - first.atMs);
  }

  #mayWait(ticket: Ticket<Write>, flow: unknown): boolean {
    if (this.#queue.isEmpty) this.#forgetRate();
    const ahead = this.#queue.costAhead(flow, ticket.cost);
    const waitMs = TIMEOUT_SHARE * ticket.timeoutMs - this.#marginMs(ticket);
    return ahead <= Math.min(this.#options.queuedBytesMax, this.#bytesPerMs * waitMs);
  }

  /** The time that a write needs once it is proposed. One stall must not reject all writes. */
  #marginMs({ timeoutMs }: Ticket<Write>): number {
    return Math.min(2 * this.#window.delayMs, timeoutMs / 2);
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
    while (this.#window.hasRoom(nowMs)) {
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
