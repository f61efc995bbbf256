/**
 * Writes at the end of the log: tracks the active segment and the next batch's offset, starts new
 * segments, and decides which batches may use the remaining space (R67).
 */
import { isNoSpace } from '../../base/no-space';
import { assert } from '../../base/assert';
import type { DiskFile } from '../../base/ports/disk';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Random } from '../../base/ports/random';
import type { HardState, Index } from '../core';
import { encodeBatch, type LogEnd } from './batch';
import { BatchBuffer, BLOCK_BYTES, SECTOR_BYTES } from './record';
import type { CountedSegment, RecoveredLog } from './recover';
import type { Reserve } from './reserve';
import { SEGMENT_HEADER_BYTES, type ScannedRecord, type SegmentHeader } from './segment';
import type { SegmentFiles } from './segment-files';
import type { SyncedEnd } from './synced-end';

/** Identifies a log and its owner; sent to peers in the hello (N2). */
export interface WalIdentity {
  readonly clusterId: string;
  readonly memberId: string;
  /** Random, generated when the log is created, and the same in all segments. */
  readonly logId: string;
  /** Increases by 1 at each open. */
  readonly incarnation: number;
}

/**
 * Space in a segment that is reserved for votes while there is no spare. It holds at least two, and
 * usually the copy of the last batch that a restart needs.
 */
const VOTE_SPACE_BYTES_MAX = 2 * 1024 * 1024;
/** Space for votes in a segment that is started on a full disk: about sixteen of them. */
const TIGHT_VOTE_BYTES_MAX = 64 * 1024;

interface ActiveSegment {
  readonly file: DiskFile;
  readonly header: SegmentHeader;
}

/** The identity and dependencies of a {@link LogWriter}. */
export interface LogWriterOptions {
  readonly identity: WalIdentity;
  readonly files: SegmentFiles;
  readonly reserve: Reserve;
  readonly random: Random;
  readonly faultPoint?: FaultPoint;
}

/** Appends batches to segments; one call at a time. */
export class LogWriter {
  readonly #options: LogWriterOptions;
  readonly #buffer = new BatchBuffer();
  #active: ActiveSegment | undefined;
  /** The next batch's offset in the active segment, and the values that it continues from. */
  #offset = 0;
  #chain: number;
  #batch: number;
  #sequence: number;
  #written: HardState;
  #end: LogEnd;
  /** The segment of the last synced batch. A new one is active before it has a batch. */
  #syncedSequence = 0;
  #isEnding = false;

  constructor(options: LogWriterOptions, found: RecoveredLog | undefined, hardState: HardState) {
    this.#options = options;
    this.#chain = found?.lastBatch.chainBefore ?? 0;
    this.#batch = found?.highestBatch ?? 0;
    this.#sequence = found?.highestSequence ?? 0;
    this.#written = hardState;
    this.#end = found?.endBefore ?? { lastIndex: 0, lastTerm: 0 };
  }

  /** Where the log ends on disk. */
  get end(): LogEnd {
    return this.#end;
  }

