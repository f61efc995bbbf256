/**
 * Writes a bbolt database in one pass. Trees are built from their leaves up, so memory holds one
 * node per level. The meta pages come first in the file but name its last page, so they are known
 * only at the end.
 */
import { assert } from '../../base/assert';
import { copyBytes, viewOf } from '../../base/encoding/bytes';
import { writeU64 } from '../../base/encoding/safe-integer';
import { fnv1a64 } from '../../base/encoding/fnv';
import { BRANCH, BUCKET_BYTES, ELEMENT_BYTES, FREELIST, HEADER_BYTES } from './bbolt-format';
import { IS_BUCKET, LEAF, MAGIC, META, VERSION } from './bbolt-format';

/** Where the first meta page has unused space. bbolt clears it at its first commit. */
export const NOTE_OFFSET = 512;

const PAGE_BYTES = 4096;
const FREELIST_PAGE = 2;
/** The children of a branch page. This many revisions fit, with room for one more. */
const CHILDREN = 118;
/** A leaf takes further pages until it is this full, because etcd's quota counts the gaps. */
const FILL_MIN = 0.9;

interface Child {
  readonly key: Uint8Array;
  readonly id: number;
}

/** Takes the entries of one top-level bucket after the other, each bucket's in key order. */
export class BboltWriter {
  /** Complete pages. The buffers take turns, so that one is filled while the other is written. */
  #pages: Uint8Array = new Uint8Array(0);
  #spare: Uint8Array = new Uint8Array(0);
  #pagesBytes = 0;
  #nextId = FREELIST_PAGE + 1;
  /** The keys and values of the open leaf, and the length of each. */
  #leaf: Uint8Array = new Uint8Array(0);
  #leafBytes = 0;
  #lengths: number[] = [];
  /** The open bucket's nodes that have no parent yet, by height. */
  #levels: Child[][] = [];
  readonly #roots = new Map<string, number>();

  /** The size of the pages that {@link take} would return. */
  get pendingBytes(): number {
    return this.#pagesBytes;
  }

  /** The keys and values of the open leaf. */
  get leaf(): Uint8Array {
    return this.#leaf;
  }

  /** Adds an entry to the open bucket. The caller writes it at once, at this offset of `leaf`. */
  reserve(keyBytes: number, valueBytes: number): number {
    const bytes = this.#leafNodeBytes();
    const room = pagesFor(bytes) * PAGE_BYTES;
    const fits = bytes + ELEMENT_BYTES + keyBytes + valueBytes <= room;
    if (!fits && bytes >= FILL_MIN * room) this.#adopt(0, this.#placeLeaf(0));
    return this.#stage(keyBytes, valueBytes);
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const at = this.reserve(key.length, value.length);
    this.#leaf.set(key, at);
    this.#leaf.set(value, at + key.length);
  }

