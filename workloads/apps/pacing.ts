/** How the controllers of this folder keep their work in proportion to a workload's size. */
import { delay, type Clock } from '../../base/ports/clock';
import { slowStart } from '../../apiserver/controllers';

/** Pods that one reconcile creates or deletes, so that a large workload reports as it goes. */
export const BURST_PODS_MAX = 500;
/** Reading this many cached Pods takes about as long as one write. */
const PODS_PER_TURN = 200;

/** Runs the writes in growing batches, and stops after a batch with a failure. */
export async function runAll(writes: readonly (() => Promise<unknown>)[]): Promise<void> {
  await slowStart(writes.length, async (index) => writes[index]?.());
}

/**
 * Lets other work run before a reconcile that reads `podCount` Pods. Every change of a Pod asks for
 * such a reconcile. Unless a larger workload collects more changes for each, the time is quadratic.
 */
export async function collectChanges(realClock: Clock, podCount: number): Promise<void> {
  for (let left = podCount; left > PODS_PER_TURN; left -= PODS_PER_TURN) await delay(realClock, 0);
}
