/** Repeated work of which only one run may be in progress, such as reading a file that can hang. */

/**
 * Each call of the result resolves after a run of `work` that began after the call. Calls during a
 * run share the next one, so nothing piles up behind a run that never ends.
 */
export function coalesced(work: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> | undefined;
  let next: Promise<void> | undefined;
  const start = (): Promise<void> => {
    next = undefined;
    return (running = work().finally(() => (running = undefined)));
  };
  return () => next ?? (running === undefined ? start() : (next = running.then(start, start)));
}
