/** Batches requests for synchronous work, without a timer's delay. */

const SETTLED = Promise.resolve();

/** Returns a function that runs `work` in a microtask, once for all calls until then. */
export function oncePerMicrotask(work: () => void): () => void {
  let isDue = false;
  const run = (): void => {
    isDue = false;
    work();
  };
  return () => {
    if (isDue) return;
    isDue = true;
    void SETTLED.then(run);
  };
}
