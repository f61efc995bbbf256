/**
 * The pairs of a range in key order, as they were at a revision. The latest state is a scan of the
 * current column; an older one merges it (written at most at r) with the history (written at most
 * at r, superseded above r): a key's state at r is in exactly one of the two.
 */
import { compareBytes } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { corrupt, decodeCurrent, type KnownKeys } from '../../mvcc';
import { iterateCurrent, iterateKnown } from './current-column';
import { EntryStream } from './entry-stream';
import { isVisibleAt, pastVersions } from './past-versions';
import type { ReadView } from './read-view';

/** What to walk over. */
export interface Walk {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly range: KeyRange;
  /** 0: the latest. */
  readonly revision: Revision;
  /** As of `view`. */
  readonly known: KnownKeys;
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

/** Caps `chunkSize`. Enough for a page of 500 and the extra pair that determines `more`. */
const CHUNK_SIZE_MAX = 1_000;

/** Passes each pair to `take`. Returns false if `take` stopped the walk by returning false. */
export async function walkRange(
  walk: Walk,
  take: (keyValue: KeyValue) => boolean,
): Promise<boolean> {
  const { range, revision, view } = walk;
  if (range.end !== undefined && Buffer.compare(range.start, range.end) >= 0) return true;
  const current = currentStream(walk);
  try {
    if (revision !== 0 && revision !== view.revision) return await mergePast(walk, current, take);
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

/** Advances both sides together, so that neither is read far beyond the last pair taken. */
async function mergePast(
  walk: Walk,
  current: EntryStream<KeyValue>,
  take: (keyValue: KeyValue) => boolean,
): Promise<boolean> {
  const { engine, revision } = walk;
  const chunks = pastVersions(walk);
  let lastTaken: KeyValue | undefined;
  try {
    for (let at = 0, chunk = await chunks.next(); ;) {
      if (!chunk.done && at === chunk.value.length) [at, chunk] = [0, await chunks.next()];
      const wait = current.fill();
      if (wait !== undefined) await wait;
      const { head } = current;
      const past = chunk.done ? undefined : chunk.value[at];
      if (past && (head === undefined || compareBytes(past.keyValue.key, head.key) <= 0)) {
        at += 1;
        if (!isVisibleAt(past, revision)) continue;
        lastTaken = past.keyValue;
        if (!take(lastTaken)) return false;
        continue;
      }
      if (head === undefined) return true;
      current.advance();
      if (head.modRevision <= revision) {
        if (!take(head)) return false;
      } else if (head.createRevision <= revision && !isSameKey(head, lastTaken)) {
        // A seek passes a record with a damaged key without verifying it.
        throw corrupt(engine.location, 'a key version is missing from the history');
      }
    }
  } finally {
    await chunks.return(undefined);
  }
}

function isSameKey(pair: KeyValue, other: KeyValue | undefined): boolean {
  return other !== undefined && compareBytes(pair.key, other.key) === 0;
}

function currentStream(walk: Walk): EntryStream<KeyValue> {
  const { engine, view, range, revision, chunkSize, expectedBytes, reverse = false } = walk;
  const { location } = engine;
  const options = { snapshot: view.snapshot, expectsTextKeys: true, reverse };
  const mustScan = reverse || view.sweeps.sweeps.length > 0 || walk.known.rest === range;
  return new EntryStream({
    iterator: mustScan
      ? iterateCurrent(engine, view.sweeps.asOf(revision), range, options)
      : iterateKnown(engine, walk.known, options),
    expectedBytes,
    ...(chunkSize !== undefined && { chunkSize: Math.min(chunkSize, CHUNK_SIZE_MAX) }),
    decode: ({ key, value }) => decodeCurrent(location, key, value).keyValue,
  });
}
