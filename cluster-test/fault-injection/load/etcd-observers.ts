/** Short watches through etcd's API, in the situations where progress can be false (S34, S36). */
import { isStoreError, type Revision } from '../../../store';
import { BANK, LISTS } from '../history/places';
import type { EtcdWatch, EtcdWatchStream } from './etcd-watch-stream';
import { pause } from './notebook';
import type { Worker, Workload, Workplace } from './workload';

const REQUESTS = 10;
const REQUEST_MS = 100;
/** Long enough for a replica to fill the buffers of a stream, or to apply a compaction. */
const SETTLE_MS = 400;
/** How far ahead a watch may start. The default load writes about as many in a second. */
const FUTURE_REVISIONS_MAX = 100;

/** One client has several watches on a stream, and one is overtaken by compaction. */
export const etcdObservers: Workload = (place) => [sharedStream(place), compactedWatch(place)];

/** Watches from the past, the present and the future share each progress response. */
function sharedStream({ random, reached, etcdWatches }: Workplace): Worker {
  const own = random.fork('etcd observers');
  const next = async (): Promise<void> => {
    const { slowest, fastest } = reached();
    const watches: EtcdWatch[] = [
      { client: 'etcd-past', range: BANK, after: slowest },
      { client: 'etcd-present', range: LISTS, after: fastest },
      { client: 'etcd-future', range: BANK, after: fastest + own.below(FUTURE_REVISIONS_MAX) },
    ];
    await follow(etcdWatches(watches));
  };
  return { pauseMs: 1_000, next };
}

/**
 * A watch catches up on history without being read, so it lags with a progress request pending.
 * That history is then compacted, but only as far as no native watch needs it, since those never
 * relist.
 */
function compactedWatch({ startRevision, store, reached, etcdWatches }: Workplace): Worker {
  const { kv } = store('compactor');
  let oldest = startRevision + 1;
  const next = async (): Promise<void> => {
    const { slowest } = reached();
    if (slowest <= oldest) return;
    const stream = etcdWatches([{ client: 'etcd-compacted', range: '', after: oldest - 1 }]);
    stream.requestProgress();
    await pause(SETTLE_MS);
    await kv.compact(slowest as Revision).catch((error: unknown) => {
      if (!isStoreError(error)) throw error;
    });
    oldest = slowest;
    await pause(SETTLE_MS);
    await follow(stream);
  };
  return { pauseMs: 3_000, next };
}

/** Reads the stream for a second while requesting progress, and closes it. */
async function follow(stream: EtcdWatchStream): Promise<void> {
  stream.read();
  for (let i = 0; i < REQUESTS; i++) {
    await pause(REQUEST_MS);
    stream.requestProgress();
  }
  stream.close();
}
