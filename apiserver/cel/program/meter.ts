/**
 * Counts what an evaluation uses, in two ways. `charge` counts Kubernetes' cost, which decides the
 * verdict. That cost ignores some real work, such as comparing nested lists, and here the work
 * blocks the event loop. So `spend` counts it too, in units of about one item or ten characters.
 */
import type { Spend } from '../values';

/** Leaves room for ordinary expressions, whose work stays near their cost. */
const WORK_PER_COST = 4;

/** An evaluation exceeded its budget. */
export class CostExceeded extends Error {
  override readonly name = 'CostExceeded';
}

/** Throws {@link CostExceeded} as soon as a budget is used up. */
export class Meter {
  readonly #budget: number;
  #cost = 0;
  #work = 0;

  constructor(budget: number) {
    this.#budget = budget;
  }

  /** Kubernetes' cost so far. */
  get cost(): number {
    return this.#cost;
  }

  /** What is left of the budget; negative once it is exceeded. */
  get left(): number {
    return this.#budget - Math.max(this.#cost, Math.floor(this.#work / WORK_PER_COST));
  }

  charge(cost: number): void {
    this.#cost += cost;
    if (this.#cost > this.#budget) throw exceeded();
  }

  readonly spend: Spend = (work) => {
    this.#work += work;
    if (this.#work > this.#budget * WORK_PER_COST) throw exceeded();
  };
}

function exceeded(): CostExceeded {
  return new CostExceeded('operation cancelled: actual cost limit exceeded');
}