  /** The last batch whose sync has returned. */
  get synced(): SyncedEnd {
    const { logId } = this.#options.identity;
    return { logId, sequence: this.#syncedSequence, batch: this.#batch, ...this.#end };
  }

  /** The segment that is written to, if it holds a batch. */
  get activeHeader(): SegmentHeader | undefined {
    return this.#offset > SEGMENT_HEADER_BYTES ? this.#active?.header : undefined;
  }

  /**
   * Makes room for a batch of `size` bytes. Returns the new segment if it had to start one, true if
   * the active one has room now, and false if there is no space.
   */
  async makeRoom(
    size: number,
    isSmall: boolean,
    previous: number,
  ): Promise<CountedSegment | boolean> {
    const { reserve, files } = this.#options;
    if (!(await reserve.ensure())) return false;
    if (this.hasRoom(size, isSmall)) return true;
    try {
      const segment = await this.startSegment({ prevEnd: this.#offset, batchSize: size, previous });
      if (files.mayGrow && (await files.grow())) reserve.take();
      return segment;
    } catch (error) {
      if (!isNoSpace(error) || segmentBytesFor(size) <= files.segmentBytes) throw error;
      reserve.lacksSpace();
      return false;
    }
  }

  /** Has the next batch start a segment, if there is a spare then. No write waits for one. */
  endSegment(): void {
    this.#isEnding = true;
  }

  /** Whether the active segment takes a batch. Small ones may use the vote reserve. */
  hasRoom(size: number, isSmall: boolean): boolean {
    const { hasSpare, state } = this.#options.reserve;
    if (this.#isEnding && hasSpare && state === 'ok') return false;
    const bytes = this.#active?.header.bytes ?? 0;
    const kept = Math.min(VOTE_SPACE_BYTES_MAX, Math.max(2 * BLOCK_BYTES, Math.floor(bytes / 4)));
    const isKept = !isSmall && !hasSpare;
    return this.#offset + size <= bytes - (isKept ? kept : 0);
  }

  /** Starts a segment that continues segment `previous` from its offset `prevEnd`. */
  async startSegment(begin: {
    readonly prevEnd: number;
    readonly batchSize: number;
    readonly previous: number;
    /** There is no space for a whole segment. */
    readonly isTight?: boolean;
  }): Promise<CountedSegment> {
    const { identity, random, files, reserve } = this.#options;
    const fields = {
      ...identity,
      salt: random.below(2 ** 32),
      sequence: this.#sequence + 1,
      nextIndex: this.#end.lastIndex + 1,
      previousSequence: begin.previous,
      prevEnd: begin.prevEnd,
      prevChain: this.#chain,
      firstBatch: this.#batch + 1,
    };
    const isTight = begin.isTight === true;
    const forVotes = isTight ? Math.min(TIGHT_VOTE_BYTES_MAX, files.segmentBytes / 4) : 0;
    const bytesMin = segmentBytesFor(begin.batchSize);
    const { file, name, header } = await files.create(fields, bytesMin, isTight, forVotes);
    if (header.bytes === files.segmentBytes) reserve.take();
    await this.#active?.file.close();
    this.#active = { file, header };
    this.#isEnding = false;
    this.#sequence = header.sequence;
    this.#offset = SEGMENT_HEADER_BYTES;
    return { name, header };
  }

  /** Writes and syncs one batch, for which there is room. */
  async write(batch: {
    readonly records: readonly ScannedRecord[];
    readonly hardState: HardState;
    readonly end: LogEnd;
    /** At the start of a segment: the previous end of the log. */
    readonly position: LogEnd | undefined;
  }): Promise<void> {
    const { faultPoint } = this.#options;
    const active = this.#active;
    assert(active !== undefined, 'a segment is open');
    const { records, end, position } = batch;
    // The commit of a Ready may cover entries that follow in the next batch.
    const commitIndex = Math.min(batch.hardState.commitIndex, end.lastIndex) as Index;
    const hardState: HardState = { ...batch.hardState, commitIndex };
    const isNew = hardState.term !== this.#written.term || hardState.vote !== this.#written.vote;
    const bytes = encodeBatch(
      this.#buffer,
      { offset: this.#offset, salt: active.header.salt, chain: this.#chain },
      {
        number: this.#batch + 1,
        hardState,
        hasHardState: isNew || position !== undefined,
        position,
        records,
        end,
      },
    );
    assert(this.#offset + bytes.length <= active.header.bytes, 'a batch fits its segment');
    if (faultPoint) await faultPoint('walBeforeWrite');
    await active.file.writeAndSync(this.#offset, bytes);
    if (faultPoint) await faultPoint('walAfterSync');
    this.#batch += 1;
    this.#syncedSequence = this.#sequence;
    this.#offset += bytes.length;
    this.#chain = this.#buffer.chain;
    this.#written = hardState;
    this.#end = end;
    // Damage to such a batch would pass for a torn write, unless a later one proves the sync (R63).
    if (this.#buffer.hasZeroSector()) {
      await this.write({ records: [], hardState, end, position: undefined });
    }
  }

  async close(): Promise<void> {
    await this.#active?.file.close();
  }
}

function segmentBytesFor(batchSize: number): number {
  return SEGMENT_HEADER_BYTES + Math.ceil(batchSize / SECTOR_BYTES) * SECTOR_BYTES;
}
