/** Helpers for tests and benchmarks that start servers. */

/** Retries until it succeeds; fails with the last error after `ms`. */
export async function waitFor(
  what: string,
  attempt: () => Promise<unknown>,
  ms = 120_000,
): Promise<void> {
  const deadline = Date.now() + ms;
  for (;;) {
    try {
      await attempt();
      return;
    } catch (error) {
      if (Date.now() > deadline) {
        throw new Error(`Not within ${ms} ms: ${what}; last: ${String(error)}`, { cause: error });
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/** Resolves when a condition holds; fails as {@link waitFor} does. */
export function waitUntil(what: string, holds: () => boolean): Promise<void> {
  return waitFor(what, () => (holds() ? Promise.resolve() : Promise.reject(new Error('not yet'))));
}
