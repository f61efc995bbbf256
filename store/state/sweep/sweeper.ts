/**
 * Finishes a state's sweeps in slices between applies, and resumes after a crash (S9).
 *
 *   sweeping ──its last key──> recomputing log CRCs ──log's end──> flushing ──> idle
 *       ▲─────── next sweep ───────┘
 *
 * It works in the order of revisions, so later deletes delay neither a sweep nor its compaction.
 * The flush replaces the provisional log CRC in `meta.flushed`, where the check at open starts.
 * Once it is idle, the state's records are those that small deletes would have left.
 */
import { hasCode } from '../../../base/error';
import { mark } from '../../../base/mark';
import { delay, type Clock } from '../../../base/ports/clock';
import type { FaultPoint } from '../../../base/ports/fault-point';
import type { KvEngine } from '../../engine';
import { isCorruption, storeError } from '../../errors';
import type { KeyRange, Revision } from '../../kv';
import { currentBounds, putApplied, RecordWriter, SweepQueue, type Sweep } from '../../mvcc';
import type { BatchLimits, StoreTuning } from '../../tuning';
import type { ChoreQueue } from '../chore-queue';
import type { BatchResult } from '../apply/batch-result';
import type { Flusher } from '../flusher';
import type { StateHashes } from '../integrity/state-hashes';
import type { ReadView, ReadViews } from '../read/read-view';
import type { Reclaimer } from '../reclaimer';
import type { Retainer } from '../retained/retainer';
import { logCrcSlice } from './log-crc-slice';
import { putPosition, type StoredPosition } from './stored-position';
import { copyObstacle, unsweptBytes } from './sweep-room';
import { sweepSlice, type Slice, type SweepPosition } from './sweep-slice';
import { SweptView } from './swept-view';

/** The parts of a state that its sweeper works on. */
export interface SweeperOptions {
  readonly engine: KvEngine;
  /** Serializes work with the state's applies. */
  readonly serial: ChoreQueue;
  readonly views: ReadViews;
  readonly flusher: Flusher;
  readonly reclaimer: Reclaimer;
  readonly faults: FaultPoint;
  /** Without it, a sweep never waits for space. */
  readonly clock: Clock | undefined;
  readonly tuning: StoreTuning;
  readonly hashes: StateHashes;
  readonly retainer: Retainer;
  /** The position that reads see. */
  readonly position: () => StoredPosition;
  readonly publish: (position: StoredPosition) => void;
  readonly isClosed: () => boolean;
}

/** A slice is this much smaller than a batch, since it delays every apply while sweeps last. */
const SLICES_PER_BATCH = 4;
/**
 * Records swept per applied change. A put can cause three: its new log CRC, the sweep of its key,
 * and that sweep's log CRC.
 */
const RECORDS_PER_CHANGE = 4;

/** A range that a sweep has passed, with the bytes that it removed there. */
type Piece = KeyRange & { readonly bytes: number };

/** Runs the sweeps of one `StateStore`. */
export class Sweeper {
  /** The bytes that it has removed without a copy in the history, since they were compacted. */
  removedBytes = 0;
  /** Why the last step has done nothing, if that is a lack of space (S78). */
  obstacle: string | undefined;
  readonly #options: SweeperOptions;
  readonly #writer = new RecordWriter();
  /** The queue with which recomputing the log CRCs has reached the log's end. */
  #recomputed: SweepQueue | undefined;
  #changesSinceSlice = 0;
  #resumeAtMs = 0;
  /** The part of the first sweep's range that it has passed since its last piece. */
  #passed: Piece | undefined;
  readonly #pieces: Piece[] = [];

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Whether work is left. */
  get isDue(): boolean {
    return this.#options.position().sweeps.staleCrcs !== undefined && !this.#options.isClosed();
  }

  /** Whether it is too early to look for space again. */
  get isPostponed(): boolean {
    const { clock } = this.#options;
    return this.obstacle !== undefined && (clock?.monotonicMs() ?? Infinity) < this.#resumeAtMs;
  }

  /** The number of unfinished sweeps. */
  get count(): number {
    return this.#options.position().sweeps.sweeps.length;
  }

