/** Runs many writes of one reconcile. All have ended when these functions settle. */

/** Waits for all promises, then throws the first failure. */
export async function settleAll(promises: Iterable<Promise<unknown>>): Promise<void> {
  const results = await Promise.allSettled(promises);
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) throw failure.reason;
}

/**
 * Calls `run` for each index below `count`, in batches of 1, 2, 4 and so on, and stops after a
 * batch with a failure (k8s: slowStartBatch). A quota that rejects all Pods then costs one request.
 */
export async function slowStart(
  count: number,
  run: (index: number) => Promise<unknown>,
): Promise<void> {
  for (let done = 0, size = 1; done < count; done += size, size *= 2) {
    const length = Math.min(size, count - done);
    await settleAll(Array.from({ length }, (_, offset) => run(done + offset)));
  }
}
