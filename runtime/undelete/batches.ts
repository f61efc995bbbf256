/** Splits a stream of pairs into batches that fit a transaction. */
import type { KeyValue } from '../../store';

/** Within the default limits of a transaction, and small enough not to delay other writers. */
const BATCH = { keys: 128, bytes: 512 * 1024 } as const;

/** A pair that is larger than a batch is alone in one. */
export async function* batchesOf<T extends Pick<KeyValue, 'key' | 'value'>>(
  pairs: AsyncIterable<T>,
): AsyncGenerator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    const size = 2 * pair.key.length + pair.value.length;
    if (batch.length === BATCH.keys || (bytes > 0 && bytes + size > BATCH.bytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