  /** The first revision whose records are not final; Infinity if all are. */
  get nextRevision(): number {
    return this.#options.position().sweeps.staleCrcs?.main ?? Infinity;
  }

  /** Counts applied changes. The next slice grows with them, to catch up with any load. */
  applied({ changes }: BatchResult): void {
    if (this.isDue) for (const { events } of changes) this.#changesSinceSlice += events.length;
  }

  /** Does the next slice of work, if the disk has room for it. */
  async step(): Promise<void> {
    const { engine, clock, tuning } = this.#options;
    if (engine.space !== undefined && clock !== undefined) await this.#checkRoom(clock);
    if (this.obstacle !== undefined) return;
    // A slice that is slowed inside the queue would make every apply wait with it (S77).
    const { yieldingMax, mergeWaitMs } = tuning.sweep;
    if (clock && engine.isBehind === true && this.count <= yieldingMax) {
      mark('sweep waits for merges');
      await delay(clock, mergeWaitMs);
    }
    await this.#slice();
  }

  /** Works until the sweep of `revision` has finished. */
  async reach(revision: Revision): Promise<void> {
    const { clock, position, tuning } = this.#options;
    while (this.isDue && position().sweeps.sweeps.some(({ main }) => main === revision)) {
      await this.step();
      if (clock && this.obstacle !== undefined) await delay(clock, tuning.sweep.spacePollMs);
    }
  }

  /** Works until nothing is due, whatever space that takes. */
  async finish(): Promise<void> {
    while (this.isDue) await this.#slice();
  }

