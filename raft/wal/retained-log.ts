/**
 * The segments that the log has released, and keeps on disk for lagging members (R113). They are
 * renamed, so that no start or repair reads them. Nothing durable depends on them: they
 * may be deleted at any time, at the cost of a snapshot.
 */
import { assert } from '../../base/assert';
import { Serial } from '../../base/async/serial';
import { mark } from '../../base/mark';
import { isNoSpace } from '../../base/no-space';
import type { Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import type { Logger } from '../../base/ports/logger';
import { describeThrown } from '../../base/thrown';
import type { Index, LogReader } from '../core';
import { readCommitted, type SegmentPlace } from './read-committed';
import type { CountedSegment } from './recover';
import type { SegmentFiles } from './segment-files';
import type { StableLog } from './stable-log';

const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})-([0-9a-f]+)\.retained$/;
/** The shares of the available space that the budget may take, and that awaited entries may. */
const SPACE_SHARE = { budget: 1 / 4, awaited: 1 / 2 } as const;

/** The log that a {@link RetainedLog} continues backwards. */
export interface RetainedLogOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logId: string;
  readonly files: SegmentFiles;
  readonly log: StableLog;
  /** The segments that are not released, oldest first. */
  readonly live: () => readonly CountedSegment[];
}

/** What {@link RetainedLog.trim} keeps. */
export interface RetainedLimits {
  readonly budgetBytes: number;
  /** Entries after this are kept beyond the budget; Infinity for none. */
  readonly awaitedIndex: number;
  /** Free space that the budget leaves for a second copy of the state. */
  readonly reservedBytes: number;
}

/** Removes the retained segments of a log that is not open. */
export async function removeRetained(disk: Disk, directory: string): Promise<void> {
  for (const { name } of retainedIn(await disk.list(directory))) {
    await disk.remove(`${directory}/${name}`);
  }
}

/** Keeps, reads and removes released entries. */
export class RetainedLog {
  readonly #options: RetainedLogOptions;
  /** Changes of files, and reads, which must not meet a file between two names. */
  readonly #serial = new Serial();
  readonly #closing = new AbortController();
  /** Oldest first. */
  #segments: SegmentPlace[] = [];
  /** No entry up to here is served, even if a segment still has it. */
  #floor = 0;
  #loss: { readonly index: number; readonly cause: string } | undefined;

  constructor(options: RetainedLogOptions) {
    this.#options = options;
  }

