/** Lets a method with optional arguments be the callback of `map` and the like. */

type Method = (...given: unknown[]) => unknown;

/**
 * Makes these methods of `owner` ignore the index and the array that follow an element. Without
 * the array, a number in place of the options stays an error: it could be meant as a limit.
 */
export function allowAsCallbacks<Owner>(owner: Owner, names: readonly (keyof Owner)[]): void {
  for (const name of names) {
    const method = owner[name] as Method;
    owner[name] = function (this: unknown, ...given: unknown[]): unknown {
      const isCallback = typeof given[1] === 'number' && Array.isArray(given[2]);
      return method.apply(this, isCallback ? given.slice(0, 1) : given);
    } as Owner[keyof Owner];
  }
}