  async #slice(): Promise<void> {
    const { serial, views, flusher, position, publish } = this.#options;
    // Waiting for a flush inside the queue would keep applies, and so reads, waiting too.
    await flusher.room();
    const recomputed = position().sweeps === this.#recomputed ? this.#recomputed : undefined;
    if (recomputed !== undefined) await flusher.request();
    await serial.run(async () => {
      const before = position();
      const isFlushed = before.sweeps === recomputed;
      if (!this.isDue || (before.sweeps === this.#recomputed && !isFlushed)) return;
      views.beginWrite();
      const after = await this.#write(before, isFlushed).catch((error: unknown) => {
        // Nothing was written, and applies go on.
        if (isCorruption(error)) views.endWrite();
        throw error;
      });
      publish(after);
      views.endWrite();
      await flusher.beginIfDue(position().applied);
    });
  }

  /** Sweeps an unpublished position until it may be read. The caller holds the state's queue. */
  async makeReadable(unpublished: StoredPosition): Promise<StoredPosition> {
    const { flusher, position, tuning } = this.#options;
    let current = unpublished;
    while (current.sweeps.blocksReads(tuning.sweep)) {
      mark('apply waits for a sweep');
      current = await this.#write(current, false);
      await flusher.beginIfDue(position().applied);
    }
    return current;
  }

  /** A view with all sweeps done. Its long reads fail once the state closes or `signal` aborts. */
  sweptView(view: ReadView, signal?: AbortSignal): SweptView {
    const { engine, isClosed } = this.#options;
    return new SweptView(engine, view, () => {
      if (isClosed()) throw storeError('STORE_STOPPED', 'Read aborted: the state was closed');
      signal?.throwIfAborted();
    });
  }

  /** The approximate size of the records that are deleted and compacted, but not swept yet. */
  unsweptBytes(): Promise<number> {
    const { applied, sweeps } = this.#options.position();
    return this.#unsweptBytes(sweeps.sweeps.filter(({ main }) => main < applied.compactRevision));
  }

  /** Whether {@link reclaimPiece} has something to do. */
  get hasPiece(): boolean {
    return this.#pieces.length > 0;
  }

  /** Reclaims a swept range, or LevelDB would make each list skip all the records swept so far. */
  async reclaimPiece(): Promise<void> {
    const piece = this.#pieces.shift();
    if (piece === undefined) return;
    mark('swept range reclaimed');
    // The engine cuts it only if there is much live data between its ranges.
    await this.#options.reclaimer
      .run(currentBounds(piece), 'reclaim', { pieceBytes: 2 * piece.bytes })
      .catch((error: unknown) => {
        // On a tight disk, the range is left to LevelDB's own merges or a later pass.
        if (!hasCode(error, 'STORE_NO_SPACE')) throw error;
      });
  }

  #unsweptBytes(wanted: readonly Sweep[]): Promise<number> {
    const { engine, views, position } = this.#options;
    const sizeBytes: KvEngine['sizeBytes'] = async (range) =>
      this.isDue ? views.use(() => engine.sizeBytes(range)) : 0;
    return unsweptBytes(sizeBytes, position().sweeps, wanted);
  }

  /** Sets {@link obstacle}. What the sweep has passed is then reclaimed, which may make room. */
  async #checkRoom(clock: Clock): Promise<void> {
    const { reclaimer, retainer, position, tuning } = this.#options;
    const spareBytes = await reclaimer.spareBytes();
    const [first] = position().sweeps.sweeps;
    const copies = first?.main === this.nextRevision && first.main >= retainer.removableBelow;
    const isTight = copies && spareBytes < tuning.spareBytes;
    this.obstacle = copyObstacle(
      isTight ? await this.#unsweptBytes([first]) : 0,
      spareBytes,
      tuning,
    );
    if (this.obstacle === undefined) return;
    mark('sweep waits for space');
    this.#resumeAtMs = clock.monotonicMs() + tuning.sweep.spacePollMs;
    if (this.#passed !== undefined) this.#pieces.push(this.#passed);
    this.#passed = undefined;
  }

  async #sweep(sweep: Sweep, slice: Slice): Promise<SweepPosition> {
    const { sweptBytes, sweptKeys, ...after } = await sweepSlice(sweep, slice);
    this.#options.hashes.sweep(slice, after);
    if (slice.removableBelow > sweep.main) this.removedBytes += sweptBytes;
    else this.#options.retainer.size.swept(sweep.main, sweptBytes, sweptKeys);
    const { sweeps, cursor } = after.sweeps;
    const { start = slice.sweeps.cursor.key, bytes = 0 } = this.#passed ?? {};
    const [first] = sweep.ranges;
    const isLast = sweeps[0] !== sweep;
    const passed = first && {
      start: start.length > 0 ? start : first.start,
      end: isLast ? sweep.ranges.at(-1)?.end : cursor.key,
      bytes: bytes + sweptBytes,
    };
    const isLarge =
      passed !== undefined && passed.bytes >= this.#options.tuning.sweep.pieceBytesMin;
    const isPiece = isLarge && (isLast || passed.bytes >= (await slice.engine.pieceBytes()));
    if (isPiece) this.#pieces.push(passed);
    this.#passed = isPiece || isLast ? undefined : passed;
    return after;
  }

  async #write(before: StoredPosition, isLast: boolean): Promise<StoredPosition> {
    const { engine, faults, retainer } = this.#options;
    this.obstacle = undefined;
    const { removableBelow } = retainer;
    const writer = this.#writer;
    const sink = engine.batch();
    const slice = { ...before, engine, writer, sink, removableBelow, limits: this.#nextLimits() };
    const { sweeps, staleCrcs } = before.sweeps;
    let after = { ...before, sweeps: SweepQueue.EMPTY };
    if (sweeps[0] !== undefined && sweeps[0].main === staleCrcs?.main) {
      after = { ...before, ...(await this.#sweep(sweeps[0], slice)) };
    } else if (staleCrcs !== undefined && !isLast) {
      after = { ...before, ...(await logCrcSlice(staleCrcs, slice)) };
      if (after.applied !== before.applied) this.#recomputed = after.sweeps;
    } else mark('sweep finished');
    putApplied(writer, sink, after.applied);
    putPosition(writer, sink, before, after);
    retainer.putSweepMark(sink, after.sweeps);
    await faults('sweepBeforeBatch');
    await sink.write();
    return after;
  }

  #nextLimits(): BatchLimits {
    const { keysMax, bytesMax } = this.#options.tuning.batchLimits;
    const owed = RECORDS_PER_CHANGE * this.#changesSinceSlice;
    const keys = Math.max(Math.ceil(keysMax / SLICES_PER_BATCH), owed);
    this.#changesSinceSlice = 0;
    return { keysMax: keys, bytesMax: bytesMax / SLICES_PER_BATCH };
  }
}
