/**
 * Prepares the failures of a library's calls for the program that made them. An error is created
 * where a response or a timer arrives, far from the call, and may be rejected without any I/O.
 */
import { KeelsonError } from '../error';
import { delay, type Clock } from '../ports/clock';

type Method = (...given: unknown[]) => Promise<unknown>;

/** The stack of each error after the first call that it has failed. Calls may share an error. */
const firstStacks = new WeakMap<Error, string>();

/**
 * Makes these methods of `owner` add their awaiting callers to the stack of a `KeelsonError`. One
 * that is retriable waits for a turn of the event loop, so that a retry loop cannot starve that.
 * A successful call costs one more promise: capturing a stack at each call would cost far more.
 */
export function prepareRejections<Owner>(
  owner: Owner,
  names: readonly (keyof Owner)[],
  clockOf: (self: Owner) => Clock,
): void {
  for (const name of names) {
    const method = owner[name] as Method;
    owner[name] = function (this: Owner, ...given: unknown[]): Promise<unknown> {
      return prepareRejection(method.apply(this, given), () => clockOf(this));
    } as Owner[keyof Owner];
  }
}

/** Does for one call what {@link prepareRejections} does for methods. */
export function prepareRejection<T>(call: Promise<T>, clockOf: () => Clock): Promise<T> {
  return call.catch(async (error: unknown) => {
    if (!(error instanceof KeelsonError)) throw error;
    if (error.retriable) await delay(clockOf(), 0);
    addCallers(error);
    throw error;
  });
}

/** V8 finds the functions that await the promise whose callback is running. */
function addCallers(error: Error): void {
  const before = firstStacks.get(error) ?? error.stack;
  const here: unknown = new Error().stack;
  if (typeof before !== 'string' || typeof here !== 'string') return;
  const callers = here.split('\n').filter((line) => /^\s+at async /.test(line));
  const stack = [before, ...callers.filter((line) => !before.includes(line))].join('\n');
  if (!firstStacks.has(error)) firstStacks.set(error, stack);
  Reflect.set(error, 'stack', stack);
}
