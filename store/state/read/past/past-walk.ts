/**
 * The pairs of a range at an older revision r. A key's state at r is either still in the current
 * column (written at most at r), or in the history (written at most at r, superseded above r).
 * For each chunk of the current column, the walk
 *
 * 1. finds the engine keys of the versions in the history: in `change-index.ts`, or, for a revision
 *    that the index does not reach, by `history-scan.ts`;
 * 2. looks those records up, and verifies them;
 * 3. merges them with the chunk.
 *
 * So neither column is read far beyond the last pair that the caller takes.
 */
import { compareBytes, equalBytes, keyAfter } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import { chunksOf } from '../../../engine';
import type { KeyRange, KeyValue } from '../../../kv';
import { decodeHistory } from '../../../mvcc';
import { currentStream, type Take, type Walk } from '../current-stream';
import { iterateLookups } from '../lookups';
import { scanHistory } from './history-scan';
import { isReplaced, missingVersion } from './past-range';

/**
 * A flush makes the view iterator-backed, and each seek or lookup then takes its own trips (S64).
 * Every view has the same pairs at an older revision, so the walk goes on in a newer one.
 */
export async function walkPast(walk: Walk, take: Take): Promise<boolean> {
  let result = await mergePast(walk, take, true);
  while (typeof result !== 'boolean') {
    mark('past read moved to a newer view');
    const newer = walk.newerView();
    const rest = { ...walk, view: newer ?? walk.view, range: result, known: undefined };
    result = await mergePast(rest, take, newer !== undefined).finally(() => newer?.release());
  }
  return result;
}

/** With `mayLeaveView`, returns the rest of the range once the view is slow. */
async function mergePast(
  walk: Walk,
  take: Take,
  mayLeaveView: boolean,
): Promise<boolean | KeyRange> {
  const { engine, view, range, revision } = walk;
  const current = currentStream(walk);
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
      const part = { start, end: last ? keyAfter(last.key) : range.end };
      let at = 0;
      for await (const versions of readVersions({ ...walk, range: part }, pairs)) {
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
    await current.close();
  }
}

/** The versions that were visible at the revision and are not current, in key order. */
async function* readVersions(
  walk: Walk,
  pairs: readonly KeyValue[],
): AsyncGenerator<readonly KeyValue[], void> {
  const { engine, view, revision, chunkSize } = walk;
  const limits = { ...view.tuning.lookupChunk, records: view.tuning.pastLookups };
  /** The key of a later version that implies a visible one, which a seek may have passed (S7). */
  let implied: Uint8Array | undefined;
  for await (const historyKeys of findVersions(walk, pairs)) {
    const lookups = iterateLookups(engine, view, historyKeys, (key) => key, limits);
    for await (const chunk of chunksOf(lookups, chunkSize)) {
      yield chunk.flatMap(({ key, value }) => {
        const { keyValue, supersededMain } = decodeHistory(engine.location, key, value);
        if (implied && !equalBytes(implied, keyValue.key)) throw missingVersion(engine);
        if (isReplaced(keyValue, revision)) implied = keyValue.key;
        if (revision < keyValue.modRevision || supersededMain <= revision) return [];
        implied = undefined;
        return keyValue;
      });
    }
  }
  if (implied) throw missingVersion(engine);
}

/** The versions' engine keys; a scan adds others. The index may lose the revision at any time. */
async function* findVersions(
  walk: Walk,
  pairs: readonly KeyValue[],
): AsyncGenerator<readonly Uint8Array[], void> {
  for (let range: KeyRange | undefined = walk.range; range !== undefined;) {
    const read: Walk = { ...walk, range };
    const found = walk.changes.versions(read);
    if (found === undefined) {
      mark('past versions by a scan');
      const left = pairs.filter(({ key }) => compareBytes(key, read.range.start) >= 0);
      return yield* scanHistory(read, left);
    }
    mark('past versions from the change index');
    yield found.historyKeys;
    range = found.rest;
  }
}

function isBefore(pair: KeyValue | undefined, other: KeyValue): boolean {
  return pair !== undefined && compareBytes(pair.key, other.key) < 0;
}
