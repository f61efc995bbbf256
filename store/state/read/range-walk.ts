/**
 * The pairs of a range in key order, as they were at a revision. The latest state is a scan of the
 * current column; an older one merges it (written at most at r) with the history (written at most
 * at r, superseded above r): a key's state at r is in exactly one of the two.
 */
import { compareBytes, equalBytes, keyAfter } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { KvEngine } from '../../engine';
import { isEmptyRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { decodeCurrent, type KnownKeys } from '../../mvcc';
import { iterateCurrent, iterateKnown } from './current-column';
import { EntryStream } from './entry-stream';
import { missingVersion } from './history-lane';
import type { PastRange } from './history-scan';
import { PastVersions } from './past-versions';
import type { ReadView } from './read-view';

/** What to walk over. */
export interface Walk {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly range: KeyRange;
  /** 0: the latest. */
  readonly revision: Revision;
  /** As of `view`. */
  readonly known: KnownKeys | undefined;
  readonly mayHaveDeleted: PastRange['mayHaveDeleted'];
  /** Acquires the present view, unless it is iterator-backed or lacks `revision`. */
  readonly newerView: () => ReadView | undefined;
  /** The number of pairs that the result needs, if known. */
  readonly chunkSize?: number | undefined;
  /** The size at which the caller will stop, if known; nothing is read ahead beyond it. */
  readonly expectedBytes?: number | undefined;
  /** From the last key to the first. Only if {@link canReverse}. */
  readonly reverse?: boolean;
}

/** Whether one engine iterator holds all pairs, and can run backward (S64). */
export function canReverse({ view, revision }: Walk): boolean {
  const isLatest = revision === 0 || revision === view.revision;
  return (
    isLatest && !view.snapshot.isIteratorBacked && view.sweeps.asOf(revision).sweeps.length === 0
  );
}

/** Takes a pair. False stops the walk. */
type Take = (keyValue: KeyValue) => boolean;

/** Passes each pair to `take`. Returns false if `take` stopped the walk. */
export async function walkRange(walk: Walk, take: Take): Promise<boolean> {
  const { range, revision, view } = walk;
  if (isEmptyRange(range)) return true;
  if (revision !== 0 && revision !== view.revision) return walkPast(walk, take);
  const current = currentStream(walk);
  try {
    for (;;) {
      const wait = current.fill();
      if (wait !== undefined) await wait;
      if (current.head === undefined) return true;
      if (!take(current.head)) return false;
      current.advance();
    }
  } finally {
    await current.close();
  }
}

/**
 * A flush makes the view iterator-backed, and each seek or lookup then takes its own trips (S64).
 * Every view has the same pairs at an older revision, so the walk goes on in a newer one.
 */
async function walkPast(walk: Walk, take: Take): Promise<boolean> {
  let result = await mergePast(walk, take, true);
  while (typeof result !== 'boolean') {
    mark('past read moved to a newer view');
    const newer = walk.newerView();
    const rest = { ...walk, view: newer ?? walk.view, range: result, known: undefined };
    result = await mergePast(rest, take, newer !== undefined).finally(() => newer?.release());
  }
  return result;
}

/**
 * Merges each chunk of the current column with its history, so that neither is read far beyond the
 * last pair taken. With `mayLeaveView`, returns the rest of the range once the view is slow.
 */
async function mergePast(
  walk: Walk,
  take: Take,
  mayLeaveView: boolean,
): Promise<boolean | KeyRange> {
  const { engine, view, range, revision } = walk;
  const current = currentStream(walk);
  const past = new PastVersions(walk);
  let lastKey: Uint8Array | undefined;
  const takePair = (pair: KeyValue): boolean => {
    lastKey = pair.key;
    return take(pair);
  };
  const takeCurrent = (pair: KeyValue): boolean => {
    if (pair.modRevision <= revision) return takePair(pair);
    // A seek passes a record with a damaged key without verifying it (S7).
    const isTaken = lastKey !== undefined && equalBytes(lastKey, pair.key);
    if (pair.createRevision <= revision && !isTaken) throw missingVersion(engine);
    return true;
  };
  try {
    for (let { start } = range; ;) {
      const pairs = await current.takeChunk();
      const last = pairs.at(-1);
      const window = { range: { start, end: last ? keyAfter(last.key) : range.end }, pairs };
      let at = 0;
      for await (const versions of past.within(window)) {
        for (const version of versions) {
          for (; isBefore(pairs[at], version); at++) {
            if (!takeCurrent(pairs[at] as KeyValue)) return false;
          }
          if (!takePair(version)) return false;
        }
        if (mayLeaveView && view.snapshot.isIteratorBacked && lastKey !== undefined) {
          return { start: keyAfter(lastKey), end: range.end };
        }
      }
      if (!pairs.slice(at).every(takeCurrent)) return false;
      if (last === undefined) return true;
      start = keyAfter(last.key);
    }
  } finally {
    await Promise.all([current.close(), past.close()]);
  }
}

function isBefore(pair: KeyValue | undefined, other: KeyValue): boolean {
  return pair !== undefined && compareBytes(pair.key, other.key) < 0;
}

function currentStream(walk: Walk): EntryStream<KeyValue> {
  const { engine, view, range, revision, known, chunkSize, expectedBytes, reverse = false } = walk;
  const { location } = engine;
  const { records, recordsMax } = view.tuning.scanChunk;
  const options = { snapshot: view.snapshot, expectsTextKeys: true, reverse };
  const mustScan = reverse || view.sweeps.sweeps.length > 0 || !known || known.rest === range;
  return new EntryStream({
    iterator: mustScan
      ? iterateCurrent(engine, view.sweeps.asOf(revision), range, options)
      : iterateKnown(engine, view, range, known, options),
    expectedBytes,
    fullChunkSize: records,
    ...(chunkSize !== undefined && { chunkSize: Math.min(chunkSize, recordsMax) }),
    decode: ({ key, value }) => decodeCurrent(location, key, value).keyValue,
  });
}
