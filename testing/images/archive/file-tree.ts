/**
 * Unpacks tar streams on top of each other, as containerd does with the layers of an image. Each
 * path is resolved as if the folder were the root, so neither `..` nor a link leads out of it.
 */
import { createHash, type Hash } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { systemCode } from '../../../base/node/errors';
import { resolveInRoot } from '../paths';
import { ByteReader } from './byte-reader';
import { CHUNK_BYTES, decompressed } from './compression';
import { tarEntries, type TarEntry } from './tar-entries';

/** What a layer says of a file or folder. On disk it belongs to the caller. */
export interface Ownership {
  readonly path: string;
  readonly isFolder: boolean;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** The size, if the entry is a file. */
  readonly size?: number | undefined;
  /** The attribute `security.capability`, in hexadecimal. */
  readonly capabilities?: string | undefined;
}

/** The bounds of one tree, after decompression. */
export interface TreeLimits {
  readonly bytesMax: number;
  readonly entriesMax: number;
}

const LIMITS: TreeLimits = { bytesMax: 16 * 2 ** 30, entriesMax: 1_000_000 };
const WHITEOUT = '.wh.';
const OPAQUE = '.wh..wh..opq';
const OF_ROOT: Omit<Ownership, 'path' | 'isFolder'> & { readonly modified: Date } = {
  mode: 0o755,
  uid: 0,
  gid: 0,
  modified: new Date(0),
};

/** A folder that is being filled. */
export class FileTree {
  readonly #root: string;
  readonly #limits: TreeLimits;
  /** The hard links to a file share one record. */
  readonly #inodes = new Map<string, typeof OF_ROOT>();
  /** The devices and named pipes. Only root can make a device, and a container has its own /dev. */
  readonly #skipped = new Set<string>();
  /** The paths of the current layer and their parents, which its whiteouts leave alone. */
  readonly #fresh = new Set<string>();
  #streamedBytes = 0;
  #writtenBytes = 0;
  #entries = 0;

  /** Creates the folder. */
  constructor(root: string, limits = LIMITS) {
    this.#root = root;
    this.#limits = limits;
    fs.mkdirSync(root, { recursive: true });
  }

  /** Unpacks a layer, which may be compressed. Resolves with the digest of the plain stream. */
  add(file: string, signal?: AbortSignal): Promise<string> {
    return this.#unpack(fs.createReadStream(file, { highWaterMark: CHUNK_BYTES }), signal);
  }

  /** Unlike a layer, the archive around the layers may have been compressed a second time. */
  async addArchive(file: string, signal?: AbortSignal): Promise<void> {
    const stream = fs.createReadStream(file, { highWaterMark: CHUNK_BYTES });
    await this.#unpack(decompressed(stream), signal);
  }

  /** Sets the modes, and lists all but the links, parents first. No program becomes set-user-ID. */
  finish(path = '/', isFolder = true): readonly Ownership[] {
    const { modified, mode, ...owner } = this.#inodes.get(path) ?? OF_ROOT;
    const file = this.#root + path;
    fs.chmodSync(file, isFolder ? mode | 0o700 : (mode & 0o777) | 0o400);
    fs.utimesSync(file, modified, modified);
    const entries = isFolder ? fs.readdirSync(file, { withFileTypes: true }) : [];
    const below = entries.flatMap((each) =>
      each.isSymbolicLink() ? [] : this.finish(join(path, each.name), each.isDirectory()),
    );
    const size = isFolder ? undefined : fs.lstatSync(file).size;
    return [{ path, isFolder, mode, ...owner, size }, ...below];
  }

  async #unpack(stored: AsyncIterable<Buffer>, signal: AbortSignal | undefined): Promise<string> {
    this.#fresh.clear();
    const hash = createHash('sha256');
    const input = new ByteReader(this.#measured(decompressed(stored), hash, signal));
    try {
      for await (const entry of tarEntries(input)) {
        this.#countEntry();
        this.#checkSize((this.#writtenBytes += entry.size));
        const path = this.#place(entry);
        if (path !== undefined) await this.#create(path, entry, input);
        else for (const [, length] of entry.extents) await input.skip(length);
      }
      await input.skip(Infinity);
    } finally {
      await input.close();
    }
    return `sha256:${hash.digest('hex')}`;
  }

