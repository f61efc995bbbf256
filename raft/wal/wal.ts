/**
 * The write-ahead log (docs/internals/wal-format.md). Entries are appended in batches that are
 * synced before they are acknowledged, and released one segment at a time.
 *
 *   save -> group commit -> one batch: encode, write, fdatasync -> StableLog -> onDurable
 *
 * After a failed write or sync nothing more is written: `whenFailed` resolves, and the owner must
 * end the process (R61). On a full disk, entries wait and voting continues (R67, `reserve.ts`).
 */
import { isNoSpace } from '../../base/no-space';
import { assert } from '../../base/assert';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import type { FaultPoint } from '../../base/ports/fault-point';
import { randomHexId } from '../../base/encoding/hex-id';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { Random } from '../../base/ports/random';
import type { HardState, Index, RaftConfig, SnapshotMeta, Term } from '../core';
import { Lineage } from '../core/lineage';
import { raftError } from '../errors';
import { RAFT_LIMITS } from '../limits';
import { batchBytes, entryRecord, recordsToCopy, snapshotRecord, type LogEnd } from './batch';
import { EndRecorder } from './end-recorder';
import { GroupCommit, hasData, type Batch, type Save } from './group-commit';
import { coveringHardState, newerHardState } from './hard-state';
import { LineageFile } from './lineage-file';
import { LogWriter, type WalIdentity } from './log-writer';
import { SECTOR_BYTES } from './record';
import { checkInstalled, recoverLog, type CountedSegment, type RecoveredLog } from './recover';
import { MISSING_LOG_REMEDY } from './remedy';
import { Reserve, type ReserveState } from './reserve';
import { RetainedLog } from './retained-log';
import { SegmentFiles } from './segment-files';
import { StableLog } from './stable-log';

/** A log's location, owner, dependencies and size limits. */
export interface WalOptions {
  readonly disk: Disk;
  /** Directory of the segments, relative to the disk; made if missing. */
  readonly directory: string;
  readonly clusterId: string;
  readonly memberId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly segmentBytes?: number;
  /** @internal A new log's segments have this size, and grow to `segmentBytes` as they fill. */
  readonly firstSegmentBytes?: number | undefined;
  /** @internal How much of the applied log a start reads, for peers. Default: one segment. */
  readonly catchUpBytes?: number;
  readonly batchBytesMax?: number;
  readonly batchEntriesMax?: number;
  /**
   * The state machine holds everything up to here durably, so damage there is harmless. Default 0.
   */
  readonly durableAppliedIndex?: Index;
  /** Entries at or below it are not kept in memory; at most durableAppliedIndex. Default 0. */
  readonly releasedIndex?: Index;
  /**
   * The snapshot that the current state was installed from, if any. If the log lacks its mark, the
   * member stopped in the middle of the installation, and the mark is written now (R44).
   */
  readonly installedSnapshot?: SnapshotMeta;
  /** Set to false if this member once had a log, to reject an empty directory (R66). */
  readonly isCreationAllowed?: boolean;
  /** @internal The ID for a log that is created. No log may have had it (R66). Default: random. */
  readonly newLogId?: string | undefined;
  /** @internal Keeps the released segments that it finds, until the node trims them (R113). */
  readonly isRetaining?: boolean;
  /** Called with `walBeforeWrite`, `walAfterSync`, `walBeforeRename`. */
  readonly faultPoint?: FaultPoint;
}

/** The spare is given up only while the active segment has this much left for votes. */
const VOTE_BYTES_MIN = 64 * 1024;

const NO_HARD_STATE: HardState = { term: 0 as Term, vote: undefined, commitIndex: 0 as Index };

/** Opens the log, or creates it; it is durable and ready for `save` when this resolves. */
export async function openWal(options: WalOptions): Promise<Wal> {
  const { disk, directory, clusterId, memberId, logger } = options;
  await disk.makeDirectory(directory);
  const found = await recoverLog({
    disk,
    directory,
    clusterId,
    memberId,
    logger,
    releasedIndex: options.releasedIndex ?? (0 as Index),
    durableAppliedIndex: options.durableAppliedIndex ?? (0 as Index),
    catchUpBytes: options.catchUpBytes ?? options.segmentBytes ?? RAFT_LIMITS.walSegmentBytes,
  });
  const { installedSnapshot, isCreationAllowed } = options;
  if (found === undefined && (isCreationAllowed === false || installedSnapshot !== undefined)) {
    throw raftError(
      'RAFT_LOG_DAMAGED',
      `The WAL of member ${memberId} is missing from ${directory}: without it the member could ` +
        `vote twice. ${MISSING_LOG_REMEDY}`,
    );
  }
  const wal = new Wal(options, found);
  await wal.begin(found);
  return wal;
}

