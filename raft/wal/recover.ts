/**
 * Reads a log at open (docs/internals/wal-format.md): finds the live segments, verifies them and
 * replays them. It writes nothing except copies of torn tails (`*.broken`); the caller then starts
 * a new segment. Damage that may hide acknowledged data fails with `RAFT_LOG_DAMAGED` (R63, R65,
 * R66).
 */
import { isNoSpace } from '../../base/no-space';
import type { Disk } from '../../base/ports/disk';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { HardState, Index, LogReader, SnapshotMeta, Term } from '../core';
import type { TermStart } from '../core/lineage';
import { isAtLeast } from '../core/position';
import { raftError, type RaftError } from '../errors';
import { REPLACE_MEMBER } from './remedy';
import { positionOf, type LogEnd } from './batch';
import { judgeTail, type TailVerdict } from './damage';
import { newerHardState } from './hard-state';
import { readTermStarts } from './lineage-file';
import { LOST_END, readLostEnd, type LostEnd } from './lost-end';
import { isZero, RECORD_TYPE, SECTOR_BYTES } from './record';
import { Replay } from './replay';
import {
  decodeSegmentHeader,
  scanSegment,
  SEGMENT_HEADER_BYTES,
  segmentNames,
  type ScannedBatch,
  type SegmentHeader,
  type SegmentName,
  type SegmentScan,
} from './segment';
import { LARGE_NEW } from './segment-files';
import { StableLog } from './stable-log';
import { describeUnreached, findUnreached, readSyncedEnds } from './synced-end';

/** The log's expected owner, and which entries the state machine makes unnecessary. */
export interface RecoverOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly clusterId: string;
  readonly memberId: string;
  readonly logger: Logger;
  /** Entries up to here need not be in memory. */
  readonly releasedIndex: Index;
  /**
   * Entries up to here are durable in the state machine (R40). The log must hold all later ones.
   */
  readonly durableAppliedIndex: Index;
  /**
   * Fully applied segments are read, newest first, up to this many bytes, so that briefly absent
   * members can catch up. A member that is further behind gets a snapshot.
   */
  readonly catchUpBytes: number;
}

/** A live segment: part of the log, as opposed to a leftover file. */
export interface CountedSegment {
  readonly name: string;
  readonly header: SegmentHeader;
}

/** What a log directory holds. */
export interface RecoveredLog {
  readonly log: StableLog;
  readonly hardState: HardState;
  /** Oldest first; the last one is where `lastBatch` is. */
  readonly segments: readonly CountedSegment[];
  readonly lastBatch: ScannedBatch;
  /** Where the last segment's batches end. */
  readonly lastEnd: number;
  /** Where the log ends without the last batch. */
  readonly endBefore: LogEnd;
  readonly highestBatch: number;
  readonly highestSequence: number;
  readonly highestIncarnation: number;
  /** Set while the log has not caught up since it was cut at a hole. */
  readonly lostEnd: LostEnd | undefined;
  readonly termStarts: readonly TermStart[];
  /** Obsolete files, to be removed once a new segment is durable. */
  readonly leftovers: readonly string[];
}

interface LoadedSegment extends CountedSegment {
  readonly scan: SegmentScan;
}

const REMEDY = `It may hold acknowledged entries, so nothing was changed. ${REPLACE_MEMBER}`;

/**
 * Whether the log lacks the mark of the snapshot that the state was installed from. If so, the
 * member stopped between the two steps of the installation (R43), and the mark must be written.
 * Throws for any other state that the log does not lead to (R44).
 */
export function checkInstalled(log: LogReader, meta: SnapshotMeta, appliedIndex: Index): boolean {
  const { index, term } = meta;
  if (index < log.firstIndex() - 1 || log.termAt(index) === term) return false;
  if (appliedIndex <= index) return true;
  throw raftError(
    'RAFT_LOG_DAMAGED',
    `The WAL ends at index ${String(log.lastIndex())} and has no record of the store's ` +
      `snapshot at index ${String(index)} (applied index ` +
      `${String(appliedIndex)}). ${REPLACE_MEMBER}`,
  );
}

