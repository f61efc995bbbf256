/**
 * Lets the removal of compacted history lag, so that `keelson undelete` can still read it (S71).
 * History is removed once it is both compacted and *released*. Each member releases on its own, and
 * stores that revision before it removes anything.
 *
 *   removed ─┤ retainedRevision ── retained ──┤ compactRevision ── readable by all ──┤ revision
 */
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { EngineWriteOptions, KvEngine } from '../../engine';
import { isCorruption } from '../../errors';
import type { Revision, WatchEvent } from '../../kv';
import { putRetention, RecordWriter, type AppliedRecord, type RetentionRecord } from '../../mvcc';
import type { RecordSink, SweepQueue } from '../../mvcc';
import type { Reach } from '../../retained';
import { appliedBy, bytesBetween, notAfter, shifted, startingAfter, thinned } from '../../timeline';
import { withBytes, withPeriod, type Period, type Timeline } from '../../timeline';
import type { StoreTuning } from '../../tuning';
import type { ChoreQueue } from '../chore-queue';
import type { Flusher } from '../flusher';
import type { ReadViews } from '../read/read-view';
import type { ReclaimMode } from '../reclaimer';
import { PAST_BOUNDS, sweepMarkOf, wholeMs } from './open-retained';

/** The parts of a state that it works on. */
export interface RetentionOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly views: ReadViews;
  readonly flusher: Flusher;
  readonly tuning: StoreTuning;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
  /** Without it, the timeline is not stored. */
  readonly clock: Clock | undefined;
  /** If false, compacted history counts as released, and only the times are kept. */
  readonly isOn: boolean;
}

/** A pass over the files that is wanted once the history below `revision` is removed. */
export interface WantedPass {
  readonly mode: ReclaimMode;
  readonly revision: number;
}

/** The bytes of a change's log record and history record, beside its key and the old value. */
const CHANGE_OVERHEAD_BYTES = 64;
/** From this much, a difference between the wall clock and the monotonic clock is a step. */
const STEP_MS_MIN = 2_000;

/** The retained history of one state. */
export class Retention {
  /** The member's `SpaceKeeper` runs this pass, and clears the field. */
  wantedPass: WantedPass | undefined;
  readonly #options: RetentionOptions;
  #erasing = new AbortController();
  #releasedRevision: number;
  #timeline: Timeline;
  #sweepMark: Uint8Array;
  /** What the revisions after the last period have added. */
  #newBytes = 0;
  /** The most that was retained since the last pass, and so may still be in the files. */
  #peakBytes = 0;
  /** What was deleted since the last pass, whose old copies may still be among the current keys. */
  #deletedBytes = 0;
  #clockOffsetMs: number;
  #savedRevision: number;
  #savedMs = -Infinity;

  constructor(options: RetentionOptions, stored: RetentionRecord) {
    this.#options = options;
    this.#releasedRevision = stored.releasedRevision;
    this.#timeline = stored.timeline;
    this.#sweepMark = stored.sweepMark;
    this.#savedRevision = this.#last.revision;
    this.#clockOffsetMs = this.#offsetMs;
  }

