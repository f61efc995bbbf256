/**
 * The pairs of a range in key order, as they were at a revision. The latest state is a scan of the
 * current column; an older one merges it (written at most at r) with the history (written at most
 * at r, superseded above r): a key's state at r is in exactly one of the two.
 */
import type { KvEngine } from '../../engine';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { decodeCurrent, decodeHistory, historyBounds } from '../../mvcc';
import { iterateCurrent } from './current-column';
import { EntryStream } from './entry-stream';
import type { ReadView } from './read-view';

/** What to walk over. */
export interface Walk {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly range: KeyRange;
  /** 0: the latest. */
  readonly revision: Revision;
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
  const isLatest = revision === 0 || revision === view.revision;
  const past = isLatest ? undefined : pastStream(walk);
  try {
    for (;;) {
      const wait = current.fill();
      if (wait !== undefined) await wait;
      const waitPast = past?.fill();
      if (waitPast !== undefined) await waitPast;
      const source = first(current, past);
      if (source?.head === undefined) return true;
      if (!take(source.head)) return false;
      source.advance();
    }
  } finally {
    await current.close();
    await past?.close();
  }
}

function currentStream(walk: Walk): EntryStream<KeyValue> {
  const { engine, view, range, revision, chunkSize, expectedBytes, reverse = false } = walk;
  const { location } = engine;
  const options = { snapshot: view.snapshot, expectsTextKeys: true, reverse };
  return new EntryStream({
    iterator: iterateCurrent(engine, view.sweeps.asOf(revision), range, options),
    expectedBytes,
    ...(chunkSize !== undefined && { chunkSize: Math.min(chunkSize, CHUNK_SIZE_MAX) }),
    decode: ({ key, value }) => {
      const { keyValue } = decodeCurrent(location, key, value);
      return revision === 0 || keyValue.modRevision <= revision ? keyValue : undefined;
    },
  });
}

function pastStream({ engine, view, range, revision }: Walk): EntryStream<KeyValue> {
  const { location } = engine;
  return new EntryStream({
    iterator: engine.iterate(historyBounds(range), { snapshot: view.snapshot }),
    decode: ({ key, value }) => {
      const { keyValue, supersededMain } = decodeHistory(location, key, value);
      const isThere = keyValue.modRevision <= revision && supersededMain > revision;
      return isThere ? keyValue : undefined;
    },
  });
}

/** The stream whose head comes first in key order. */
function first(
  current: EntryStream<KeyValue>,
  past: EntryStream<KeyValue> | undefined,
): EntryStream<KeyValue> | undefined {
  if (past?.head === undefined) return current;
  if (current.head === undefined) return past;
  return Buffer.compare(current.head.key, past.head.key) < 0 ? current : past;
}