/** Reads the log, or undefined if no segment ever held a batch. */
export async function recoverLog(options: RecoverOptions): Promise<RecoveredLog | undefined> {
  return new Recovery(options).run();
}

class Recovery {
  readonly #options: RecoverOptions;
  readonly #leftovers: string[] = [];
  #highestBatch = 0;
  #highestIncarnation = 0;
  #names: SegmentName[] = [];
  readonly #tornHardStates: HardState[] = [];

  constructor(options: RecoverOptions) {
    this.#options = options;
  }

  async run(): Promise<RecoveredLog | undefined> {
    const names = await this.#options.disk.list(this.#options.directory);
    this.#names = segmentNames(names);
    if (names.includes(LARGE_NEW)) this.#leftovers.push(LARGE_NEW);
    const last = await this.#findLast();
    if (last === undefined) return undefined;
    const counted = await this.#walkBack(last);
    const log = new StableLog();
    const replay = new Replay(log);
    let endBefore: LogEnd = replay.end;
    for (const segment of counted.loaded) {
      for (const batch of segment.scan.batches) {
        // Prefer the position mark, since earlier segments may not have been read.
        endBefore = positionOf(batch) ?? replay.end;
        replay.apply(segment.name, batch);
      }
    }
    const lastBatch = last.scan.batches.at(-1);
    if (replay.hardState === undefined || lastBatch === undefined) {
      throw this.#damaged(last.name, 'hard state is missing');
    }
    const hardState = this.#tornHardStates.reduce(
      (held, { term, vote }) => newerHardState(held, { ...held, term, vote }),
      replay.hardState,
    );
    log.release(this.#options.releasedIndex);
    return {
      log,
      hardState,
      segments: [...counted.unread, ...counted.loaded],
      lastBatch,
      lastEnd: last.scan.end,
      endBefore,
      highestBatch: this.#highestBatch,
      highestSequence: this.#names.at(-1)?.sequence ?? 0,
      highestIncarnation: this.#highestIncarnation,
      lostEnd: names.includes(LOST_END) ? await this.#lostEnd(replay.end) : undefined,
      termStarts: await readTermStarts({ ...this.#options, logId: last.header.logId }),
      leftovers: this.#leftovers,
    };
  }

  async #lostEnd({ lastIndex, lastTerm }: LogEnd): Promise<LostEnd | undefined> {
    const lostEnd = await readLostEnd(this.#options.disk, this.#options.directory);
    const end = { index: lastIndex as Index, term: lastTerm as Term };
    if (lostEnd !== undefined && !isAtLeast(end, lostEnd)) return lostEnd;
    this.#leftovers.push(LOST_END);
    return undefined;
  }

  /** Finds the newest segment with a complete batch. Newer ones are leftovers. */
  async #findLast(): Promise<LoadedSegment | undefined> {
    const ends = await readSyncedEnds(this.#options.disk, this.#options.directory);
    for (const { name, isCut } of [...this.#names].reverse()) {
      const bytes = await this.#read(name);
      const header = this.#header(name, bytes);
      // A segment is allocated in full before it is renamed into place.
      if (bytes.length < (header?.bytes ?? SEGMENT_HEADER_BYTES + SECTOR_BYTES) && !isCut) {
        throw this.#damaged(
          name,
          `truncated to ${String(bytes.length)} bytes (was ${String(header?.bytes ?? 'longer')})`,
        );
      }
      if (header === undefined) {
        if (!isZero(bytes, Math.min(SEGMENT_HEADER_BYTES, bytes.length), bytes.length)) {
          throw this.#damaged(name, 'invalid header followed by data');
        }
        mark('segment header without a batch');
        this.#leftovers.push(name);
        continue;
      }
      const scan = this.#scan(bytes, header, bytes.length);
      const verdict = judgeTail(bytes, header, scan);
      const batch = header.firstBatch + scan.batches.length - 1;
      const unreached = findUnreached(ends, { ...header, batch });
      if (unreached !== undefined && (verdict.kind === 'end' || verdict.kind === 'torn')) {
        mark('lost end refused');
        throw this.#damaged(name, describeUnreached(unreached));
      }
      await this.#act(name, bytes, verdict, scan);
      if (scan.batches.length > 0)
        return { name, header, scan: this.#complete(bytes, header, scan) };
      mark('newest segment never counted');
      this.#leftovers.push(name);
    }
    if (ends[0] === undefined) return undefined;
    const { directory } = this.#options;
    const message = `The WAL is corrupt in ${directory}: ${describeUnreached(ends[0])}. ${REMEDY}`;
    throw raftError('RAFT_LOG_DAMAGED', message);
  }

  async #act(
    name: string,
    bytes: Uint8Array,
    verdict: TailVerdict,
    scan: SegmentScan,
  ): Promise<void> {
    switch (verdict.kind) {
      case 'end':
        break;
      case 'torn': {
        mark('torn tail cut');
        const copy = `${name}.${scan.end.toString(16)}.broken`;
        const { disk, directory, logger } = this.#options;
        if (verdict.hardState !== undefined) this.#tornHardStates.push(verdict.hardState);
        const isKept = await disk
          .replaceFile(`${directory}/${copy}`, bytes.slice(scan.end, verdict.to))
          .then(() => true, ignoreNoSpace);
        logger.warn('discarded a torn write at the end of the WAL', {
          file: name,
          offset: scan.end,
          ...(isKept && { copy }),
        });
        break;
      }
      case 'suspect':
        mark('suspect tail refused');
        throw this.#damaged(
          name,
          `invalid record at byte ${String(verdict.at)}, in a fully written batch`,
        );
      case 'rot':
        mark('rot refused');
        throw this.#damaged(
          name,
          `invalid record at byte ${String(verdict.at)}, and a later batch follows at byte ` +
            String(verdict.laterAt),
        );
    }
    this.#highestBatch = Math.max(this.#highestBatch, verdict.highestBatch);
  }

