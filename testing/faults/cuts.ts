/** The directions between a cluster's processes that carry nothing. */
import { Layers, type Lift } from './layers';
import type { Direction, Links } from './links';

/** The directions from each of `from` to each of `to`. */
export function directions(from: readonly string[], to: readonly string[]): readonly Direction[] {
  return from.flatMap((one) =>
    to.filter((other) => other !== one).map((to) => ({ from: one, to })),
  );
}

/** The directions between two groups. */
export function bothWays(some: readonly string[], others: readonly string[]): readonly Direction[] {
  return [...directions(some, others), ...directions(others, some)];
}

/** Cuts links, and knows which members still reach each other. */
export class Cuts {
  readonly #links: Pick<Links, 'impose'>;
  /** By sender, the receivers that get nothing from it. */
  readonly #unreached = new Layers<string>();

  constructor(links: Pick<Links, 'impose'>) {
    this.#links = links;
  }

  /** Silently holds all traffic in these directions. */
  add(held: readonly Direction[]): Lift {
    const lifts = held.map(({ from, to }) => this.#unreached.add([from], to));
    lifts.push(this.#links.impose(held, { isHeld: true }));
    return () => {
      for (const lift of lifts) lift();
    };
  }

  /** Whether traffic flows in both directions. */
  areConnected(one: string, other: string): boolean {
    return !this.#unreached.of(one).includes(other) && !this.#unreached.of(other).includes(one);
  }
}
