/**
 * Decides who is served next when the cost is known only afterwards: start-time fair queueing
 * (Goyal, Vin and Cheng 1996), in a tree. Each share divides what it gets among its children, by
 * their weights. A child that was idle is served next, but gains nothing from having been idle.
 */
import { Heap } from 'heap-js';

/** Names a child of a share. */
export interface ShareName {
  readonly name: string;
  /** Positive. The latest one given for a name counts. */
  readonly weight: number;
}

/** A value whose turn it is. Its share is not served again before `charge` is called. */
export interface Served<Value> {
  readonly value: Value;
  readonly charge: (cost: number) => void;
}

/** A node of the tree: values wait at its leaves, in the order of their arrival. */
export class FairShares<Value> {
  readonly #name: string;
  #weight = 1;
  /** The cost served so far over the weight, on the scale of the parent's `#virtualTime`. */
  #used = 0;
  /** Breaks ties, in the order of arrival. */
  #order = 0;
  readonly #values = new Set<Value>();
  readonly #children = new Map<string, FairShares<Value>>();
  /** A child without values stays until it is due, so that a pause does not cancel its debt. */
  readonly #byUse = new Heap<FairShares<Value>>((a, b) => a.#used - b.#used || a.#order - b.#order);
  #virtualTime = 0;
  #arrivals = 0;

  constructor(name = '') {
    this.#name = name;
  }

  /** The child of that name, which exists until it is found without a value. */
  child({ name, weight }: ShareName): FairShares<Value> {
    let child = this.#children.get(name);
    if (child === undefined) {
      child = new FairShares(name);
      this.#children.set(name, child);
      this.#enqueue(child, this.#virtualTime);
    }
    child.#weight = weight;
    return child;
  }

  push(value: Value): void {
    this.#values.add(value);
  }

  /** Takes the value whose turn it is. */
  shift(): Served<Value> | undefined {
    for (const value of this.#values) {
      this.#values.delete(value);
      return { value, charge: () => undefined };
    }
    for (;;) {
      const child = this.#byUse.pop();
      if (child === undefined) return undefined;
      const served = child.shift();
      if (served === undefined) {
        this.#children.delete(child.#name);
        continue;
      }
      this.#virtualTime = child.#used;
      const charge = (cost: number): void => {
        served.charge(cost);
        this.#enqueue(child, child.#used + cost / child.#weight);
      };
      return { value: served.value, charge };
    }
  }

  #enqueue(child: FairShares<Value>, used: number): void {
    child.#used = used;
    child.#order = this.#arrivals++;
    this.#byUse.push(child);
  }
}
