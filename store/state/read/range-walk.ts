/** The pairs of a range at any revision: the index names their records, a chunk at a time. */
import { EMPTY_BYTES, keyAfter } from '../../../base/encoding/bytes';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { Candidates, IndexReader, Version } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { RecordReader } from './record-reader';

/** What a walk reads from. Removal must leave the walk's revision alone. */
export interface WalkSource {
  readonly index: IndexReader;
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
  /** Gives the event loop a turn. */
  readonly pause: () => Promise<void>;
}

/** What to walk over. */
export interface Walk {
  readonly range: KeyRange;
  readonly revision: Revision;
  /** The pairs may lack their values. */
  readonly keysOnly?: boolean | undefined;
  readonly reverse?: boolean;
  /** Other pairs may be skipped. */
  readonly candidates?: Candidates | undefined;
  /** How many pairs and bytes the caller takes at most, as far as it knows. */
  readonly expectedPairs?: number | undefined;
  readonly expectedBytes?: number | undefined;
}

/** Takes a pair. False stops the walk. */
export type Take = (keyValue: KeyValue) => boolean;

/** By how much each chunk is longer than the one before, while the caller's needs are unknown. */
const GROWTH = 8;
/** Searching the index for candidates takes as long for this many keys as reading one record. */
const SCANNED_PER_RECORD = 64;

/** Passes each pair to `take`. Returns false if `take` stopped the walk. */
export async function walkRange(source: WalkSource, walk: Walk, take: Take): Promise<boolean> {
  const scannedKeys = walk.candidates ? source.index.count(walk.range, walk.revision) : 0;
  if (scannedKeys > SCANNED_PER_RECORD * source.tuning.rangeChunk.records) await source.pause();
  const chunks = chunksOf(source, walk);
  const { expectedPairs = Infinity, expectedBytes = 0 } = walk;
  let pairs = 0;
  let bytes = 0;
  let ahead: Promise<readonly KeyValue[] | undefined> | undefined;
  const readNext = (): Promise<readonly KeyValue[] | undefined> => {
    const { value: versions } = chunks.next();
    if (versions === undefined) return Promise.resolve(undefined);
    pairs += versions.length;
    bytes += bytesOf(versions);
    return pairsOf(source, versions, walk.keysOnly === true);
  };
  try {
    for (let reading = readNext(); ; reading = ahead ?? readNext()) {
      const chunk = await reading;
      if (chunk === undefined) return true;
      // The engine's threads read on meanwhile, if the caller is known to want more.
      ahead = pairs < expectedPairs && bytes < expectedBytes ? readNext() : undefined;
      for (const pair of chunk) if (!take(pair)) return false;
    }
  } finally {
    if (ahead !== undefined) await ahead.catch(() => undefined);
  }
}

function* chunksOf({ index, tuning }: WalkSource, walk: Walk): Generator<Version[], undefined> {
  const { revision, reverse = false, keysOnly = false, expectedPairs, expectedBytes } = walk;
  const { records, bytes } = tuning.rangeChunk;
  const isStreamed = !keysOnly && (expectedPairs ?? Infinity) > records;
  const limitMax = isStreamed ? Math.min(tuning.streamedRecords, records) : records;
  const bytesMax = keysOnly ? records * bytes : bytes;
  let { range } = walk;
  const { candidates } = walk;
  const bounds =
    candidates && index.bounds(range, revision, candidates.selection, candidates.count);
  let limit = expectedPairs ?? (expectedBytes === undefined ? tuning.lookups.syncRecords : records);
  for (; ; limit *= GROWTH) {
    limit = Math.min(limit, limitMax);
    const versions = index.versions(range, revision, { limit, bytesMax, reverse, bounds });
    const last = versions.at(-1);
    if (last === undefined) return;
    yield versions;
    // Otherwise the rest of the range would be searched twice for a match.
    if (bounds && versions.length < limit && bytesOf(versions) < bytesMax) return;
    range = reverse ? { ...range, end: last.key } : { ...range, start: keyAfter(last.key) };
  }
}

function bytesOf(versions: readonly Version[]): number {
  return versions.reduce((sum, { bytes }) => sum + bytes, 0);
}

async function pairsOf(
  { records, tuning, pause }: WalkSource,
  versions: readonly Version[],
  keysOnly: boolean,
): Promise<readonly KeyValue[]> {
  if (!keysOnly) return records.read(versions);
  if (versions.length === tuning.rangeChunk.records) await pause();
  const pairs: KeyValue[] = [];
  for (let at = 0; at < versions.length;) {
    const { pair } = versions[at] as Version;
    if (pair !== undefined) {
      pairs.push(pair);
      at += 1;
      continue;
    }
    // Only the record has the numbers of a version that has ended.
    const end = endOfChunk(versions, at, tuning.rangeChunk.bytes);
    const part = versions.slice(at, end);
    const read = await records.read(part.filter((each) => each.pair === undefined));
    let next = 0;
    for (const each of part) pairs.push(each.pair ?? withoutRecord(read[next++] as KeyValue, each));
    at = end;
  }
  return pairs;
}

/** Where the records from `start` on that must be read reach `bytesMax`. */
function endOfChunk(versions: readonly Version[], start: number, bytesMax: number): number {
  let end = start;
  for (let bytes = 0; end < versions.length && bytes < bytesMax; end++) {
    const version = versions[end] as Version;
    if (version.pair === undefined) bytes += version.bytes;
  }
  return end;
}

/** A view on the record would keep its value in memory. */
function withoutRecord(pair: KeyValue, { key }: Version): KeyValue {
  return { ...pair, key, value: EMPTY_BYTES };
}
