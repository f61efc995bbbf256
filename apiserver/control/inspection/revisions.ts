/** Reads of the store's past. They use only `Kv`, so they work on etcd too. */
import type { Eventual } from '../../../base/async/eventual';
import { utf8 } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import type { KeyValue, Kv, KvWatch, Revision, WatchBatch } from '../../../store/index';

/** A key, and the store that holds it. */
export interface StoredKey {
  readonly kv: Kv;
  readonly key: Uint8Array;
}

/** The revisions that can be read. */
export interface RetainedRange {
  /** 0 if the store was never compacted. */
  readonly compacted: number;
  readonly current: number;
}

/**
 * Probes with reads of `key`, which the caller must be permitted to read. keelson's errors name the
 * compact revision. etcd's do not, so there it takes a bisection.
 */
export async function retainedRange(kv: Kv, key = utf8('/')): Promise<RetainedRange> {
  const current = await kv.currentRevision();
  let low = 1;
  let high: number = current;
  for (let probe = 1; low < high; probe = Math.floor((low + high) / 2)) {
    try {
      await kv.get(key, { revision: probe as Revision });
      high = probe;
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED')) throw error;
      const compacted = error.details['compactRevision'];
      if (typeof compacted === 'number')
        return { compacted, current: Math.max(current, compacted) };
      low = probe + 1;
    }
  }
  return { compacted: low === 1 ? 0 : low, current };
}

/** The stored state at a revision, or the latest for 0; undefined if there was none. */
export async function stateAt(
  { kv, key }: StoredKey,
  revision: number,
  signal: AbortSignal,
): Promise<KeyValue | undefined> {
  const options = { revision: revision as Revision, signal };
  return (await kv.get(key, options)).keyValue;
}

/**
 * Passes on the batches of a watch until it ends or `onBatch` returns false. One of them is sure to
 * reach the revision that was current at the call.
 */
export async function consume(
  watch: KvWatch,
  onBatch: (batch: WatchBatch) => Eventual<boolean>,
): Promise<void> {
  const read = async (): Promise<void> => {
    for await (const batch of watch) if (!(await onBatch(batch))) return;
  };
  let isOpen = true;
  // The request times out while a long catch-up is ahead of it.
  const awaitProgress = (): Promise<unknown> =>
    watch.requestProgress().catch((error: unknown) => {
      if (isOpen && hasCode(error, 'STORE_TIMEOUT')) return awaitProgress();
      throw error;
    });
  const reading = read();
  try {
    await Promise.race([reading, awaitProgress().then(() => reading)]);
  } finally {
    isOpen = false;
    watch.close();
  }
}