  /** The oldest revision at which the keys can be read. */
  get retainedRevision(): Revision {
    const { compactRevision } = this.#options.applied();
    if (!this.#options.isOn) return compactRevision;
    return Math.min(this.#releasedRevision, compactRevision) as Revision;
  }

  /** The changes below this revision may be removed, with the versions that they superseded. */
  get removableBelow(): Revision {
    return eventsRevisionOf({
      ...this.#options.applied(),
      retainedRevision: this.retainedRevision,
    });
  }

  /** The uncompressed size of what is retained, without a period that is compacted in part. */
  get bytes(): number {
    const { compactRevision } = this.#options.applied();
    return bytesBetween(this.#timeline, this.retainedRevision, compactRevision);
  }

  get peakBytes(): number {
    return this.#peakBytes;
  }

  /** Counts the events of applied revisions. */
  applied(events: readonly WatchEvent[]): void {
    for (const { kind, keyValue, previous } of events) {
      const bytes = keyValue.key.length + (previous?.value.length ?? 0);
      this.#newBytes += keyValue.key.length + bytes;
      if (kind === 'delete') this.#deletedBytes += bytes;
    }
    this.#newBytes += CHANGE_OVERHEAD_BYTES * events.length;
  }

  /** Counts what a sweep has moved to the history, which may be long after its revision. */
  swept(revision: number, recordBytes: number, keys: number): void {
    const bytes = recordBytes + CHANGE_OVERHEAD_BYTES * keys;
    this.#deletedBytes += recordBytes;
    if (revision > this.#last.revision) this.#newBytes += bytes;
    else this.#timeline = withBytes(this.#timeline, revision, bytes);
  }

  /** Adds to a batch that changes the sweeps the proof that this build has written it. */
  putSweepMark(sink: RecordSink, sweeps: SweepQueue): void {
    const { isOn, clock } = this.#options;
    if (!isOn && clock === undefined) return;
    this.#sweepMark = sweepMarkOf(sweeps);
    const releasedRevision = Math.max(this.#releasedRevision, this.retainedRevision);
    putRetention(new RecordWriter(), sink, this.#recordOf(releasedRevision));
  }

  /** The timeline, after ending its last period at the current revision. */
  timeline(): Timeline {
    const { revision, compactRevision } = this.#options.applied();
    const timeMs = this.#nowMs;
    let timeline = notAfter(this.#afterClockStep(), timeMs);
    if (revision > this.#last.revision) {
      timeline = withPeriod(timeline, { revision, timeMs, bytes: this.#newBytes });
      timeline = thinned(timeline, timeMs, compactRevision);
      this.#newBytes = 0;
    }
    return (this.#timeline = startingAfter(timeline, this.retainedRevision));
  }

  reach(): Reach {
    const { retainedRevision, removableBelow } = this;
    return { retainedRevision, eventsRevision: removableBelow, periods: this.timeline() };
  }

  /** The time since which every change can be read; 0 if no change was ever removed. */
  reachMs(): number {
    if (this.removableBelow <= 2) return 0;
    return appliedBy(this.timeline(), this.removableBelow - 1) ?? this.#nowMs;
  }

  /** Allows the removal of the changes up to `revision`, and stores the timeline if that is due. */
  async release(revision: number): Promise<void> {
    const { saveEveryMs } = this.#options.tuning.retained;
    const isNewer = this.#last.revision > this.#savedRevision;
    const isDue = isNewer && Math.abs(this.#nowMs - this.#savedMs) >= saveEveryMs;
    // What is not compacted yet can be released with the next timeline.
    const isUrgent = revision > this.retainedRevision && this.#retainsAny;
    if (isUrgent) mark('retained history released');
    if (isDue || isUrgent) await this.#saveInTurn(revision);
    this.#peakBytes = Math.max(this.#peakBytes, this.bytes);
  }

  /** Releases all compacted history for good, and has the files rewritten without it. */
  async erase(): Promise<void> {
    const { compactRevision: revision } = this.#options.applied();
    if (this.#options.isOn) await this.#saveInTurn(revision, { sync: true });
    this.wantedPass = { mode: 'rewrite', revision };
    this.#erasing.abort();
  }

  /** Aborts at the next {@link erase}. It is replaced when the files have been rewritten. */
  get erasing(): AbortSignal {
    return this.#erasing.signal;
  }

  /** Stores the newest times before a stop. The caller holds the state's queue. */
  async saveLast(): Promise<void> {
    if (this.#options.clock === undefined) return;
    const { revision } = this.timeline().at(-1) as Period;
    if (revision > this.#savedRevision) await this.#save(0);
  }

  /** Called when a pass has dropped from the files what was removed. */
  reclaimed(): void {
    const isErased = this.erasing.aborted && this.wantedPass?.mode !== 'rewrite';
    if (isErased) this.#erasing = new AbortController();
    this.#peakBytes = this.bytes;
    this.#deletedBytes = 0;
  }

  /**
   * The estimated part of the files that they would not have without retention, which therefore
   * counts neither against the quota nor as the state's size.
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

  #afterClockStep(): Timeline {
    const stepMs = this.#offsetMs - this.#clockOffsetMs;
    this.#clockOffsetMs += stepMs;
    if (Math.abs(stepMs) < STEP_MS_MIN) return this.#timeline;
    this.#savedRevision = 0;
    return shifted(this.#timeline, stepMs);
  }

  async #saveInTurn(revision: number, options?: EngineWriteOptions): Promise<void> {
    const { serial, flusher, views, isClosed } = this.#options;
    await flusher.room();
    await serial.run(async () => {
      if (isClosed()) return;
      await this.#save(revision, options);
      // The cached view would still offer what was released.
      views.close();
    });
  }

  async #save(revision: number, options?: EngineWriteOptions): Promise<void> {
    const { engine } = this.#options;
    const releasedRevision = Math.max(revision, this.#releasedRevision, this.retainedRevision);
    const batch = engine.batch();
    putRetention(new RecordWriter(), batch, this.#recordOf(releasedRevision));
    this.#savedRevision = this.#last.revision;
    this.#savedMs = this.#nowMs;
    await batch.write(options);
    this.#releasedRevision = releasedRevision;
  }

  #recordOf(releasedRevision: number): RetentionRecord {
    return { releasedRevision, timeline: this.#timeline, sweepMark: this.#sweepMark };
  }

  get #nowMs(): number {
    return wholeMs(this.#options.clock);
  }

  get #offsetMs(): number {
    return this.#nowMs - Math.floor(this.#options.clock?.monotonicMs() ?? 0);
  }

  get #retainsAny(): boolean {
    return this.retainedRevision < this.#options.applied().compactRevision;
  }

  get #uncompactedBytes(): number {
    const { compactRevision } = this.#options.applied();
    return bytesBetween(this.#timeline, compactRevision, Infinity) + this.#newBytes;
  }

  get #last(): Period {
    return this.#timeline.at(-1) as Period;
  }
}

/** The oldest revision whose events are there. A compaction keeps those of its own (S30). */
export function eventsRevisionOf(known: {
  readonly retainedRevision: Revision;
  readonly compactRevision: Revision;
}): Revision {
  return Math.min(known.retainedRevision + 1, known.compactRevision) as Revision;
}
