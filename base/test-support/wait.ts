/**
 * Bounded waits in real time. A wait that fails says what it waited for, where a bare loop would
 * hang until the runner kills the whole file. Each throws after an `await` of its own, so the stack
 * leads to the line of the test that waited.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Long enough for an overloaded machine, and shorter than the limit of a test file. */
const TIMEOUT_MS = 120_000;
const POLL_MS = 10;

type Condition = () => boolean | Promise<boolean>;

/** The source text of a condition on one line, for a wait that was given no description. */
export function sourceOf(condition: () => unknown): string {
  return String(condition)
    .replace(/^(async )?\(\) =>/, '')
    .replace(/\s+/g, ' ')
    .trim();
}

/** Checks `condition` every few milliseconds until it holds. */
export function pollUntil(condition: Condition, what = sourceOf(condition)): Promise<void> {
  return repeatUntil(condition, what, () => sleep(POLL_MS));
}

/** Checks `condition` after each turn of the event loop until it holds. */
export function turnUntil(condition: Condition, what = sourceOf(condition)): Promise<void> {
  return repeatUntil(condition, what, nextTurn);
}

/** Settles as `promise` does, or fails with `describe()` if that takes too long. */
export async function withTimeout<T>(promise: Promise<T>, describe: () => string): Promise<T> {
  const ended = new AbortController();
  const timeout = sleep(TIMEOUT_MS, undefined, { signal: ended.signal });
  try {
    const result = await Promise.race([promise.then((value) => ({ value })), timeout]);
    if (result === undefined) throw timedOut(describe());
    return result.value;
  } finally {
    ended.abort();
  }
}

async function repeatUntil(
  condition: Condition,
  what: string,
  pause: () => Promise<unknown>,
): Promise<void> {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  while (!(await condition())) {
    if (performance.now() > deadlineMs) throw timedOut(what);
    await pause();
  }
}

function timedOut(what: string): Error {
  return new Error(`Not within ${TIMEOUT_MS} ms: ${what}`);
}
