/**
 * Fair queuing for when there are more requests than seats (K71). Each flow (one per user) has its
 * own queue. A freed seat goes to the waiting flow that holds the fewest seats; ties go to the
 * least recently served. A client that floods the server thus gets only the spare capacity, and an
 * occasional client waits for one request to finish, not for the whole flood.
 *
 *   take ──a seat is free──────────▶ seated ──release──▶ the next of all queues
 *    ├────its queue has room──▶ waiting ──▶ seated, or refused: timed out, cancelled
 *    └────its queue is full──▶ refused
 *
 * Invariant: while any request is waiting, every seat is taken.
 */
import { type Eventual } from '../../../base/async/eventual';
import { assert } from '../../../base/assert';
import type { Clock } from '../../../base/ports/clock';

/** Why a request was rejected, as labelled in Kubernetes' metrics. */
export type SeatRefusal = 'queue-full' | 'time-out' | 'cancelled';

/** The outcome of a request for a seat. A seated caller must call `release` exactly once. */
export type Seating =
  | { readonly kind: 'seated'; readonly release: () => void }
  | { readonly kind: 'refused'; readonly reason: SeatRefusal };

/** Limits on seats, queue lengths and waiting time. */
export interface FairSeatsOptions {
  readonly clock: Clock;
  readonly seatsMax: number;
  readonly waitingPerFlowMax: number;
  readonly waitingMax: number;
  readonly waitMsMax: number;
}

type Settle = (seating: Seating) => void;

interface Flow {
  readonly name: string;
  seats: number;
  /** When it was last seated, or else when it arrived. */
  turn: number;
  /** In arrival order. */
  readonly waiting: Set<Settle>;
}

/** A concurrency limit with one queue per flow. */
export class FairSeats {
  readonly #options: FairSeatsOptions;
  /** Flows that hold a seat or wait for one. */
  readonly #flows = new Map<string, Flow>();
  #turn = 0;
  #taken = 0;
  #waiting = 0;

  constructor(options: FairSeatsOptions) {
    assert(options.seatsMax > 0, 'there is a seat', { seatsMax: options.seatsMax });
    this.#options = options;
  }

  /** Seats in use. */
  get taken(): number {
    return this.#taken;
  }

  /** Requests that wait for a seat. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Takes a seat for a flow, queueing if none is free. Aborting the signal cancels the wait. */
  take(name: string, signal: AbortSignal): Eventual<Seating> {
    const { seatsMax, waitingPerFlowMax, waitingMax } = this.#options;
    const flow = this.#flows.get(name) ?? {
      name,
      seats: 0,
      turn: ++this.#turn,
      waiting: new Set(),
    };
    if (this.#taken < seatsMax) return this.#seat(flow);
    if (flow.waiting.size >= waitingPerFlowMax || this.#waiting >= waitingMax) {
      return { kind: 'refused', reason: 'queue-full' };
    }
    this.#flows.set(name, flow);
    return this.#wait(flow, signal);
  }

  #wait(flow: Flow, signal: AbortSignal): Promise<Seating> {
    return new Promise((resolve) => {
      const settle: Settle = (seating) => {
        cancel();
        signal.removeEventListener('abort', onAbort);
        flow.waiting.delete(settle);
        this.#waiting -= 1;
        resolve(seating);
      };
      const refuse = (reason: SeatRefusal): void => {
        settle({ kind: 'refused', reason });
        this.#forgetIdle(flow);
      };
      const onAbort = (): void => refuse('cancelled');
      const cancel = this.#options.clock.after(this.#options.waitMsMax, () => refuse('time-out'));
      flow.waiting.add(settle);
      this.#waiting += 1;
      signal.addEventListener('abort', onAbort, { once: true });
      if (signal.aborted) onAbort();
    });
  }

  #seat(flow: Flow): Seating {
    flow.seats += 1;
    this.#taken += 1;
    flow.turn = ++this.#turn;
    this.#flows.set(flow.name, flow);
    let isHeld = true;
    const release = (): void => {
      assert(isHeld, 'a seat is given back once', { flow: flow.name });
      isHeld = false;
      flow.seats -= 1;
      this.#taken -= 1;
      this.#forgetIdle(flow);
      this.#seatNext();
    };
    return { kind: 'seated', release };
  }

  #seatNext(): void {
    if (this.#waiting === 0) return;
    let next: Flow | undefined;
    for (const flow of this.#flows.values()) {
      const isPoorer = next === undefined || (flow.seats - next.seats || flow.turn - next.turn) < 0;
      if (flow.waiting.size > 0 && isPoorer) next = flow;
    }
    const [settle] = next?.waiting ?? [];
    if (next !== undefined && settle !== undefined) settle(this.#seat(next));
  }

  #forgetIdle(flow: Flow): void {
    if (flow.seats === 0 && flow.waiting.size === 0) this.#flows.delete(flow.name);
  }
}
