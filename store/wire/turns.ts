/**
 * Lets calls on one key take turns. Run together, n of them would take n² attempts. Turns are no
 * locks: each commit still compares what its attempt has read.
 */
/// <reference lib="es2024.promise" preserve="true" />
import { assert } from '../../base/assert';

/** A place in the queue of a key. */
export interface Turn {
  readonly started: PromiseWithResolvers<void>;
  /** The caller resolves this to leave the queue, before or after the start. */
  readonly ended: PromiseWithResolvers<void>;
}

/** Queues by key, each in the order of arrival. */
export class Turns {
  readonly #queues = new Map<string, Set<Turn>>();
  readonly #onIdle: ((path: string) => void) | undefined;

  /** `onIdle` is called when the last turn of a queue has ended. */
  constructor(onIdle?: (path: string) => void) {
    this.#onIdle = onIdle;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(path: string): boolean {
    return this.#queues.has(path);
  }

  join(path: string): Turn {
    const turn: Turn = { started: Promise.withResolvers(), ended: Promise.withResolvers() };
    const queue = this.#queues.get(path);
    if (queue === undefined) void this.#serve(path, new Set([turn]));
    else {
      queue.add(turn);
      void turn.ended.promise.then(() => queue.delete(turn));
    }
    return turn;
  }

  startAll(path: string): void {
    const queue = this.#queues.get(path);
    for (const { started } of queue ?? []) started.resolve();
    queue?.clear();
  }

  async #serve(path: string, queue: Set<Turn>): Promise<void> {
    assert(!this.#queues.has(path), 'a key has one queue');
    this.#queues.set(path, queue);
    for (const turn of queue) {
      turn.started.resolve();
      await turn.ended.promise;
      queue.delete(turn);
    }
    assert(queue.size === 0, 'no turn is left waiting');
    this.#queues.delete(path);
    this.#onIdle?.(path);
  }
}
