/** Results that are usually at hand. An `await` would suspend even then. */

/** A value or its promise. A function that returns one may throw as well as reject. */
export type Eventual<T> = T | Promise<T>;

/** Continues with a value, at once if it is at hand. */
export function andThen<T, U>(value: Eventual<T>, next: (value: T) => Eventual<U>): Eventual<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}
