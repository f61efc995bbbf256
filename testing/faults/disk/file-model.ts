/**
 * The content of one file: what is synced, and the changes since. After a power cut each page holds
 * any version that it has had since the last sync, independently of the others, and so does the
 * size. A page that never reached the disk reads as zeros.
 */
import type { Random } from '../../../base/ports/random';

/** A change of a file's content. */
export type FileChange =
  | { readonly kind: 'write'; readonly offset: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly size: number };

/** How much a power cut loses of what it may lose. */
export interface Severity {
  /** The unit that is written atomically. */
  readonly pageBytes: number;
  /** The probability that a page is stale. At 1, all have their synced version. */
  readonly pages: number;
  /** The probability that the size of a file is stale. */
  readonly sizes: number;
  /** The probability that a change of a directory is lost. */
  readonly names: number;
}

/** Loses all that is not synced. */
export const TOTAL_LOSS: Severity = { pageBytes: 4096, pages: 1, sizes: 1, names: 1 };

/** Bytes that grow as a file does. All beyond `size` are zero. */
class Content {
  size: number;
  #buffer: Buffer;

  constructor(bytes: Buffer) {
    this.#buffer = Buffer.from(bytes);
    this.size = bytes.length;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.size);
  }

  apply(change: FileChange): void {
    const size = sizeAfter(change, this.size);
    if (size > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.#buffer], Math.max(size, this.size * 2));
    }
    if (change.kind === 'write') change.bytes.copy(this.#buffer, change.offset);
    else if (size < this.size) this.#buffer.fill(0, size, this.size);
    this.size = size;
  }
}

/** A file with unsynced changes. `time` orders the operations of a disk. */
export class FileModel {
  readonly #synced: Content;
  #pending: { readonly change: FileChange; readonly time: number }[] = [];

  constructor(bytes: Buffer) {
    this.#synced = new Content(bytes);
  }

  /** What a process reads. Valid until the next sync or cut. */
  get bytes(): Buffer {
    if (this.#pending.length === 0) return this.#synced.bytes;
    const content = new Content(this.#synced.bytes);
    for (const { change } of this.#pending) content.apply(change);
    return content.bytes;
  }

  change(change: FileChange, time: number): void {
    this.#pending.push({ change, time });
  }

  /** Makes the changes before `startTime` durable. */
  sync(startTime: number): void {
    for (const { change, time } of this.#pending) if (time < startTime) this.#synced.apply(change);
    this.#pending = this.#pending.filter(({ time }) => time >= startTime);
  }

  /** Settles every unsynced change. Describes what was lost, if anything. */
  cut(severity: Severity, random: Random): string | undefined {
    const syncedSize = this.#synced.size;
    const { pages, sizes } = this.#versions(severity.pageBytes);
    const countKept = (changes: number, risk: number): number => {
      if (changes === 0 || risk === 1) return 0;
      return random.unit() < risk ? random.below(changes) : changes;
    };
    const stale: number[] = [];
    for (const [page, writes] of pages) {
      const kept = countKept(writes.length, severity.pages);
      for (const write of writes.slice(0, kept)) this.#synced.apply(write);
      if (kept < writes.length) stale.push(page * severity.pageBytes);
    }
    const size = sizes[countKept(sizes.length, severity.sizes) - 1] ?? syncedSize;
    const fullSize = sizes.at(-1) ?? syncedSize;
    this.#synced.apply({ kind: 'truncate', size });
    this.#pending = [];
    if (stale.length === 0 && size === fullSize) return undefined;
    const first = stale[0] === undefined ? '' : `, first at ${stale[0]}`;
    return `${stale.length} of ${pages.size} pages${first}; size ${size} of ${fullSize}, ${syncedSize} synced`;
  }

  /** Splits the unsynced changes by page, and lists the sizes that the file went through. */
  #versions(pageBytes: number): { pages: Map<number, FileChange[]>; sizes: number[] } {
    const pages = new Map<number, FileChange[]>();
    const sizes: number[] = [];
    let { size } = this.#synced;
    const resize = (change: FileChange): void => {
      if (sizeAfter(change, size) === size) return;
      size = sizeAfter(change, size);
      sizes.push(size);
    };
    for (const { change } of this.#pending) {
      const { offset, bytes } =
        change.kind === 'write'
          ? change
          : { offset: change.size, bytes: Buffer.alloc(Math.max(0, size - change.size)) };
      for (let at = offset; at < offset + bytes.length;) {
        const page = Math.floor(at / pageBytes);
        const end = (page + 1) * pageBytes;
        const part = bytes.subarray(at - offset, end - offset);
        const write = { kind: 'write', offset: at, bytes: part } as const;
        pages.getOrInsert(page, []).push(write);
        resize(write);
        at = end;
      }
      resize(change);
    }
    return { pages, sizes };
  }
}

function sizeAfter(change: FileChange, size: number): number {
  return change.kind === 'write'
    ? Math.max(size, change.offset + change.bytes.length)
    : change.size;
}
