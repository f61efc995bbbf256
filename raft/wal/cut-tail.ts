/** Frees the unused end of a closed log, for a state machine that has no space to open (R67). */
import { assert } from '../../base/assert';
import type { Disk } from '../../base/ports/disk';
import { decodeSegmentHeader, scanSegment, segmentNames } from './segment';
import { SegmentFiles } from './segment-files';

/** Removes only zeros that follow whole batches. Anything else is for the recovery to judge. */
export async function cutUnusedTail(disk: Disk, directory: string): Promise<void> {
  const last = segmentNames(await disk.list(directory)).at(-1);
  const bytes = last && (await disk.readFile(`${directory}/${last.name}`));
  if (last === undefined || bytes === undefined) return;
  const header = decodeSegmentHeader(bytes);
  if (!('bytes' in header) || bytes.length !== header.bytes) return;
  const scan = scanSegment(bytes, header, { limit: bytes.length, keepAbove: Infinity });
  if (scan.badAt !== undefined || scan.batches.length === 0) return;
  assert(scan.end <= bytes.length, 'a cut never extends a segment', { end: scan.end });
  await new SegmentFiles({ disk, directory, segmentBytes: 0 }).cut(last.name, scan.end);
}
