/**
 * Writes a bbolt database as a stream. Trees are built from their leaves up, so memory holds one
 * node per level. The meta pages come first but name the last page, so entries are read twice.
 */
import { BRANCH, BUCKET_BYTES, ELEMENT_BYTES, fnv1a, FREELIST, HEADER_BYTES } from './bbolt-format';
import { IS_BUCKET, LEAF, MAGIC, META, VERSION, type BboltEntry } from './bbolt-format';

/** Why entries are read. To `measure`, a value may be any bytes of the right length. */
export type Purpose = 'measure' | 'write';

/** Gives a bucket's entries in key order and in batches, the same entries at each call. */
export type BucketSource = (
  purpose: Purpose,
) => AsyncIterable<readonly BboltEntry[]> | Iterable<readonly BboltEntry[]>;

/** The content of a file whose size is known in advance. */
export interface SizedStream {
  readonly bytes: number;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Where the first meta page has unused space. bbolt clears it at its first commit. */
export const NOTE_OFFSET = 512;

const PAGE_BYTES = 4096;
const FREELIST_PAGE = 2;
/** The children of a branch page. This many revisions fit, with room for one more. */
const CHILDREN = 118;
/** A leaf takes further pages until it is this full, because etcd's quota counts the gaps. */
const FILL_MIN = 0.9;
const PIECE_BYTES = 256 * 1024;

interface Child {
  readonly key: Buffer;
  readonly id: number;
}

interface TreeNode {
  readonly id: number;
  readonly pages: number;
  readonly type: number;
  readonly elements: readonly ((BboltEntry & { readonly flags?: number }) | Child)[];
}

type Buckets = Readonly<Record<string, BucketSource>>;

/** Encodes top-level buckets, with `note` at {@link NOTE_OFFSET}. */
export async function encodeBbolt(buckets: Buckets, note: Uint8Array): Promise<SizedStream> {
  let root = { id: 0, pages: 0 };
  for await (const nodes of layOut(buckets, 'measure')) root = nodes.at(-1) ?? root;
  const pages = root.id + root.pages;
  async function* pieces(): AsyncGenerator<Uint8Array> {
    const first = encodeMeta(0, root.id, pages);
    first.set(note, NOTE_OFFSET);
    yield first;
    yield encodeMeta(1, root.id, pages);
    const nodes: TreeNode[] = [{ id: FREELIST_PAGE, pages: 1, type: FREELIST, elements: [] }];
    for await (const batch of layOut(buckets, 'write')) {
      for (const node of batch) {
        const pendingBytes = (node.id - (nodes[0] as TreeNode).id) * PAGE_BYTES;
        if (pendingBytes >= PIECE_BYTES) yield encodeNodes(nodes.splice(0));
        nodes.push(node);
      }
    }
    yield encodeNodes(nodes);
  }
  return { bytes: pages * PAGE_BYTES, pieces: pieces() };
}

/** All nodes in the order of their pages, in batches. The last one lists the buckets. */
async function* layOut(buckets: Buckets, purpose: Purpose): AsyncGenerator<readonly TreeNode[]> {
  let nextId = FREELIST_PAGE + 1;
  const place: Place = (type, elements) => {
    const pages = pagesFor(elements.reduce((sum, each) => sum + sizeOf(each), HEADER_BYTES));
    nextId += pages;
    return { id: nextId - pages, pages, type, elements };
  };
  const headers = [];
  for (const name of Object.keys(buckets).sort()) {
    const value = Buffer.alloc(BUCKET_BYTES);
    const entries = (buckets[name] as BucketSource)(purpose);
    value.writeBigUInt64LE(BigInt(yield* layOutTree(entries, place)));
    headers.push({ key: Buffer.from(name), value, flags: IS_BUCKET });
  }
  yield [place(LEAF, headers)];
}

/** Gives a node the next free pages. */
type Place = (type: number, elements: TreeNode['elements']) => TreeNode;

/** Yields the nodes of one bucket, and returns its root page. */
async function* layOutTree(
  batches: ReturnType<BucketSource>,
  place: Place,
): AsyncGenerator<readonly TreeNode[], number> {
  /** The nodes that have no parent yet, by height. */
  const levels: Child[][] = [];
  const placed: TreeNode[] = [];
  function add(height: number, elements: TreeNode['elements']): void {
    const node = place(height === 0 ? LEAF : BRANCH, elements);
    placed.push(node);
    const level = (levels[height] ??= []);
    level.push({ key: Buffer.from(elements[0]?.key ?? []), id: node.id });
    // Two stay for the last branch: bbolt panics when it deletes below one with a single child.
    if (level.length === CHILDREN + 2) add(height + 1, level.splice(0, CHILDREN));
  }
  const leaf: BboltEntry[] = [];
  let bytes = HEADER_BYTES;
  for await (const batch of batches) {
    for (const entry of batch) {
      const room = pagesFor(bytes) * PAGE_BYTES;
      if (bytes + sizeOf(entry) > room && bytes >= FILL_MIN * room) {
        add(0, leaf.splice(0));
        bytes = HEADER_BYTES;
      }
      leaf.push(entry);
      bytes += sizeOf(entry);
    }
    yield placed.splice(0);
  }
  add(0, leaf);
  for (let height = 0; ; height++) {
    const level = levels[height] as Child[];
    if (level.length === 1 && height === levels.length - 1) {
      yield placed;
      return (level[0] as Child).id;
    }
    add(height + 1, level);
  }
}

function sizeOf(element: BboltEntry | Child): number {
  return ELEMENT_BYTES + element.key.length + ('value' in element ? element.value.length : 0);
}

function pagesFor(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}

function encodeNodes(nodes: readonly TreeNode[]): Buffer {
  const bytes = Buffer.alloc(nodes.reduce((sum, { pages }) => sum + pages, 0) * PAGE_BYTES);
  let at = 0;
  for (const node of nodes) {
    writeNode(bytes.subarray(at), node);
    at += node.pages * PAGE_BYTES;
  }
  return bytes;
}

function writeNode(page: Buffer, { id, pages, type, elements }: TreeNode): void {
  page.writeBigUInt64LE(BigInt(id), 0);
  page.writeUInt16LE(type, 8);
  page.writeUInt16LE(elements.length, 10);
  page.writeUInt32LE(pages - 1, 12);
  let end = HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (const [index, element] of elements.entries()) {
    const at = HEADER_BYTES + index * ELEMENT_BYTES;
    const fields = 'value' in element ? at + 4 : at;
    page.writeUInt32LE(end - at, fields);
    page.writeUInt32LE(element.key.length, fields + 4);
    end += element.key.copy(page, end);
    if ('value' in element) {
      page.writeUInt32LE(element.flags ?? 0, at);
      page.writeUInt32LE(element.value.length, at + 12);
      end += element.value.copy(page, end);
    } else page.writeBigUInt64LE(BigInt(element.id), at + 8);
  }
}

function encodeMeta(id: number, root: number, pages: number): Buffer {
  const page = encodeNodes([{ id, pages: 1, type: META, elements: [] }]);
  const meta = page.subarray(HEADER_BYTES);
  meta.writeUInt32LE(MAGIC, 0);
  meta.writeUInt32LE(VERSION, 4);
  meta.writeUInt32LE(PAGE_BYTES, 8);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(BigInt(FREELIST_PAGE), 32);
  meta.writeBigUInt64LE(BigInt(pages), 40);
  meta.writeBigUInt64LE(BigInt(id), 48);
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, 56)), 56);
  return page;
}
