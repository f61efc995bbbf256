/**
 * Work that is synchronous unless it has to wait. An async function always suspends its caller.
 * These generators suspend only to request I/O from their driver.
 */

/** Yields a function that starts some I/O, and is resumed with its result or its failure. */
export type Steps<T> = Generator<() => Promise<unknown>, T, unknown>;

/** The counterpart of `await`: `yield* waitFor(() => read())`. */
export function* waitFor<T>(start: () => Promise<T>): Steps<T> {
  return (yield start) as T;
}

/** Runs `steps` to their end, with a promise only if they wait. */
export function runSteps<T>(steps: Steps<T>): T | Promise<T> {
  const first = steps.next();
  return first.done === true ? first.value : resume(steps, first.value);
}

async function resume<T>(steps: Steps<T>, first: () => Promise<unknown>): Promise<T> {
  for (let start = first; ;) {
    let proceed: () => ReturnType<Steps<T>['next']>;
    try {
      const result = await start();
      proceed = () => steps.next(result);
    } catch (error) {
      proceed = () => steps.throw(error);
    }
    const step = proceed();
    if (step.done === true) return step.value;
    start = step.value;
  }
}