/** An open log; made by {@link openWal}. */
export class Wal {
  readonly identity: WalIdentity;
  readonly log: StableLog;
  /** Where the log ended before it was cut at a hole, if it was still behind that at open (R65). */
  readonly lostEnd: RaftConfig['lostEnd'];
  /** Resolves with the error that stopped all writes; otherwise stays pending. */
  readonly whenFailed: Promise<unknown>;
  /** @internal The released entries that are still on disk. */
  readonly retained: RetainedLog;
  /** @internal Its changes are saved before the next entries or snapshot mark (R73). */
  readonly lineage: Lineage;
  readonly #lineageFile: LineageFile;
  readonly #options: WalOptions;
  readonly #files: SegmentFiles;
  readonly #reserve: Reserve;
  readonly #writer: LogWriter;
  readonly #commit: GroupCommit;
  readonly #recorder: EndRecorder;
  /** Oldest first; the last one is active. */
  #segments: CountedSegment[];
  /** The latest hard state, synced or not. */
  #hardState: HardState;
  #syncBeganMs: number | undefined;
  #isClosed = false;

  /** Use {@link openWal}. */
  constructor(options: WalOptions, found: RecoveredLog | undefined) {
    const { disk, directory, clock, logger, random, faultPoint } = options;
    this.#options = options;
    this.log = found?.log ?? new StableLog();
    this.lostEnd = found?.lostEnd;
    this.identity = {
      clusterId: options.clusterId,
      memberId: options.memberId,
      logId: found?.segments.at(-1)?.header.logId ?? options.newLogId ?? randomHexId(random),
      incarnation: (found?.highestIncarnation ?? 0) + 1,
    };
    const segmentBytes = options.segmentBytes ?? RAFT_LIMITS.walSegmentBytes;
    assert(segmentBytes % SECTOR_BYTES === 0, 'a segment is made of sectors', { segmentBytes });
    const points = faultPoint === undefined ? {} : { faultPoint };
    // A grown log keeps its size, because the spare is also the state's reserve on a full disk.
    const initialBytes = (found?.segments ?? []).reduce(
      (bytes, { header }) => Math.max(bytes, header.bytes),
      options.firstSegmentBytes ?? segmentBytes,
    );
    this.#files = new SegmentFiles({ disk, directory, segmentBytes, initialBytes, ...points });
    const { promise: whenFailed, resolve: fail } = Promise.withResolvers<unknown>();
    this.whenFailed = whenFailed;
    const shared = { files: this.#files, disk, directory, clock, logger };
    const { logId } = this.identity;
    this.lineage = new Lineage(found?.termStarts ?? [], random.fork('lineage'));
    this.#lineageFile = new LineageFile({ disk, directory, logId }, this.lineage, clock);
    this.retained = new RetainedLog({
      ...shared,
      logId,
      log: this.log,
      live: () => this.#segments,
    });
    const freeSpace = (): Promise<boolean> => this.retained.dropAll();
    this.#reserve = new Reserve({ ...shared, freeSpace, onFailure: fail });
    this.#commit = new GroupCommit(
      {
        bytesMax: options.batchBytesMax ?? RAFT_LIMITS.walBatchBytesMax,
        entriesMax: options.batchEntriesMax ?? RAFT_LIMITS.walBatchEntriesMax,
      },
      (batch, finished) => this.#write(batch, finished),
      fail,
    );
    this.#reserve.watch((state) => {
      if (state === 'ok') this.#commit.resume();
    });
    this.#segments = [...(found?.segments ?? [])];
    this.#hardState = found?.hardState ?? NO_HARD_STATE;
    const { identity } = this;
    this.#writer = new LogWriter(
      { identity, files: this.#files, reserve: this.#reserve, random, ...points },
      found,
      this.#hardState,
    );
    const synced = () => this.#writer.synced;
    this.#recorder = new EndRecorder({ disk, directory, clock, synced, onFailure: fail });
    void whenFailed.then(() => this.#recorder.stop());
    this.log.setHardState(found?.hardState);
  }

  /** Whether a batch is being written, so that new saves join the next one. */
  get isSyncing(): boolean {
    return this.#syncBeganMs !== undefined;
  }

  /** How long the disk has been working on one batch; 0 while it is idle (R68). */
  get syncStuckMs(): number {
    if (this.#syncBeganMs === undefined) return 0;
    return this.#options.clock.monotonicMs() - this.#syncBeganMs;
  }

  /** Whether there is space for entries; votes have some of their own (R67). */
  get reserve(): ReserveState {
    return this.#reserve.state;
  }

  /** Takes no entries, and leaves the spare's space to the state machine, until it is cancelled. */
  yieldSpace(): Cancel {
    return this.#reserve.yieldSpace(() => {
      if (this.isSyncing) return 'busy';
      return this.#writer.hasRoom(VOTE_BYTES_MIN, true) ? 'idle' : 'full';
    });
  }

  /** Subscribes to changes of {@link reserve}; returns an unsubscribe function. */
  onReserveChange(tell: (state: ReserveState) => void): () => void {
    return this.#reserve.watch(tell);
  }

  /**
   * The last step of opening: starts a new segment and copies the last batch into it. No later
   * batch proves that this one was synced, so its bytes may exist only in the page cache.
   */
  async begin(found: RecoveredLog | undefined): Promise<void> {
    const { installedSnapshot, durableAppliedIndex } = this.#options;
    const isMarkDue =
      installedSnapshot !== undefined &&
      checkInstalled(this.log, installedSnapshot, durableAppliedIndex ?? (0 as Index));
    const records = found === undefined ? [] : recordsToCopy(found.lastBatch);
    await this.retained.open(found !== undefined && this.#options.isRetaining === true);
    const isTight = !(await this.#buildFirstSpare(found));
    const begin = {
      isTight,
      prevEnd: found?.lastBatch.start ?? 0,
      batchSize: batchBytes(records),
      previous: found?.segments.at(-1)?.header.sequence ?? 0,
    };
    this.#segments.push(await this.#writer.startSegment(begin));
    const lastIndex = this.log.lastIndex();
    const end = { lastIndex, lastTerm: this.log.termAt(lastIndex) ?? 0 };
    const hardState = this.#hardState;
    await this.#writer.write({ records, hardState, end, position: this.#writer.end });
    if (found !== undefined) mark('last batch copied on open');
    for (const name of found?.leftovers ?? []) await this.#files.remove(name);
    const previous = this.#segments.at(-2);
    if (found !== undefined && previous !== undefined) {
      await this.#files.truncate(previous.name, found.lastEnd);
    }
    this.#reserve.prepare();
    // Release the unread segments now: later releases consider only the entries in memory.
    await this.releaseRetaining((this.log.firstIndex() - 1) as Index);
    if (!isMarkDue) return;
    mark('install finished at open');
    await this.installSnapshot(installedSnapshot);
    this.log.setHardState(this.#hardState);
  }

  /** Queues entries and hard state; if the disk is idle, the write begins at once. */
  save(save: Save): void {
    this.#commit.save(save);
  }

  /** @internal Within 100 ms, no damage to what is durable now passes for a torn write (R70). */
  recordEndSoon(): void {
    this.#recorder.request();
  }

  /**
   * Writes the mark of a snapshot that the state machine has switched to, after all saves so far
   * (R43). The log then begins after it; later entries are kept if the log holds its last entry,
   * otherwise the whole log is dropped (R41). `hardState` becomes durable with it: by default the
   * one before, raised to the term of the snapshot. A failure shows as {@link whenFailed}.
   */
  installSnapshot(meta: SnapshotMeta, hardState?: HardState): Promise<void> {
    assert(meta.confState.voters.length > 0, 'a snapshot carries its configuration (R42)');
    return new Promise((resolve, reject) => {
      void this.whenFailed.then(reject);
      this.#commit.save({
        entries: [],
        mustSync: true,
        onDurable: resolve,
        hardState,
        snapshot: meta,
      });
    });
  }

  /**
   * Releases the entries up to and including `index`, which the state machine must hold durably
   * (R40): in memory at once, on disk by whole segments.
   */
  releaseUpTo(index: Index): Promise<void> {
    this.retained.giveUpTo(index);
    return this.releaseRetaining(index);
  }

  /** @internal Like `releaseUpTo`, but the segments go to the retained log. */
  async releaseRetaining(index: Index): Promise<void> {
    this.log.release(index);
    // Search from the end: after a truncation (R22, R41), nextIndex is not monotonic.
    let count = this.#segments.findLastIndex(({ header }) => header.nextIndex - 1 <= index);
    // The new oldest segment must hold the hard state before the others are removed.
    const isLast = count === this.#segments.length - 1;
    if (isLast && this.#writer.activeHeader !== this.#segments.at(-1)?.header) count -= 1;
    const released = this.#segments.splice(0, count);
    await this.retained.add([...released, ...this.#segments.slice(0, 1)]);
  }

  /** @internal Starts a segment, if there is a spare, so that the active one can be released. */
  endSegment(): void {
    this.#writer.endSegment();
    this.save({ entries: [], hardState: undefined, mustSync: true, onDurable: () => undefined });
  }

  /** Names of the segments, oldest first. */
  segmentNames(): readonly string[] {
    return this.#segments.map((segment) => segment.name);
  }

  /** Waits for what is being written, then closes. Saves that come later are lost. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#reserve.close();
    await this.#commit.idle();
    await this.#reserve.close();
    await this.#recorder.close();
    await this.retained.close();
    await this.#writer.close();
  }

  async #write(batch: Batch, finished: readonly Save[]): Promise<boolean> {
    if (!batch.mustSync) {
      this.#hardState = newerHardState(this.#hardState, batch.hardState);
      return true;
    }
    this.#syncBeganMs = this.#options.clock.monotonicMs();
    const { snapshot, entries } = batch;
    // A stale or duplicate snapshot, which ends before the log's start (R41).
    const isOld = snapshot !== undefined && snapshot.index < this.log.firstIndex() - 1;
    const mark = isOld ? undefined : snapshot;
    const records = mark === undefined ? entries.map(entryRecord) : [snapshotRecord(mark)];
    if (this.#lineageFile.isDue && records.length > 0) await this.#lineageFile.save();
    const previous = this.#segments.at(-1)?.header.sequence ?? 0;
    const size = batchBytes(records);
    const isSmall = !entries.some(hasData);
    const room =
      this.#writer.hasRoom(size, isSmall) || (await this.#writer.makeRoom(size, isSmall, previous));
    if (room === false) {
      this.#syncBeganMs = undefined;
      return false;
    }
    const position = room === true ? undefined : this.#writer.end;
    if (room !== true) this.#segments.push(room);
    this.#hardState = newerHardState(this.#hardState, batch.hardState);
    if (mark !== undefined) this.#hardState = coveringHardState(this.#hardState, mark);
    const end = this.#endAfter(batch, mark);
    await this.#writer.write({ records, hardState: this.#hardState, end, position });
    if (mark !== undefined) this.log.install(mark.index, mark.term);
    if (mark !== undefined) this.retained.giveUpTo(mark.index);
    if (room !== true) this.#reserve.prepare();
    this.#syncBeganMs = undefined;
    for (const save of finished) this.log.append(save.entries);
    return true;
  }

  #endAfter(batch: Batch, snapshot: SnapshotMeta | undefined): LogEnd {
    if (snapshot !== undefined && this.log.termAt(snapshot.index) !== snapshot.term) {
      return { lastIndex: snapshot.index, lastTerm: snapshot.term };
    }
    const last = batch.entries.at(-1);
    return last === undefined ? this.#writer.end : { lastIndex: last.index, lastTerm: last.term };
  }

  /**
   * A full disk must not keep a member from voting. If there is no space for a segment, frees the
   * unused end of the last one and returns false, which requests a tight segment. So does a spare
   * that holds the only space for the state machine.
   */
  async #buildFirstSpare(found: RecoveredLog | undefined): Promise<boolean> {
    try {
      await this.#files.buildSpare({ mayTakeLast: true });
      const last = this.#segments.at(-1);
      return !found || !last || (await this.#files.leavesSpace(last, found.lastEnd));
    } catch (error) {
      if (isNoSpace(error) && (await this.retained.dropAll())) return this.#buildFirstSpare(found);
      const last = this.#segments.pop();
      if (found === undefined || last === undefined || !isNoSpace(error)) throw error;
      const name = await this.#files.cut(last.name, found.lastEnd);
      this.#segments.push({ ...last, name });
      return false;
    }
  }
}
