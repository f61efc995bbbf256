/** The scene of any lock with a queue. */
import { prefixRangeEnd } from '../../../../base/encoding/bytes';
import { eventually } from '../../../../cluster-test/launch/process-cluster';
import { constant, type Scene } from '../scene';
import type { Store } from '../subjects/store';

type Release = () => unknown;

/** A lock whose waiters have their keys under `prefix`. Each holder queues again at the end. */
export function queueScene<S extends Store>(
  things: string,
  prefix: string,
  lock: (store: S) => Promise<Release>,
): Scene<S> {
  const range = { start: Buffer.from(prefix), end: prefixRangeEnd(Buffer.from(prefix)) };
  let held = Promise.withResolvers<Release>();
  const enqueue = (store: S): void => void lock(store).then((release) => held.resolve(release));
  return {
    things,
    size: 130,
    add: (store, index) => {
      enqueue(store);
      const isQueued = async (): Promise<boolean> => (await store.kv.count(range)).count > index;
      return eventually('the waiter is queued', isQueued);
    },
    jobs: {
      'hand over, and queue again': constant(async (store) => {
        const release = await held.promise;
        held = Promise.withResolvers();
        await release();
        enqueue(store);
        await held.promise;
      }),
    },
  };
}
