/**
 * Work that is synchronous unless it has to wait. An async function always suspends its caller.
 * These generators suspend only to request I/O from their driver.
 */

/** Yields a function that starts some I/O, and is resumed with its result. */
export type Steps<T> = Generator<() => Promise<unknown>, T, unknown>;

/** The counterpart of `await`: `yield* waitFor(() => read())`. */
export function* waitFor<T>(start: () => Promise<T>): Steps<T> {
  return (yield start) as T;
}

/** Runs `steps` to their end. Pass `first` if they have begun. A failed I/O abandons them. */
export async function runSteps<T>(steps: Steps<T>, first = steps.next()): Promise<T> {
  let step = first;
  while (step.done !== true) step = steps.next(await step.value());
  return step.value;
}
