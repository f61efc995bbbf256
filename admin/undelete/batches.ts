/** Splits a stream of pairs into batches that fit a transaction. */
import type { KeyValue } from '../../store';
import { DEFAULT_TUNING, type StoreTuning } from '../../store/tuning';

/** A pair that is larger than a batch is alone in one. */
export async function* batchesOf<T extends Pick<KeyValue, 'key' | 'value'>>(
  pairs: AsyncIterable<T>,
  { undeleteBatch: limits }: StoreTuning = DEFAULT_TUNING,
): AsyncGenerator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    const size = 2 * pair.key.length + pair.value.length;
    if (batch.length === limits.keys || (bytes > 0 && bytes + size > limits.bytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
