/** What a walk over a range asks for, and its pairs in the current column. */
import type { KvEngine } from '../../engine';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { decodeCurrent, type KeySetChanges, type KnownKeys } from '../../mvcc';
import { iterateCurrent, iterateKnown } from './current-column';
import { EntryStream } from './entry-stream';
import type { ChangeIndex } from './past/change-index';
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
  readonly keySet: KeySetChanges;
  readonly changes: ChangeIndex;
  /** Acquires the present view, unless it is iterator-backed or lacks `revision`. */
  readonly newerView: () => ReadView | undefined;
  /** The number of pairs that the result needs, if known. */
  readonly chunkSize?: number | undefined;
  /** The size at which the caller will stop, if known; nothing is read ahead beyond it. */
  readonly expectedBytes?: number | undefined;
  /** From the last key to the first. Only if {@link canReverse}. */
  readonly reverse?: boolean;
}

/** Takes a pair. False stops the walk. */
export type Take = (keyValue: KeyValue) => boolean;

/** At an older revision, it includes the keys that a later sweep has yet to remove. */
export function currentStream(walk: Walk): EntryStream<KeyValue> {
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
