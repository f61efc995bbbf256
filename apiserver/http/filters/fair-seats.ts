/**
 * Who is served next when there are more requests than seats (K71). Each flow, which is a user,
 * queues apart from the others. A seat that falls free goes to the waiting flow that holds the
 * fewest, among equals to the one whose turn was longest ago. So a client that floods the server
 * gets what the others leave, and one that asks now and then waits for one request to end and not
 * for the flood.
 *
 *   take ──a seat is free──────────▶ seated ──release──▶ the next of all queues
 *    ├────its queue has room──▶ waiting ──▶ seated, or refused: waited too long, gone
 *    └────its queue is full──▶ refused
 *
 * Invariant: while anybody waits, every seat is taken.
 */
import { assert } from '../../../base/assert';
import type { Clock } from '../../../base/ports/clock';

/** Why a request gets no seat, in the words of Kubernetes' metrics. */
export type SeatRefusal = 'queue-full' | 'time-out' | 'cancelled';

/** What became of a request for a seat; whoever is seated calls `release` once. */
export type Seating =
  | { readonly kind: 'seated'; readonly release: () => void }
  | { readonly kind: 'refused'; readonly reason: SeatRefusal };

/** How many sit, and how many wait how long. */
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
  /** In the order in which they came. */
  readonly waiting: Set<Settle>;
}

/** Seats, and the queues before them. */
export class FairSeats {
  readonly #options: FairSeatsOptions;
  /** Flows that hold a seat or wait for one; who was seated last comes last. */
  readonly #flows = new Map<string, Flow>();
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

  /** Takes a seat for a flow, now or when its turn comes; an abort gives up waiting. */
  take(name: string, signal: AbortSignal): Promise<Seating> {
    const { seatsMax, waitingPerFlowMax, waitingMax } = this.#options;
    const flow = this.#flows.get(name) ?? { name, seats: 0, waiting: new Set() };
    if (this.#taken < seatsMax) return Promise.resolve(this.#seat(flow));
    if (flow.waiting.size >= waitingPerFlowMax || this.#waiting >= waitingMax) {
      return Promise.resolve({ kind: 'refused', reason: 'queue-full' });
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
    this.#flows.delete(flow.name);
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
      const isPoorer = next === undefined || flow.seats < next.seats;
      if (flow.waiting.size > 0 && isPoorer) next = flow;
    }
    const [settle] = next?.waiting ?? [];
    if (next !== undefined && settle !== undefined) settle(this.#seat(next));
  }

  #forgetIdle(flow: Flow): void {
    if (flow.seats === 0 && flow.waiting.size === 0) this.#flows.delete(flow.name);
  }
}
