/**
 * Replaces a damaged log in place. The new log is one batch in a segment without a predecessor, so
 * it takes effect atomically: after a crash, either the old log or the new one counts.
 */
import { equalBytes } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { Random } from '../../base/ports/random';
import type { HardState } from '../core';
import { batchBytes, encodeBatch, entryRecord } from './batch';
import { BatchBuffer } from './record';
import { endOf, type Run } from './runs';
import { SEGMENT_HEADER_BYTES, segmentNames, type SegmentHeader } from './segment';
import { SegmentFiles } from './segment-files';
import { readSyncedEnds } from './synced-end';

interface LogPlace {
  readonly disk: Disk;
  readonly directory: string;
}

/** The directory of a copy that {@link keepCopy} made. */
export function copyPath(directory: string, copy: number): string {
  return `${directory}.damaged-${copy}`;
}

/** Copies the segments to a directory beside the log; returns the copy's number. */
export async function keepCopy({ disk, directory }: LogPlace): Promise<number> {
  let copy = 1;
  while ((await disk.list(copyPath(directory, copy))).length > 0) copy += 1;
  // Or each attempt that fails later, as on a full disk, would take the space of another copy.
  if (copy > 1 && (await isCopyOf(disk, copyPath(directory, copy - 1), directory))) copy -= 1;
  const target = copyPath(directory, copy);
  const copied = await disk.list(target);
  try {
    await disk.makeDirectory(target);
    for (const { name } of segmentNames(await disk.list(directory))) {
      const bytes = copied.includes(name) ? undefined : await disk.readFile(`${directory}/${name}`);
      if (bytes !== undefined) await disk.replaceFile(`${target}/${name}`, bytes);
    }
    // An attempt that was killed may not have synced its last name.
    await disk.syncDirectory(target);
  } catch (error) {
    // Or each start on a full disk would leave another part of a copy.
    await disk.remove(target);
    throw error;
  }
  return copy;
}

/** Whether each segment of `copy` is still in the log, unchanged. */
async function isCopyOf(disk: Disk, copy: string, directory: string): Promise<boolean> {
  const names = segmentNames(await disk.list(copy));
  for (const { name } of names) {
    const bytes = await disk.readFile(`${directory}/${name}`);
    const kept = bytes && (await disk.readFile(`${copy}/${name}`));
    if (bytes === undefined || kept === undefined || !equalBytes(bytes, kept)) return false;
  }
  return names.length > 0;
}

/** Writes the new log under the identity in `header`, then removes the old segments. */
export async function rewriteLog(
  { disk, directory, random }: LogPlace & { readonly random: Random },
  log: { readonly header: SegmentHeader; readonly run: Run; readonly hardState: HardState },
): Promise<void> {
  const { run, hardState } = log;
  const old = segmentNames(await disk.list(directory));
  // `synced-end` may name a segment that is gone. A later one supersedes it (R70).
  const [synced] = await readSyncedEnds(disk, directory);
  const highest = Math.max(old.at(-1)?.sequence ?? 0, synced?.sequence ?? 0);
  const records = run.entries.map(entryRecord);
  const files = new SegmentFiles({ disk, directory, segmentBytes: 0 });
  const fields = {
    ...log.header,
    salt: random.below(2 ** 32),
    // Each segment with an unreadable header may have begun an incarnation.
    incarnation: log.header.incarnation + highest - log.header.sequence,
    sequence: highest + 1,
    nextIndex: run.base + 1,
    previousSequence: 0,
    prevEnd: 0,
    prevChain: 0,
    firstBatch: 1,
  };
  const { index: lastIndex, term: lastTerm } = endOf(run);
  const bytes = encodeBatch(
    new BatchBuffer(),
    { offset: SEGMENT_HEADER_BYTES, salt: fields.salt, chain: 0 },
    {
      number: 1,
      hardState,
      hasHardState: true,
      records,
      position: { lastIndex: run.base, lastTerm: run.baseTerm ?? 0 },
      end: { lastIndex, lastTerm },
    },
  );
  const { file } = await files.create(fields, SEGMENT_HEADER_BYTES + batchBytes(records), true);
  await file.writeAndSync(SEGMENT_HEADER_BYTES, bytes);
  await file.close();
  for (const { name } of old) await files.remove(name);
}
