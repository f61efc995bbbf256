/** The copy of an index that is stored, and what a start costs without one (S76). */
import type { EngineEntry } from '../engine';
import { encodeIndexParts, RecordWriter, type IndexRecord, type KeyIndex } from '../mvcc';
import type { StoreTuning } from '../tuning';

/** An index as it is now, to be written one part at a time. */
export class IndexCopy {
  readonly #parts: Iterator<EngineEntry, void>;
  #record: IndexRecord;

  constructor(
    index: KeyIndex,
    position: Pick<IndexRecord, 'generation' | 'revision' | 'compactDone'>,
    { storedIndex }: StoreTuning,
  ) {
    const image = index.image();
    const { first, end, removedBytes, chunkEntries } = image.history;
    const history = { first, end, removedBytes, chunkEntries };
    const hash = index.hash.slice();
    const { largestBytes } = image;
    this.#record = { ...position, parts: 0, bytes: 0, hash, largestBytes, history };
    const { generation } = position;
    this.#parts = encodeIndexParts(new RecordWriter(), image, generation, storedIndex.partBytes);
  }

  /** The meta record for the parts so far. */
  get record(): IndexRecord {
    return this.#record;
  }

  /** Undefined after the last part. */
  next(): EngineEntry | undefined {
    const { value: part } = this.#parts.next();
    if (part === undefined) return undefined;
    const { parts, bytes } = this.#record;
    this.#record = { ...this.#record, parts: parts + 1, bytes: bytes + part.value.length };
    return part;
  }
}

/** Whether storing an index now would shorten the next start. */
export function shortensStart(
  index: KeyIndex,
  replayedBytes: number,
  { storedIndex }: StoreTuning,
): boolean {
  return replayedBytes >= Math.max(storedIndex.stopBytesMin, index.memoryBytes);
}

/** What replaying all changes costs, in the measure of `tuning.storedIndex`. */
export function rebuildBytes({ keys, liveBytes, history }: KeyIndex, tuning: StoreTuning): number {
  const overhead = (keys + history.length) * tuning.storedIndex.changeBytes;
  return liveBytes + history.bytesFrom(0) + overhead;
}
