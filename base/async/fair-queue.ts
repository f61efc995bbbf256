/**
 * A queue that gives each flow a share of the cost served, by its weight, and keeps the order
 * within a flow. A flow that was idle is served soon, but gains nothing from having been idle.
 *
 * A cost is either given in advance (self-clocked fair queueing, Golestani 1994), so that a small
 * value overtakes large ones, or charged afterwards (start-time fair queueing, Goyal et al. 1996).
 */
import { Heap } from '../bundled/heap-js';

/** A value's place in the queue. */
export interface Place<Value> {
  readonly flow: Flow<Value>;
  readonly cost: number;
  /** Undefined once the value has left the queue. */
  value: Value | undefined;
  next: Place<Value> | undefined;
}

/** A value whose turn has come. Its flow is not served again before `charge` is called. */
export interface Turn<Value> {
  readonly value: Value;
  readonly flow: Flow<Value>;
}

/** A list of places, some of which may have been vacated. */
interface Flow<Value> {
  readonly key: unknown;
  weight: number;
  first: Place<Value> | undefined;
  last: Place<Value> | undefined;
  /** The number of occupied places, and the sum of their costs. */
  size: number;
  cost: number;
  /** The virtual time at which the first place is due. */
  due: number;
  /** Breaks ties, in the order of arrival. */
  order: number;
}

/** Costs in advance must be integers, so that their sums are exact. */
export class FairQueue<Value> {
  readonly #flows = new Map<unknown, Flow<Value>>();
  readonly #byDue = new Heap<Flow<Value>>((a, b) => a.due - b.due || a.order - b.order);
  #virtualTime = 0;
  #arrivals = 0;
  #cost = 0;
  /** Flows with an occupied place. */
  #activeFlows = 0;

  get isEmpty(): boolean {
    return this.#activeFlows === 0;
  }

  /** The sum over all values. */
  get cost(): number {
    return this.#cost;
  }

  /** About how much of what is queued would be served before a new value, at equal weights. */
  costAhead(key: unknown, cost: number): number {
    const own = this.#flows.get(key)?.cost ?? 0;
    return Math.min(this.#cost, this.#activeFlows * (own + cost));
  }

  /** The latest `weight` given for a flow counts. */
  push(key: unknown, cost: number, value: Value, weight = 1): Place<Value> {
    let flow = this.#flows.get(key);
    if (flow === undefined) {
      const due = this.#virtualTime;
      flow = { key, weight, first: undefined, last: undefined, size: 0, cost: 0, due, order: 0 };
      this.#flows.set(key, flow);
      this.#schedule(flow, this.#capped(cost));
    }
    const place: Place<Value> = { flow, cost, value, next: undefined };
    if (flow.first === undefined) flow.first = place;
    else (flow.last as Place<Value>).next = place;
    flow.last = place;
    flow.weight = weight;
    if (flow.size++ === 0) this.#activeFlows += 1;
    flow.cost += cost;
    this.#cost += cost;
    return place;
  }

  /** Takes a value out of the queue, if it is still there. */
  remove(place: Place<Value>): void {
    if (place.value !== undefined) this.#vacate(place);
    this.forgetIfEmpty();
  }

  /** Takes the value whose turn it is, and charges nothing beyond its cost in advance. */
  shift(): Value | undefined {
    const turn = this.take();
    if (turn !== undefined) this.charge(turn, 0);
    this.forgetIfEmpty();
    return turn?.value;
  }

  /** Takes the value whose turn it is. */
  take(): Turn<Value> | undefined {
    for (let flow = this.#byDue.pop(); flow !== undefined; flow = this.#byDue.pop()) {
      const value = this.takeNext({ flow });
      if (value !== undefined) {
        this.#virtualTime = flow.due;
        return { value, flow };
      }
      this.#flows.delete(flow.key);
    }
    return undefined;
  }

  /** Takes a further value of the flow that is being served, if that value `isWanted`. */
  takeNext(
    { flow }: Pick<Turn<Value>, 'flow'>,
    isWanted?: (value: Value) => boolean,
  ): Value | undefined {
    const place = (flow.first = firstOccupied(flow.first));
    const value = place?.value;
    if (place === undefined || value === undefined || isWanted?.(value) === false) return undefined;
    flow.first = place.next;
    // Its holder must not retain the rest of the list.
    place.next = undefined;
    this.#vacate(place);
    return value;
  }

  /** Ends a turn. An empty flow stays until it is due, so a pause does not cancel its debt. */
  charge({ flow }: Turn<Value>, cost: number): void {
    const next = (flow.first = firstOccupied(flow.first));
    if (next === undefined && cost === 0) this.#flows.delete(flow.key);
    else this.#schedule(flow, cost + this.#capped(next?.cost ?? 0));
  }

  /** Drops all debts unless a value waits. No turn may be open. */
  forgetIfEmpty(): void {
    if (!this.isEmpty) return;
    this.#flows.clear();
    this.#byDue.clear();
  }

  #schedule(flow: Flow<Value>, cost: number): void {
    flow.due += cost / flow.weight;
    flow.order = this.#arrivals++;
    this.#byDue.push(flow);
  }

  #vacate(place: Place<Value>): void {
    place.value = undefined;
    if (--place.flow.size === 0) this.#activeFlows -= 1;
    place.flow.cost -= place.cost;
    this.#cost -= place.cost;
  }

  /**
   * A large value waits for one pass through the queue at most, or many small ones would starve it.
   */
  #capped(cost: number): number {
    return this.#activeFlows === 0 ? cost : Math.min(cost, this.#cost / this.#activeFlows);
  }
}

function firstOccupied<Value>(first: Place<Value> | undefined): Place<Value> | undefined {
  let place = first;
  while (place !== undefined && place.value === undefined) place = place.next;
  return place;
}