  async *#measured(
    chunks: AsyncIterable<Buffer>,
    hash: Hash,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      signal?.throwIfAborted();
      this.#checkSize((this.#streamedBytes += chunk.length));
      hash.update(chunk);
      yield chunk;
    }
  }

  /** Makes room for an entry, and returns its path. Undefined if there is nothing to create. */
  #place({ path: given, type }: TarEntry): string | undefined {
    const path = this.#resolve(given);
    const parent = dirname(path);
    const name = basename(path);
    // As in containerd: an archive of a private folder must not lock the image's user out.
    if (path === '/') return undefined;
    const isWhiteout = name.startsWith(WHITEOUT);
    if (!isWhiteout || name === OPAQUE) this.#makeFolder(parent, given);
    for (let at = path; !this.#fresh.has(at); at = dirname(at)) this.#fresh.add(at);
    if (isWhiteout) {
      const hidden = name.slice(WHITEOUT.length);
      if (['', '.', '..'].includes(hidden)) throw new Error(`the whiteout ${given} names no file`);
      this.#hide(name === OPAQUE ? parent : join(parent, hidden));
      return undefined;
    }
    if (type !== 'folder' || !this.#isFolder(path)) this.#remove(path);
    return path;
  }

  async #create(path: string, entry: TarEntry, input: ByteReader): Promise<void> {
    const { type, mode, uid, gid, modified, linkPath, capabilities } = entry;
    const file = this.#root + path;
    const original = type === 'link' ? this.#resolve(linkPath) : path;
    if (type === 'special' || this.#skipped.has(original)) {
      this.#skipped.add(path);
      return;
    }
    if (type === 'folder') fs.mkdirSync(file, { recursive: true, mode: 0o700 });
    else if (type === 'file') await writeFile(file, entry, input);
    else if (type === 'symlink') fs.symlinkSync(linkPath, file);
    else if (this.#statOf(original)?.isDirectory() === false) {
      fs.linkSync(this.#root + original, file);
    } else throw new Error(`the hard link ${entry.path} leads to ${linkPath}, which is no file`);
    const inode = this.#inodes.get(original) ?? {};
    this.#inodes.set(
      path,
      Object.assign(inode, { mode, uid, gid, modified }, capabilities ? { capabilities } : {}),
    );
  }

  /** A layer need not name the parents of an entry. They replace the files of earlier layers. */
  #makeFolder(path: string, entryPath: string): void {
    if (this.#isFolder(path)) return;
    this.#makeFolder(dirname(path), entryPath);
    if (this.#fresh.has(path) && this.#statOf(path) !== undefined) {
      throw new Error(`the entry ${entryPath} lies below a file`);
    }
    this.#countEntry();
    this.#remove(path);
    fs.mkdirSync(this.#root + path, 0o700);
  }

  /** Resolves the links in an entry's path, except its last name: an entry replaces a link. */
  #resolve(name: string): string {
    const path = join('/', name);
    return join(resolveInRoot(this.#root, dirname(path)), basename(path));
  }

  #hide(path: string): void {
    if (!this.#fresh.has(path)) this.#remove(path);
    else if (this.#isFolder(path)) {
      for (const name of fs.readdirSync(this.#root + path)) this.#hide(join(path, name));
    }
  }

  #remove(path: string): void {
    if (this.#statOf(path) !== undefined) fs.rmSync(this.#root + path, { recursive: true });
    this.#inodes.delete(path);
    this.#skipped.delete(path);
  }

  #isFolder(path: string): boolean {
    return this.#statOf(path)?.isDirectory() === true;
  }

  #statOf(path: string): fs.Stats | undefined {
    try {
      return fs.lstatSync(this.#root + path, { throwIfNoEntry: false });
    } catch (error) {
      if (systemCode(error) === 'ENOTDIR') return undefined;
      throw error;
    }
  }

  #countEntry(): void {
    const { entriesMax } = this.#limits;
    if (++this.#entries > entriesMax) throw new Error(`it has more than ${entriesMax} files`);
  }

  #checkSize(bytes: number): void {
    const { bytesMax } = this.#limits;
    if (bytes > bytesMax) throw new Error(`it unpacks to more than ${bytesMax / 2 ** 30} GiB`);
  }
}

/** The holes of a sparse file take no space. */
async function writeFile(file: string, entry: TarEntry, input: ByteReader): Promise<void> {
  const descriptor = fs.openSync(file, 'wx', 0o600);
  try {
    for (const [offset, length] of entry.extents) {
      let position = offset;
      for await (let chunk of input.chunks(length)) {
        while (chunk.length > 0) {
          const written = fs.writeSync(descriptor, chunk, 0, chunk.length, position);
          [chunk, position] = [chunk.subarray(written), position + written];
        }
      }
    }
    if (entry.extents[0]?.[1] !== entry.size) fs.ftruncateSync(descriptor, entry.size);
  } finally {
    fs.closeSync(descriptor);
  }
}
