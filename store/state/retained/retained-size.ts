/** Estimates retained history's share of a state's files, which the quota leaves out. */
import type { KvEngine } from '../../engine';
import { isCorruption } from '../../errors';
import type { WatchEvent } from '../../kv';
import { bytesBetween } from '../../timeline';
import type { ReadViews } from '../read/read-view';
import type { HistoryBounds, HistoryTimes } from './history-times';
import { PAST_BOUNDS } from './open-retained';

/** The parts of a state that it measures. */
export interface RetainedSizeOptions {
  readonly engine: KvEngine;
  readonly views: ReadViews;
  readonly times: HistoryTimes;
  readonly bounds: () => HistoryBounds;
  readonly isClosed: () => boolean;
}

/** The bytes of a change's log record and history record, beside its key and the old value. */
const CHANGE_OVERHEAD_BYTES = 64;

/** The size of one state's retained history. */
export class RetainedSize {
  readonly #options: RetainedSizeOptions;
  /** The most that was retained since the last pass, and so may still be in the files. */
  #peakBytes = 0;
  /** What was deleted since the last pass, whose old copies may still be among the current keys. */
  #deletedBytes = 0;

  constructor(options: RetainedSizeOptions) {
    this.#options = options;
  }

  /** The uncompressed size of what is retained, without a period that is compacted in part. */
  get bytes(): number {
    const { retainedRevision, compactRevision } = this.#options.bounds();
    return bytesBetween(this.#options.times.periods, retainedRevision, compactRevision);
  }

  get peakBytes(): number {
    return this.#peakBytes;
  }

  /** Counts the events of revisions that were just applied. */
  applied(events: readonly WatchEvent[]): void {
    let addedBytes = CHANGE_OVERHEAD_BYTES * events.length;
    for (const { kind, keyValue, previous } of events) {
      const bytes = keyValue.key.length + (previous?.value.length ?? 0);
      addedBytes += keyValue.key.length + bytes;
      if (kind === 'delete') this.#deletedBytes += bytes;
    }
    this.#options.times.add(Infinity, addedBytes);
  }

  /** Counts what a sweep has moved to the history, which may be long after its revision. */
  swept(revision: number, recordBytes: number, keys: number): void {
    this.#deletedBytes += recordBytes;
    this.#options.times.add(revision, recordBytes + CHANGE_OVERHEAD_BYTES * keys);
  }

  notePeak(): void {
    this.#peakBytes = Math.max(this.#peakBytes, this.bytes);
  }

  /** Called when a pass has dropped from the files what was removed. */
  reclaimed(): void {
    this.#peakBytes = this.bytes;
    this.#deletedBytes = 0;
  }

  /**
   * The estimated part of the files that they would not have without retained history, which
   * therefore counts neither against the quota nor as the state's size.
   */
  async hiddenBytes(): Promise<number> {
    const { views, engine, isClosed } = this.#options;
    const { bytes } = this;
    const bytesMax = Math.max(bytes, this.#peakBytes);
    if (bytesMax === 0 || isClosed()) return 0;
    const visible = this.#uncompactedBytes;
    const onDisk = await views.use(() => engine.sizeBytes(PAST_BOUNDS));
    // The files are compressed, so they are divided in proportion.
    const share = bytes === 0 ? 0 : (onDisk * bytes) / (bytes + visible);
    return Math.floor(Math.min(bytesMax, Math.max(share, onDisk - visible)));
  }

  /** The size that clients are told. A damaged table must not fail the status that shows it. */
  async visibleBytes(): Promise<number> {
    const { views, engine } = this.#options;
    const hiding = this.hiddenBytes().catch((error: unknown) => {
      if (!isCorruption(error)) throw error;
      return 0;
    });
    const [bytes, hidden] = await Promise.all([views.use(() => engine.sizeBytes()), hiding]);
    return Math.max(0, bytes - hidden);
  }

  /** What the state needs for itself, without any compacted history. */
  ownBytes(): Promise<number> {
    const { views, engine } = this.#options;
    const visible = this.#uncompactedBytes;
    return views.use(async () => {
      const past = await engine.sizeBytes(PAST_BOUNDS);
      const others = (await engine.sizeBytes()) - past;
      return Math.max(0, others - this.#deletedBytes) + Math.min(past, visible);
    });
  }

  get #uncompactedBytes(): number {
    const { times, bounds } = this.#options;
    return times.bytesAfter(bounds().compactRevision);
  }
}
