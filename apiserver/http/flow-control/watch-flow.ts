/** A watch counts as a list until it has sent its initial events (K71). */
import type { Eventual } from '../../../base/async/eventual';
import type { Flow, Work } from '../../../base/async/scheduler';

/** The flow of a watch. Its later events must not wait behind the lists of the same client. */
export class WatchFlow implements Flow {
  #current: Flow;
  readonly #later: Flow;

  constructor(initial: Flow, later: Flow) {
    this.#current = initial;
    this.#later = later;
  }

  endInitialEvents(): void {
    this.#current = this.#later;
  }

  turn(signal?: AbortSignal): Promise<void> | undefined {
    return this.#current.turn(signal);
  }

  shortTurn(): Promise<void> | undefined {
    return this.#current.shortTurn();
  }

  run<T>(work: Work<T>, signal?: AbortSignal): Eventual<T> {
    return this.#current.run(work, signal);
  }

  each<T>(items: Iterable<T>, visit: (item: T) => void, signal?: AbortSignal): Eventual<void> {
    return this.#current.each(items, visit, signal);
  }
}
