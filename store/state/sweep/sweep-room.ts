/**
 * Whether the disk has room for a sweep (S78). It copies each deleted value to the history, and the
 * original's space returns only with a later merge. Once the delete is compacted, it copies none.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import { currentBounds, joinRanges, type Sweep, type SweepQueue } from '../../mvcc';
import type { StoreTuning } from '../../tuning';

/** The most ranges whose size is estimated. Each estimate is a trip to the engine's threads. */
const ESTIMATED_RANGES_MAX = 256;
/** A value is written to the log, and again by each merge before its input is deleted. */
const COPIES = 2;

/** The approximate size of the records that `wanted` sweeps of the queue have yet to pass. */
export async function unsweptBytes(
  sizeBytes: KvEngine['sizeBytes'],
  queue: SweepQueue,
  wanted: readonly Sweep[],
): Promise<number> {
  const all = { start: EMPTY_BYTES, end: undefined };
  const ranges = joinRanges(wanted.flatMap((sweep) => queue.unswept(sweep, all)));
  let bytes = 0;
  for (const range of ranges.slice(0, ESTIMATED_RANGES_MAX)) {
    bytes += await sizeBytes(currentBounds(range));
  }
  return bytes;
}

/** Why `copiedBytes` must wait. No more than a batch of clients' writes never does. */
export function copyObstacle(
  copiedBytes: number,
  spareBytes: number,
  tuning: Pick<StoreTuning, 'batchLimits' | 'spareBytes'>,
): string | undefined {
  const neededBytes = Math.min(COPIES * copiedBytes, tuning.spareBytes);
  if (copiedBytes <= tuning.batchLimits.bytesMax || spareBytes >= neededBytes) return undefined;
  return `copying its values to the history needs ${neededBytes - spareBytes} more free bytes`;
}