  /** Follows the links to older segments, each valid up to its successor's prevEnd. */
  async #walkBack(last: LoadedSegment): Promise<{
    readonly unread: readonly CountedSegment[];
    readonly loaded: readonly LoadedSegment[];
  }> {
    const { durableAppliedIndex, releasedIndex, catchUpBytes } = this.#options;
    const loaded: LoadedSegment[] = [last];
    const unread: CountedSegment[] = [];
    let next: CountedSegment = last;
    let isNeeded = true;
    let readBytes = last.scan.end;
    while (next.header.previousSequence !== 0) {
      const sequence = next.header.previousSequence;
      const found = this.#names.find((name) => name.sequence === sequence);
      if (found === undefined) {
        const older = this.#names.find((name) => name.sequence < sequence);
        if (older === undefined) break;
        throw this.#damaged(older.name, `the next segment ${String(sequence)} is missing`);
      }
      // Entries before `next` that are applied and not needed are skipped; only the header is read.
      // All older segments are then skipped too, even if the log was once longer (R22, R41).
      const lastIndex = next.header.nextIndex - 1;
      const isDue = lastIndex > durableAppliedIndex || readBytes < catchUpBytes;
      isNeeded &&= isDue && lastIndex > releasedIndex;
      readBytes += next.header.prevEnd;
      const scanned = isNeeded ? await this.#loadOlder(found.name, next.header) : undefined;
      const segment = isNeeded ? scanned : await this.#readHeader(found.name);
      if (segment === undefined) break;
      if (segment.header.logId !== last.header.logId) {
        throw this.#damaged(found.name, `its log ID differs from that of ${last.name}`);
      }
      if (scanned !== undefined) loaded.unshift(scanned);
      else unread.unshift(segment);
      next = segment;
    }
    this.#collectLeftovers([...unread, ...loaded]);
    return { unread, loaded };
  }

  /** Reads only a segment's header; undefined if it is damaged. */
  async #readHeader(name: string): Promise<CountedSegment | undefined> {
    const file = await this.#options.disk.open(this.#path(name), { create: false });
    const bytes = await file.readAt(0, SEGMENT_HEADER_BYTES);
    await file.close();
    const header = this.#header(name, bytes);
    return header === undefined ? undefined : { name, header };
  }

  /** Loads a segment that has a successor; undefined if it is damaged but fully applied. */
  async #loadOlder(name: string, next: SegmentHeader): Promise<LoadedSegment | undefined> {
    const bytes = await this.#read(name);
    const header = this.#header(name, bytes);
    let damage = 'invalid header';
    if (header !== undefined) {
      const scan = this.#scan(bytes, header, next.prevEnd);
      if (scan.end === next.prevEnd && scan.chain === next.prevChain) return { name, header, scan };
      const at = scan.badAt ?? scan.end;
      damage = `invalid record at byte ${String(at)}, which the next segment shows was synced`;
    }
    if (next.nextIndex - 1 > this.#options.durableAppliedIndex) throw this.#damaged(name, damage);
    mark('rot in released segment dropped');
    this.#options.logger.warn('dropped a corrupt part of the WAL that was already applied', {
      file: name,
      damage,
      lastIndex: next.nextIndex - 1,
    });
    return undefined;
  }

  /** Marks the segments outside the chain of live ones as leftovers. */
  #collectLeftovers(counted: readonly CountedSegment[]): void {
    const names = new Set(counted.map((segment) => segment.name));
    for (const { name } of this.#names) {
      if (!names.has(name) && !this.#leftovers.includes(name)) this.#leftovers.push(name);
    }
  }

  /** The last batch will be copied, so its payloads are needed whatever is released. */
  #complete(bytes: Uint8Array, header: SegmentHeader, scan: SegmentScan): SegmentScan {
    const released = this.#options.releasedIndex;
    const isWhole = scan.batches
      .at(-1)
      ?.records.every((record) => record.type !== RECORD_TYPE.entry || record.index > released);
    return isWhole === true ? scan : scanSegment(bytes, header, { limit: scan.end, keepAbove: 0 });
  }

  #scan(bytes: Uint8Array, header: SegmentHeader, limit: number): SegmentScan {
    return scanSegment(bytes, header, { limit, keepAbove: this.#options.releasedIndex });
  }

  /** The verified header of a segment; undefined if damaged. Throws if foreign or unsupported. */
  #header(name: string, bytes: Uint8Array): SegmentHeader | undefined {
    const header = decodeSegmentHeader(bytes);
    if ('damage' in header) return undefined;
    if ('version' in header) {
      throw raftError(
        'RAFT_LOG_VERSION',
        `WAL segment ${this.#path(name)} has unsupported format version ` +
          `${String(header.version)}. Use the keelson version that wrote it`,
      );
    }
    const { clusterId, memberId } = this.#options;
    if (header.clusterId !== clusterId || header.memberId !== memberId) {
      throw raftError(
        'RAFT_LOG_FOREIGN',
        `WAL segment ${this.#path(name)} belongs to member ${header.memberId} of cluster ` +
          `${header.clusterId}, not member ${memberId} of cluster ${clusterId}. Check the data ` +
          'directory',
      );
    }
    this.#highestIncarnation = Math.max(this.#highestIncarnation, header.incarnation);
    return header;
  }

  async #read(name: string): Promise<Uint8Array> {
    const bytes = await this.#options.disk.readFile(this.#path(name));
    if (bytes === undefined) throw this.#damaged(name, 'the file disappeared during recovery');
    return bytes;
  }

  #path(name: string): string {
    return `${this.#options.directory}/${name}`;
  }

  #damaged(name: string, what: string): RaftError {
    const message = `WAL segment ${this.#path(name)} is corrupt: ${what}. ${REMEDY}`;
    return raftError('RAFT_LOG_DAMAGED', message);
  }
}

/** The copy is only for diagnosis: a full disk must not keep a member from starting (R67). */
function ignoreNoSpace(error: unknown): false {
  if (!isNoSpace(error)) throw error;
  return false;
}
