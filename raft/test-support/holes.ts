/** Damages a WAL segment as a writer does that skips a batch, or writes it from a reused buffer. */
import { assert } from '../../base/assert';
import { decodeSegmentHeader, scanSegment } from '../wal/segment';

/** What is in the place of the batch: nothing, the next batch, or the start of the next batch. */
export const HOLE_SHAPES = ['zeros', 'next', 'mixed'] as const;

/** Overwrites the batches that hold these entries. Returns how many of them the segment has. */
export function punchHoles(
  segment: Uint8Array,
  indexes: readonly number[],
  shape: (typeof HOLE_SHAPES)[number] = 'zeros',
): number {
  const header = decodeSegmentHeader(segment);
  assert('salt' in header, 'the segment has a header');
  const { batches, end } = scanSegment(segment, header, { limit: segment.length, keepAbove: 0 });
  let count = 0;
  for (const [i, { start, seal }] of batches.entries()) {
    if (!indexes.some((index) => index >= seal.firstIndex && index <= seal.lastIndex)) continue;
    const next = batches[i + 1]?.start ?? end;
    const length = shape === 'mixed' ? 64 : next - start;
    if (shape === 'zeros') segment.fill(0, start, next);
    else segment.copyWithin(start, next, next + length);
    count += 1;
  }
  return count;
}
