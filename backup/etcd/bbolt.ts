/** Reads a bbolt database. Only meta pages have checksums, so all references are checked. */
import { compareBytes } from '../../base/encoding/bytes';
import { fnv1a64 } from '../../base/encoding/fnv';
import { BRANCH, BUCKET_BYTES, ELEMENT_BYTES, HEADER_BYTES } from './bbolt-format';
import { IS_BUCKET, LEAF, MAGIC, META_BYTES, VERSION, type BboltEntry } from './bbolt-format';

/** The bytes of a database. */
export interface BboltFile {
  readonly size: number;
  /** Fills `target` with the bytes at `offset`. */
  read(target: Uint8Array, offset: number): void;
}

/** One descent of a tree. */
interface Walk {
  /** A byte for each page. A page has one parent, so a second visit is a cycle or an overlap. */
  readonly visited: Uint8Array;
  /** The flags that every leaf element must have. */
  readonly flags?: number;
  readonly isReverse?: boolean;
}

/** A branch has at least two children, so no file is large enough for a deeper tree. */
const DEPTH_MAX = 64;
/** A leaf holds only a few large values. A larger length must not be allocated. */
const PAGE_BYTES_MAX = 256 * 1024 * 1024;

/** One pass over a database: each bucket can be read once. Corruption throws a `RangeError`. */
export class Bbolt {
  readonly #file: BboltFile;
  readonly #pageSize: number;
  readonly #visited: Uint8Array;
  readonly #buckets = new Map<string, Buffer>();

  constructor(file: BboltFile) {
    // bbolt falls back to the other meta page, which would silently drop the last transaction.
    const first = readMeta(file, 0, 0);
    const second = readMeta(file, 1, first.pageSize);
    const { pageSize, pages, root } = second.transaction > first.transaction ? second : first;
    if (pages * pageSize > file.size) {
      throw new RangeError(`it is truncated to ${file.size} of ${pages * pageSize} bytes`);
    }
    this.#file = file;
    this.#pageSize = pageSize;
    this.#visited = new Uint8Array(pages);
    for (const bucket of this.#walk(root, IS_BUCKET)) {
      this.#buckets.set(bucket.key.toString('latin1'), bucket.value);
    }
  }

  has(bucket: string): boolean {
    return this.#buckets.has(bucket);
  }

  /** The entries of a top-level bucket in key order; none if it does not exist. */
  entries(bucket: string): Iterable<BboltEntry> {
    const header = this.#buckets.get(bucket);
    return header === undefined ? [] : this.#walk(header, 0);
  }

  /** A bucket's last key. This does not count as reading the bucket. */
  lastKey(bucket: string): Buffer | undefined {
    return this.findLast(bucket, () => true)?.key;
  }

  /** Searches a bucket from its end. This does not count as reading the bucket. */
  findLast(bucket: string, matches: (entry: BboltEntry) => boolean): BboltEntry | undefined {
    const header = this.#buckets.get(bucket);
    if (header === undefined) return undefined;
    const visited = new Uint8Array(this.#visited.length);
    for (const leaf of this.#leaves(this.#rootOf(header, visited), { visited, isReverse: true })) {
      const found = leaf.findLast(matches);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  *#walk(bucket: Buffer, flags: number): Generator<BboltEntry> {
    const visited = this.#visited;
    let last: Buffer | undefined;
    for (const leaf of this.#leaves(this.#rootOf(bucket, visited), { visited, flags })) {
      for (const entry of leaf) {
        if (last !== undefined && compareBytes(last, entry.key) >= 0) {
          throw new RangeError('the keys of a bucket are out of order');
        }
        last = entry.key;
        yield entry;
      }
    }
  }

  #rootOf(bucket: Buffer, visited: Uint8Array): Buffer {
    if (bucket.length < BUCKET_BYTES) throw new RangeError('a bucket header is too short');
    const root = readU64(bucket, 0);
    return root === 0 ? bucket.subarray(BUCKET_BYTES) : this.#readPage(root, visited);
  }

  /** The entries of each leaf below a page, but for empty leaves. */
  *#leaves(page: Buffer, walk: Walk, depth = 0): Generator<readonly BboltEntry[]> {
    const { entries, children } = parsePage(page, walk.flags ?? 0, depth);
    if (entries.length > 0) yield entries;
    for (const child of walk.isReverse === true ? children.toReversed() : children) {
      yield* this.#leaves(this.#readPage(child, walk.visited), walk, depth + 1);
    }
  }

