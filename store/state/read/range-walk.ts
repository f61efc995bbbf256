/** The pairs of a range at any revision: the index names their records, a chunk at a time. */
import { runSteps } from '../../../base/async/steps';
import { EMPTY_BYTES, keyAfter } from '../../../base/encoding/bytes';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { Candidates, IndexReader, RecordNames, Version } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { Fetched, RecordReader, TakeRecord } from './record-reader';

/** What a walk reads from. Removal must leave the walk's revision alone. */
export interface WalkSource {
  readonly index: IndexReader;
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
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

type Chunk = Pick<RecordNames, 'length' | 'bytes' | 'lastKey'>;
type VersionChunk = Chunk & { readonly versions: readonly Version[] };
/** Lists the leading versions of a range. */
type List<Listed> = (...asked: Parameters<IndexReader['names']>) => Listed;

/** By how much each chunk is longer than the one before, while the caller's needs are unknown. */
const GROWTH = 8;
/** Searching the index for candidates takes as long for this many keys as reading one record. */
const SCANNED_PER_RECORD = 64;

/** Passes each pair to `take`. Returns false if `take` stopped the walk. */
export async function walkRange(source: WalkSource, walk: Walk, take: Take): Promise<boolean> {
  if (walk.keysOnly !== true) return walkRecords(source, walk, (record) => take(record.pair()));
  if (isLongSearch(source, walk)) await source.records.pause();
  const list: List<VersionChunk> = (...asked) => {
    const versions = source.index.versions(...asked);
    const bytes = versions.reduce((sum, each) => sum + each.bytes, 0);
    return {
      versions,
      length: versions.length,
      bytes,
      lastKey: versions.at(-1)?.key ?? EMPTY_BYTES,
    };
  };
  for (const { versions } of chunksOf(source, walk, list)) {
    for (const pair of await keysOf(source, versions)) if (!take(pair)) return false;
  }
  return true;
}

/** Like {@link walkRange} with values, but makes no object for a pair that the cache has. */
export async function walkRecords(
  source: WalkSource,
  walk: Walk,
  take: TakeRecord,
): Promise<boolean> {
  const { index, records } = source;
  if (isLongSearch(source, walk)) await records.pause();
  const chunks = chunksOf(source, walk, (...asked) => index.names(...asked));
  const { expectedPairs = Infinity, expectedBytes = 0 } = walk;
  let pairs = 0;
  let bytes = 0;
  let ahead: Promise<Fetched> | undefined;
  try {
    for (let names = chunks.next().value; names !== undefined;) {
      pairs += names.length;
      bytes += names.bytes;
      const fetched = ahead && (await ahead);
      // The engine's threads read on meanwhile, if the caller is known to want more.
      const next = pairs < expectedPairs && bytes < expectedBytes ? chunks.next().value : undefined;
      ahead = next && records.lacksFirst(next) ? records.fetch(next) : undefined;
      ahead?.catch(() => undefined);
      if (!(await runSteps(records.visit(names, take, fetched)))) return false;
      names = next ?? chunks.next().value;
    }
    return true;
  } finally {
    if (ahead !== undefined) await ahead.catch(() => undefined);
  }
}

function isLongSearch(
  { index, tuning }: WalkSource,
  { candidates, range, revision }: Walk,
): boolean {
  const keysMax = SCANNED_PER_RECORD * tuning.rangeChunk.records;
  return candidates !== undefined && index.count(range, revision) > keysMax;
}

function* chunksOf<Listed extends Chunk>(
  { index, tuning }: WalkSource,
  walk: Walk,
  list: List<Listed>,
): Generator<Listed, undefined> {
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
    const chunk = list(range, revision, { limit, bytesMax, reverse, bounds });
    if (chunk.length === 0) return;
    yield chunk;
    if (chunk.length < limit && chunk.bytes < bytesMax) return;
    const { lastKey } = chunk;
    range = reverse ? { ...range, end: lastKey } : { ...range, start: keyAfter(lastKey) };
  }
}

async function keysOf(
  { records, tuning }: WalkSource,
  versions: readonly Version[],
): Promise<readonly KeyValue[]> {
  if (versions.length === tuning.rangeChunk.records) await records.pause();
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