  /** Names the open bucket, and opens the next. */
  endBucket(name: string): void {
    assert(!this.#roots.has(name), 'a bucket is written once', { name });
    const levels = this.#levels;
    this.#adopt(0, this.#placeLeaf(0));
    let height = 0;
    for (; height < levels.length - 1 || levels[height]?.length !== 1; height++) {
      this.#adopt(height + 1, this.#placeBranch(levels[height] as Child[]));
    }
    this.#roots.set(name, (levels[height]?.[0] as Child).id);
    this.#levels = [];
  }

  /** The pages since the last call. They stay unchanged until the next call. */
  take(): Uint8Array {
    const pages = this.#pages.subarray(0, this.#pagesBytes);
    [this.#pages, this.#spare] = [this.#spare, this.#pages];
    this.#pagesBytes = 0;
    return pages;
  }

  /**
   * Adds the list of the buckets, which is the last page to take. Returns the size of the database,
   * and the pages that precede all taken ones, with `note` at {@link NOTE_OFFSET}.
   */
  finish(note: Uint8Array): { readonly bytes: number; readonly head: Uint8Array } {
    assert(this.#lengths.length === 0, 'every bucket has ended');
    for (const name of [...this.#roots.keys()].sort()) {
      const at = this.#stage(name.length, BUCKET_BYTES);
      const place = this.#leaf.subarray(at, this.#leafBytes).fill(0);
      place.set(Buffer.from(name, 'latin1'));
      writeU64(viewOf(place), name.length, this.#roots.get(name) as number, true);
    }
    const root = this.#placeLeaf(IS_BUCKET).id;
    const head = Buffer.alloc((FREELIST_PAGE + 1) * PAGE_BYTES);
    for (const id of [0, 1]) writeMeta(head.subarray(id * PAGE_BYTES), id, root, this.#nextId);
    writeHeader(viewOf(head), FREELIST_PAGE * PAGE_BYTES, { id: FREELIST_PAGE, type: FREELIST });
    head.set(note, NOTE_OFFSET);
    return { bytes: this.#nextId * PAGE_BYTES, head };
  }

  #stage(keyBytes: number, valueBytes: number): number {
    const start = this.#leafBytes;
    this.#leafBytes += keyBytes + valueBytes;
    this.#leaf = withRoom(this.#leaf, start, this.#leafBytes);
    this.#lengths.push(keyBytes, valueBytes);
    return start;
  }

  #leafNodeBytes(): number {
    return HEADER_BYTES + (this.#lengths.length / 2) * ELEMENT_BYTES + this.#leafBytes;
  }

  #adopt(height: number, child: Child): void {
    const level = (this.#levels[height] ??= []);
    level.push(child);
    // Two stay for the last branch: bbolt panics when it deletes below one with a single child.
    if (level.length < CHILDREN + 2) return;
    this.#adopt(height + 1, this.#placeBranch(level.splice(0, CHILDREN)));
  }

  #placeLeaf(flags: number): Child {
    const lengths = this.#lengths;
    const count = lengths.length / 2;
    const { id, node, view } = this.#place(LEAF, count, this.#leafNodeBytes());
    let end = HEADER_BYTES + count * ELEMENT_BYTES;
    node.set(this.#leaf.subarray(0, this.#leafBytes), end);
    for (let index = 0; index < count; index++) {
      const at = HEADER_BYTES + index * ELEMENT_BYTES;
      const keyBytes = lengths[2 * index] as number;
      const valueBytes = lengths[2 * index + 1] as number;
      view.setUint32(at, flags, true);
      view.setUint32(at + 4, end - at, true);
      view.setUint32(at + 8, keyBytes, true);
      view.setUint32(at + 12, valueBytes, true);
      end += keyBytes + valueBytes;
    }
    this.#lengths = [];
    this.#leafBytes = 0;
    return { key: copyBytes(this.#leaf.subarray(0, lengths[0] ?? 0)), id };
  }

  #placeBranch(children: readonly Child[]): Child {
    let end = HEADER_BYTES + children.length * ELEMENT_BYTES;
    const bytes = children.reduce((sum, { key }) => sum + key.length, end);
    const { id, node, view } = this.#place(BRANCH, children.length, bytes);
    for (const [index, child] of children.entries()) {
      const at = HEADER_BYTES + index * ELEMENT_BYTES;
      view.setUint32(at, end - at, true);
      view.setUint32(at + 4, child.key.length, true);
      writeU64(view, at + 8, child.id, true);
      node.set(child.key, end);
      end += child.key.length;
    }
    return { key: (children[0] as Child).key, id };
  }

  /** Gives a node of `bytes` the next free pages. The caller writes all that follows its header. */
  #place(
    type: number,
    count: number,
    bytes: number,
  ): { readonly id: number; readonly node: Uint8Array; readonly view: DataView } {
    const id = this.#nextId;
    const pages = pagesFor(bytes);
    const start = this.#pagesBytes;
    this.#nextId += pages;
    this.#pagesBytes += pages * PAGE_BYTES;
    this.#pages = withRoom(this.#pages, start, this.#pagesBytes);
    const node = this.#pages.subarray(start, this.#pagesBytes).fill(0, bytes);
    const view = viewOf(node);
    writeHeader(view, 0, { id, type, count, pages });
    return { id, node, view };
  }
}

/** `bytes`, or a longer buffer with its first `usedBytes`. */
function withRoom(bytes: Uint8Array, usedBytes: number, neededBytes: number): Uint8Array {
  if (neededBytes <= bytes.length) return bytes;
  const longer = new Uint8Array(2 * neededBytes);
  longer.set(bytes.subarray(0, usedBytes));
  return longer;
}

function pagesFor(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}

interface PageHeader {
  readonly id: number;
  readonly type: number;
  readonly count?: number;
  readonly pages?: number;
}

function writeHeader(view: DataView, at: number, header: PageHeader): void {
  const { id, type, count = 0, pages = 1 } = header;
  writeU64(view, at, id, true);
  view.setUint16(at + 8, type, true);
  view.setUint16(at + 10, count, true);
  view.setUint32(at + 12, pages - 1, true);
}

function writeMeta(page: Buffer, id: number, root: number, pages: number): void {
  writeHeader(viewOf(page), 0, { id, type: META });
  const meta = page.subarray(HEADER_BYTES);
  meta.writeUInt32LE(MAGIC, 0);
  meta.writeUInt32LE(VERSION, 4);
  meta.writeUInt32LE(PAGE_BYTES, 8);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(BigInt(FREELIST_PAGE), 32);
  meta.writeBigUInt64LE(BigInt(pages), 40);
  meta.writeBigUInt64LE(BigInt(id), 48);
  meta.writeBigUInt64LE(fnv1a64(meta.subarray(0, 56)), 56);
}
