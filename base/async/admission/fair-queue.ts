/**
 * A queue that gives each flow an equal share of the cost served, and keeps the order within a flow
 * (self-clocked fair queueing, Golestani 1994). A small request of a quiet client is thus served
 * next, however much other clients have queued.
 */
import { Heap } from 'heap-js';

/** A value's place in the queue. */
export interface Place<Value> {
  readonly flow: Flow<Value>;
  readonly cost: number;
  /** Undefined once it has left the queue. */
  value: Value | undefined;
  next: Place<Value> | undefined;
}

/** A list of places, some of which may have been vacated. */
interface Flow<Value> {
  readonly key: unknown;
  first: Place<Value> | undefined;
  last: Place<Value> | undefined;
  /** The sum over its occupied places. */
  cost: number;
  /** The virtual time at which its first place is due. */
  due: number;
}

/** Costs must be positive integers. */
export class FairQueue<Value> {
  readonly #flows = new Map<unknown, Flow<Value>>();
  readonly #byDue = new Heap<Flow<Value>>((a, b) => a.due - b.due);
  #virtualTime = 0;
  #cost = 0;
  /** Flows with an occupied place. */
  #activeFlows = 0;

  get isEmpty(): boolean {
    return this.#cost === 0;
  }

  /** The sum over all values. */
  get cost(): number {
    return this.#cost;
  }

  /** About how much of what is queued would be served before a new value. */
  costAhead(key: unknown, cost: number): number {
    const own = this.#flows.get(key)?.cost ?? 0;
    return Math.min(this.#cost, this.#activeFlows * (own + cost));
  }

  push(key: unknown, cost: number, value: Value): Place<Value> {
    let flow = this.#flows.get(key);
    if (flow === undefined) {
      const due = this.#virtualTime + this.#charge(cost);
      flow = { key, first: undefined, last: undefined, cost: 0, due };
      this.#flows.set(key, flow);
      this.#byDue.push(flow);
    }
    const place: Place<Value> = { flow, cost, value, next: undefined };
    if (flow.last !== undefined) flow.last.next = place;
    flow.first ??= place;
    flow.last = place;
    if (flow.cost === 0) this.#activeFlows += 1;
    flow.cost += cost;
    this.#cost += cost;
    return place;
  }

  /** Takes a value out of the queue, if it is still there. */
  remove(place: Place<Value>): void {
    if (place.value === undefined) return;
    place.value = undefined;
    place.flow.cost -= place.cost;
    if (place.flow.cost === 0) this.#activeFlows -= 1;
    this.#cost -= place.cost;
    if (!this.isEmpty) return;
    this.#flows.clear();
    this.#byDue.clear();
  }

  /** Takes the value whose turn it is. */
  shift(): Value | undefined {
    for (let flow = this.#byDue.pop(); flow !== undefined; flow = this.#byDue.pop()) {
      const place = firstOccupied(flow.first);
      flow.first = firstOccupied(place?.next);
      this.#virtualTime = flow.due;
      if (flow.first === undefined) this.#flows.delete(flow.key);
      else {
        flow.due += this.#charge(flow.first.cost);
        this.#byDue.push(flow);
      }
      if (place === undefined) continue;
      const { value } = place;
      // Its holder must not retain the rest of the list.
      place.next = undefined;
      this.remove(place);
      return value;
    }
    return undefined;
  }

  /**
   * A large value waits for one pass through the queue at most, or many small ones would starve it.
   */
  #charge(cost: number): number {
    return this.#activeFlows === 0 ? cost : Math.min(cost, this.#cost / this.#activeFlows);
  }
}

function firstOccupied<Value>(first: Place<Value> | undefined): Place<Value> | undefined {
  let place = first;
  while (place !== undefined && place.value === undefined) place = place.next;
  return place;
}
