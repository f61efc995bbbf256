/**
 * Creates and removes segment files. A segment starts as a file of zeros, synced in advance:
 * writing into it never changes its length, and what was never written reads as zeros.
 *
 *   `spare.new` -> zeros, sync -> `spare` -> header, sync -> `<sequence>-<nextIndex>.wal`
 *
 * Each name is made durable by a sync of the directory (R62).
 */
import type { Disk, DiskFile } from '../../base/ports/disk';
import { noFaults, type FaultPoint } from '../../base/ports/fault-point';
import { SECTOR_BYTES } from './record';
import { cutName, encodeSegmentHeader, segmentName, type SegmentHeader } from './segment';

const FILL_BYTES = 1024 * 1024;
/** The temporary name of a segment of non-standard size while it is being created. */
export const LARGE_NEW = 'large.new';
/** A spare is built only where this many times its size is free. */
const SPACE_FACTOR = 1.5;
const GROWTH_FACTOR = 4;
/** Segments grow only where this many of the new size fit, so that growth never fills a disk. */
const GROWTH_SPACE_FACTOR = 4;

/** The files of one log. */
export class SegmentFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #segmentBytesMax: number;
  readonly #faultPoint: FaultPoint;
  #segmentBytes: number;

  constructor(options: {
    readonly disk: Disk;
    readonly directory: string;
    readonly segmentBytes: number;
    /** The size until `grow` raises it to `segmentBytes`. */
    readonly initialBytes?: number;
    readonly faultPoint?: FaultPoint;
  }) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#segmentBytesMax = options.segmentBytes;
    this.#segmentBytes = Math.min(options.initialBytes ?? Infinity, options.segmentBytes);
    this.#faultPoint = options.faultPoint ?? noFaults;
  }

  path(name: string): string {
    return `${this.#directory}/${name}`;
  }

  /** The standard segment size, which is also the size of the spare. */
  get segmentBytes(): number {
    return this.#segmentBytes;
  }

  /** Whether the standard size is below its maximum. */
  get mayGrow(): boolean {
    return this.#segmentBytes < this.#segmentBytesMax;
  }

  /** Raises the standard size if there is space. If it returns true, the spare is too small. */
  async grow(): Promise<boolean> {
    const bytes = Math.min(GROWTH_FACTOR * this.#segmentBytes, this.#segmentBytesMax);
    if ((await this.#disk.freeBytes(this.#directory)) < GROWTH_SPACE_FACTOR * bytes) return false;
    this.#segmentBytes = bytes;
    return true;
  }

  /**
   * Creates a segment of at least `bytesMin` and returns it open, with its header durable. A
   * standard one uses the spare, which must exist. A tight one uses a quarter of the spare and
   * frees the rest; without a spare, it is no larger than needed.
   */
  async create(
    fields: Omit<SegmentHeader, 'bytes'>,
    bytesMin: number,
    isTight = false,
    voteBytes = 0,
  ): Promise<{ readonly file: DiskFile; readonly name: string; readonly header: SegmentHeader }> {
    const hasSpare = !isTight || (await this.#disk.list(this.#directory)).includes('spare');
    const share = isTight ? this.#segmentBytes / 4 : this.#segmentBytes;
    const wanted = bytesMin + voteBytes;
    // The space for votes must not make a batch outgrow the spare, which may be all there is.
    const ofSpare = Math.min(Math.max(share, wanted), this.#segmentBytes);
    const sectors = Math.ceil(Math.max(hasSpare ? ofSpare : wanted, bytesMin) / SECTOR_BYTES);
    const bytes = sectors * SECTOR_BYTES;
    const header: SegmentHeader = { ...fields, bytes };
    // One entry larger than a segment gets a file of its own size; the spare stays for the next.
    const source = hasSpare && bytes <= this.#segmentBytes ? 'spare' : LARGE_NEW;
    if (source === LARGE_NEW) await this.#fill(source, bytes);
    else if (bytes < this.#segmentBytes) await this.truncate(source, bytes);
    const name = segmentName(header.sequence, header.nextIndex);
    const file = await this.#disk.open(this.path(source), { create: false });
    await file.writeAndSync(0, encodeSegmentHeader(header));
    await this.#faultPoint('walBeforeRename');
    await this.rename(source, name);
    return { file, name, header };
  }

  /** Whether half a segment is free for the state machine, once `last` is truncated at `end`. */
  async leavesSpace(last: { name: string; header: SegmentHeader }, end: number): Promise<boolean> {
    const unused = cutName(last.name) === last.name ? 0 : last.header.bytes - end;
    return unused + (await this.#disk.freeBytes(this.#directory)) >= this.#segmentBytes / 2;
  }

  /** Frees the unused end of the spare, or of a segment that has a live successor. */
  async truncate(name: string, bytes: number): Promise<void> {
    const file = await this.#disk.open(this.path(name), { create: false });
    await file.truncate(bytes);
    await file.sync();
    await file.close();
  }

  /** Truncates the last segment, first renaming it to show that it is short; returns the name. */
  async cut(name: string, bytes: number): Promise<string> {
    const next = cutName(name);
    if (next !== name) await this.rename(name, next);
    await this.truncate(next, bytes);
    return next;
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#disk.rename(this.path(from), this.path(to));
    await this.#disk.syncDirectory(this.#directory);
  }

  async remove(name: string): Promise<void> {
    await this.#disk.remove(this.path(name));
    // One at a time: a power cut must not bring an older segment back without a newer one.
    await this.#disk.syncDirectory(this.#directory);
  }

  /**
   * Ensures that a spare exists; fails cleanly with ENOSPC. It requires some extra free space, so
   * that the state machine's files are not the first to run out.
   */
  async buildSpare(options: { readonly mayTakeLast?: boolean } = {}): Promise<void> {
    const names = await this.#disk.list(this.#directory);
    if (names.includes('spare')) {
      const spare = await this.#disk.open(this.path('spare'), { create: false });
      const size = await spare.size();
      await spare.close();
      if (size === this.#segmentBytes) return;
      await this.#disk.remove(this.path('spare'));
    }
    const wanted = this.#segmentBytes * (options.mayTakeLast === true ? 1 : SPACE_FACTOR);
    await this.#disk.remove(this.path('spare.new'));
    const free = await this.#disk.freeBytes(this.#directory);
    if (free < wanted) {
      const message = `${String(free)} bytes free, ${String(wanted)} required`;
      throw Object.assign(new Error(message), { code: 'ENOSPC' });
    }
    await this.#fill('spare.new', this.#segmentBytes);
    await this.rename('spare.new', 'spare');
  }

  async #fill(name: string, bytes: number): Promise<void> {
    const path = this.path(name);
    await this.#disk.remove(path);
    const file = await this.#disk.open(path, { create: true });
    try {
      const zeros = new Uint8Array(Math.min(FILL_BYTES, bytes));
      // Avoids writeAndSync, which is the log's own write path. Syncs in pieces, since one large
      // sync would delay the log's syncs.
      for (let at = 0; at < bytes; at += zeros.length) {
        await file.writeAt(at, zeros.subarray(0, Math.min(zeros.length, bytes - at)));
        await file.sync();
      }
      await file.close();
    } catch (error) {
      await file.close();
      await this.#disk.remove(path);
      throw error;
    }
  }
}
