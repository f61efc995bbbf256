/**
 * A queue between a producer that never waits and a consumer that does. Streams are
 * `AsyncIterable`s over one of these: the consumer's speed is the backpressure.
 */

/** The capacity of a queue. `push` rejects an item that does not fit by returning false. */
export interface BoundedQueueOptions<T> {
  /** The most weight held at once; an item is always accepted by an empty queue. */
  readonly capacity: number;
  /** The weight of an item; 1 each without it. */
  readonly weigh?: (item: T) => number;
  /** Called once when the consumer is finished with the stream, however it ends. */
  readonly onReturn?: () => void;
}

type Result<T> = IteratorResult<T, undefined>;

/** A single-consumer queue with a capacity. */
export class BoundedQueue<T> implements AsyncIterable<T> {
  readonly #options: BoundedQueueOptions<T>;
  #items: T[] = [];
  #head = 0;
  #weight = 0;
  #end: { readonly error: Error | undefined } | undefined;
  /** Set while the consumer waits; the next item then bypasses the queue. */
  #waiting: ((result: Result<T> | Promise<Result<T>>) => void) | undefined;
  #isReturned = false;

  constructor(options: BoundedQueueOptions<T>) {
    this.#options = options;
  }

  /** The total weight of the queued items. */
  get weight(): number {
    return this.#weight;
  }

  /** The number of queued items. */
  get length(): number {
    return this.#items.length - this.#head;
  }

  /** Appends an item; false if it does not fit or the queue has ended: then it is not queued. */
  push(item: T): boolean {
    const weight = this.#weigh(item);
    if (this.#end !== undefined || this.#isReturned) return false;
    if (this.length > 0 && this.#weight + weight > this.#options.capacity) return false;
    const waiting = this.#waiting;
    if (waiting !== undefined) {
      this.#waiting = undefined;
      waiting({ value: item, done: false });
      return true;
    }
    this.#items.push(item);
    this.#weight += weight;
    return true;
  }

  /** Ends the stream after the queued items. If `error` is given, the consumer then gets it. */
  end(error?: Error): void {
    this.#end ??= { error };
    this.#release();
  }

  /** Takes the next item if one waits. */
  shift(): T | undefined {
    if (this.#head === this.#items.length) return undefined;
    const item = this.#items[this.#head] as T;
    this.#items[this.#head] = undefined as T;
    this.#head += 1;
    this.#weight -= this.#weigh(item);
    if (this.#head > 1024 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** The one consumer's iterator; `return()` also ends a `next()` that is waiting. */
  [Symbol.asyncIterator](): AsyncIterator<T, undefined> {
    return {
      next: () => {
        if (this.length > 0) return Promise.resolve({ value: this.shift() as T, done: false });
        if (this.#end !== undefined || this.#isReturned) return this.#last();
        return new Promise((resolve) => (this.#waiting = resolve));
      },
      return: () => {
        this.#finish();
        return Promise.resolve({ value: undefined, done: true });
      },
    };
  }

  /** Wakes a waiting consumer at the end of the stream, outside the producer's call. */
  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined) void Promise.resolve().then(() => waiting(this.#last()));
  }

  /** The final result: rejects once with the stream's error, if any, and is otherwise done. */
  #last(): Promise<Result<T>> {
    const error = this.#isReturned ? undefined : this.#end?.error;
    this.#finish();
    if (error !== undefined) return Promise.reject(error);
    return Promise.resolve({ value: undefined, done: true });
  }

  #finish(): void {
    if (this.#isReturned) return;
    this.#isReturned = true;
    this.#items = [];
    this.#head = 0;
    this.#weight = 0;
    this.#release();
    this.#options.onReturn?.();
  }

  #weigh(item: T): number {
    return this.#options.weigh?.(item) ?? 1;
  }
}