  #readPage(id: number, visited: Uint8Array): Buffer {
    const size = this.#pageSize;
    if (id < 2 || id >= visited.length) throw new RangeError(`page ${id} is out of range`);
    const page = bytesAt(this.#file, id * size, size);
    if (readU64(page, 0) !== id) throw new RangeError(`page ${id} has a wrong header`);
    const count = 1 + page.readUInt32LE(12);
    if (id + count > visited.length || count * size > PAGE_BYTES_MAX) {
      throw new RangeError(`page ${id} is too long`);
    }
    if (visited.subarray(id, id + count).includes(1)) {
      throw new RangeError(`page ${id} is referenced twice`);
    }
    visited.fill(1, id, id + count);
    if (count === 1) return page;
    const pages = Buffer.allocUnsafe(count * size);
    pages.set(page);
    this.#file.read(pages.subarray(size), (id + 1) * size);
    return pages;
  }
}

/** The entries of a leaf, or the pages that a branch refers to. */
function parsePage(
  page: Buffer,
  flags: number,
  depth: number,
): { readonly entries: readonly BboltEntry[]; readonly children: readonly number[] } {
  if (page.length < HEADER_BYTES) throw new RangeError('an inline bucket is too short');
  const invalid = (what: string): RangeError =>
    new RangeError(`page ${readU64(page, 0)} has ${what}`);
  const type = page.readUInt16LE(8);
  const count = page.readUInt16LE(10);
  if (type !== LEAF && type !== BRANCH) throw invalid(`the unexpected type ${type}`);
  if (depth > DEPTH_MAX) throw invalid('too many ancestors');
  // The data follows the elements without gaps, which reveals a wrong count or length.
  let end = HEADER_BYTES + count * ELEMENT_BYTES;
  const isBlank = count > 0 || page.subarray(end, end + ELEMENT_BYTES).every((b) => b === 0);
  if (end > page.length || !isBlank) throw invalid('a wrong element count');
  const entries: BboltEntry[] = [];
  const children: number[] = [];
  for (let index = 0; index < count; index++) {
    const at = HEADER_BYTES + index * ELEMENT_BYTES;
    const fields = type === LEAF ? at + 4 : at;
    const start = at + page.readUInt32LE(fields);
    const keyEnd = start + page.readUInt32LE(fields + 4);
    const valueEnd = keyEnd + (type === LEAF ? page.readUInt32LE(at + 12) : 0);
    if (start !== end || valueEnd > page.length) throw invalid('an element out of bounds');
    end = valueEnd;
    if (type === BRANCH) children.push(readU64(page, at + 8));
    else if (page.readUInt32LE(at) !== flags) throw invalid('an element of the wrong kind');
    else
      entries.push({ key: page.subarray(start, keyEnd), value: page.subarray(keyEnd, valueEnd) });
  }
  return { entries, children };
}

interface Meta {
  readonly pageSize: number;
  readonly root: Buffer;
  readonly pages: number;
  readonly transaction: bigint;
}

function readMeta(file: BboltFile, id: number, offset: number): Meta {
  if (offset + HEADER_BYTES + META_BYTES > file.size) throw new RangeError('it is truncated');
  const meta = bytesAt(file, offset + HEADER_BYTES, META_BYTES);
  const version = meta.readUInt32LE(4);
  const pageSize = meta.readUInt32LE(8);
  const isIntact =
    meta.readUInt32LE(0) === MAGIC && meta.readBigUInt64LE(56) === fnv1a64(meta.subarray(0, 56));
  if (!isIntact || pageSize < HEADER_BYTES + META_BYTES || pageSize > PAGE_BYTES_MAX) {
    throw new RangeError(`meta page ${id} is invalid`);
  }
  if (version !== VERSION) throw new RangeError(`bbolt version ${version} is not supported`);
  const root = meta.subarray(16, 16 + BUCKET_BYTES);
  return { pageSize, root, pages: readU64(meta, 40), transaction: meta.readBigUInt64LE(48) };
}

function bytesAt(file: BboltFile, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  file.read(bytes, offset);
  return bytes;
}

function readU64(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset + 4) * 2 ** 32 + bytes.readUInt32LE(offset);
}
