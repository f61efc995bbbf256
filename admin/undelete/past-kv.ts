/** Combines the store's client with the reads that go below the compact revision. */
import { hasCode } from '../../base/error';
import type { PastKv } from './history';

/** Reads keys through `kv` where it can, since that batches reads and can leave out values. */
export function readingBoth(kv: PastKv, retained: PastKv): PastKv {
  const ifCompacted =
    <T>(read: () => Promise<T>) =>
    (error: unknown): Promise<T> => {
      if (hasCode(error, 'STORE_COMPACTED')) return read();
      throw error;
    };
  return {
    get: (...call) => kv.get(...call).catch(ifCompacted(() => retained.get(...call))),
    list: (...call) => kv.list(...call).catch(ifCompacted(() => retained.list(...call))),
    watch: (...call) => retained.watch(...call),
    currentRevision: () => kv.currentRevision(),
  };
}