  /** The entries after this index can be read, up to those in memory. */
  get index(): Index {
    const nextIndex = this.#segments[0]?.nextIndex ?? this.#options.live()[0]?.header.nextIndex;
    return Math.max(this.#floor, (nextIndex ?? Infinity) - 1) as Index;
  }

  get bytes(): number {
    return this.#segments.reduce((sum, { end }) => sum + end, 0);
  }

  /** Why the entries after `index` are gone, if the reason is a fault and not a decision. */
  causeOfLoss(index: number): string | undefined {
    return this.#loss !== undefined && index < this.#loss.index ? this.#loss.cause : undefined;
  }

  /** Finds the retained segments by their names, and keeps them if they lead to the live ones. */
  async open(isKept: boolean): Promise<void> {
    const { disk, directory, live, log } = this.#options;
    this.#segments = retainedIn(await disk.list(directory));
    const isLinked = this.#segments.at(-1)?.sequence === live()[0]?.header.previousSequence;
    if (!isKept) this.giveUpTo(log.firstIndex() - 1);
    if (!isKept || !isLinked) await this.#remove(this.#segments.length);
  }

  /** Serves no entry up to `index` any more. The next `add` or `trim` removes their segments. */
  giveUpTo(index: number): void {
    this.#floor = Math.max(this.#floor, index);
  }

  /** Takes over segments that the log has released. The last of `segments` is their successor. */
  async add(segments: readonly CountedSegment[]): Promise<void> {
    const places = placesOf(segments).slice(0, -1);
    assert(segments.at(-1) === this.#options.live()[0], 'released segments lead to the live ones');
    const first = this.#segments.length;
    this.#segments.push(...places.map((place) => ({ ...place, name: retainedName(place) })));
    const unserved = this.#unserved();
    const keptFrom = Math.max(0, unserved - first);
    // Removed under their present names, which saves a rename.
    this.#segments.splice(first, keptFrom, ...places.slice(0, keptFrom));
    const renamed = places.slice(keptFrom);
    await Promise.all([this.#remove(unserved), ...renamed.map((place) => this.#rename(place))]);
  }

  /** Removes the oldest segments, until the rest is within the limits. */
  async trim({ budgetBytes, awaitedIndex, reservedBytes }: RetainedLimits): Promise<void> {
    const { disk, directory } = this.#options;
    const free = await disk.freeBytes(directory).catch(() => 0);
    let { bytes } = this;
    const budget = Math.min(budgetBytes, SPACE_SHARE.budget * (free + bytes - reservedBytes));
    const awaitedMax = SPACE_SHARE.awaited * (free + bytes);
    const awaited = this.#countUpTo(awaitedIndex);
    let count = 0;
    for (const { end } of this.#segments) {
      if (bytes <= (count < awaited ? budget : awaitedMax)) break;
      bytes -= end;
      count += 1;
    }
    const removed = this.#remove(Math.max(count, this.#unserved()));
    if (count > awaited) this.#lose('the disk has too little space to keep the log');
    await removed;
  }

  /** Removes all segments, to free their space; returns whether there were any. */
  async dropAll(): Promise<boolean> {
    if (this.#segments.length === 0) return false;
    mark('retained log dropped for space');
    const removed = this.#remove(this.#segments.length);
    this.#lose('the disk was full');
    await removed;
    return true;
  }

  /**
   * A part of the log with the term of `index` and at least one later entry, all verified. If that
   * fails, it resolves to undefined, and `this.index` has moved past `index`.
   */
  async read(index: Index): Promise<LogReader | undefined> {
    const { log, live, clock, logger, logId } = this.#options;
    const base = (log.firstIndex() - 1) as Index;
    let part: LogReader;
    try {
      part = await readCommitted(index, {
        segments: [...this.#segments, ...placesOf(live())],
        known: { index: base, term: log.termAt(base) },
        load: (sequence) => this.#load(sequence),
        signal: this.#closing.signal,
        clock,
        logId,
      });
    } catch (error) {
      // Its segment may have been removed meanwhile.
      if (index < this.index || this.#closing.signal.aborted) return undefined;
      mark('retained log unreadable');
      const cause = describeThrown(error);
      logger.warn('cannot read the retained log: a snapshot replaces it', { index, cause });
      this.giveUpTo(index + 1);
      this.#lose(`the log on disk is unreadable: ${cause}`);
      return undefined;
    }
    if (part.termAt(index) === undefined) {
      this.giveUpTo(part.firstIndex() - 1);
      // Otherwise the leader would repeat this read for ever.
      assert(index < this.index, 'a failed read gives up its index', { index });
      return undefined;
    }
    const last = part.lastIndex();
    assert(index < last, 'a part has an entry to send', { index, last });
    assert(last <= base, 'a part has only released entries', { last, base });
    return part;
  }

  /** Ends reads, and waits for changes of files. Their callers get any failure. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([this.#serial.idle()]);
  }

  #lose(cause: string): void {
    this.#loss = { index: this.index, cause };
  }

  #isLive({ name }: SegmentPlace): boolean {
    return this.#options.live().some((each) => each.name === name);
  }

  #unserved(): number {
    return this.#countUpTo(this.#floor);
  }

  /** How many of the oldest segments a reader of the entries after `index` does not need. */
  #countUpTo(index: number): number {
    if ((this.#options.live()[0]?.header.nextIndex ?? Infinity) - 1 <= index) {
      return this.#segments.length;
    }
    return Math.max(
      0,
      this.#segments.findLastIndex(({ nextIndex }) => nextIndex - 1 <= index),
    );
  }

  async #remove(count: number): Promise<void> {
    assert(count >= 0 && count <= this.#segments.length, 'removed segments are retained', {
      count,
    });
    const removed = this.#segments.splice(0, count);
    if (removed.length === 0) return;
    assert(!removed.some((place) => this.#isLive(place)), 'a live segment is never removed');
    await this.#change(async () => {
      for (const { name } of removed) await this.#options.files.remove(name);
    });
  }

  #rename(place: SegmentPlace): Promise<void> {
    assert(!this.#isLive(place), 'a live segment keeps its name', { name: place.name });
    assert(Number.isFinite(place.end), 'a retained segment has an end', { name: place.name });
    const { files } = this.#options;
    return this.#change(() =>
      files.rename(place.name, retainedName(place)).catch((error: unknown) => {
        if (!isNoSpace(error)) throw error;
        this.giveUpTo(this.#options.log.firstIndex() - 1);
        return files.remove(place.name);
      }),
    );
  }

  /** Runs a change of files, unless closing: the next owner must not see segments vanish. */
  async #change(job: () => Promise<void>): Promise<void> {
    if (!this.#closing.signal.aborted) await this.#serial.run(job);
  }

  /** Reads a segment. A failure must not reach the `Serial`, which would fail all later jobs. */
  async #load(sequence: number): Promise<Uint8Array | undefined> {
    const { disk, files, live } = this.#options;
    const all = [...this.#segments, ...placesOf(live())];
    const name = all.find((each) => each.sequence === sequence)?.name;
    if (name === undefined) return undefined;
    const [read] = await this.#serial.run(() =>
      Promise.allSettled([disk.readFile(files.path(name))]),
    );
    if (read.status === 'rejected') throw read.reason;
    return read.value;
  }
}

/** A segment is valid up to its successor's prevEnd. */
function placesOf(segments: readonly CountedSegment[]): SegmentPlace[] {
  return segments.map(({ name, header: { sequence, nextIndex } }, i) => {
    return { name, sequence, nextIndex, end: segments[i + 1]?.header.prevEnd ?? Infinity };
  });
}

function retainedName({ name, end }: SegmentPlace): string {
  return name.replace(/(\.cut)?\.wal$/, `-${end.toString(16)}.retained`);
}

/** Names of one width sort by their sequence. */
function retainedIn(names: readonly string[]): SegmentPlace[] {
  return names.flatMap((name) => {
    const fields = NAME.exec(name)?.slice(1);
    if (fields === undefined) return [];
    const [sequence = 0, nextIndex = 0, end = 0] = fields.map((hex) => Number.parseInt(hex, 16));
    return [{ name, sequence, nextIndex, end }];
  });
}
