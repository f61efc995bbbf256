/**
 * Unpacks tar streams on top of each other, as the layers of an image.
 *
 * The library writes the entries. Its own guard would reject the absolute links that most images
 * have, so each path is first resolved here as if the folder were the root. The library then meets
 * no link on its way.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  createReadStream,
  lstatSync,
  mkdirSync,
  readdirSync,
  rmSync,
  unlinkSync,
} from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';
import { pipeline, type Readable, type Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import { UnpackSync, type ReadEntry } from 'tar';
import { resolveInRoot } from '../paths';

/** What a layer says of a file or folder. On disk it belongs to the caller. */
export interface Ownership {
  readonly path: string;
  readonly isFolder: boolean;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Of a file. */
  readonly size?: number | undefined;
}

/** The bounds of one tree, after decompression. */
export interface TreeLimits {
  readonly bytesMax: number;
  readonly entriesMax: number;
}

const LIMITS: TreeLimits = { bytesMax: 16 * 2 ** 30, entriesMax: 1_000_000 };
const CHUNK_BYTES = 2 ** 18;
const WHITEOUT = '.wh.';
const OPAQUE = '.wh..wh..opq';
const WRITTEN = ['File', 'OldFile', 'ContiguousFile', 'Directory', 'Link', 'SymbolicLink'];
/** Only root can make a device, and a container has a /dev of its own. */
const SKIPPED = ['CharacterDevice', 'BlockDevice', 'FIFO'];
const OF_ROOT = { mode: 0o755, uid: 0, gid: 0 };

/** A folder that is being filled. */
export class FileTree {
  readonly #root: string;
  readonly #limits: TreeLimits;
  readonly #owners = new Map<string, typeof OF_ROOT>();
  /** The paths of the current layer and their parents, which its whiteouts leave alone. */
  readonly #fresh = new Set<string>();
  #streamedBytes = 0;
  #writtenBytes = 0;
  #entries = 0;

  /** Creates the folder. */
  constructor(root: string, limits = LIMITS) {
    this.#root = root;
    this.#limits = limits;
    mkdirSync(root, { recursive: true });
  }

  /** Unpacks a file, which may be compressed. Resolves with the digest of the plain stream. */
  async add(file: string): Promise<string> {
    this.#fresh.clear();
    const hash = createHash('sha256');
    const state: { problem?: string; hasEnded?: true } = {};
    const unpack = new UnpackSync({
      cwd: this.#root,
      preservePaths: true,
      preserveOwner: false,
      filter: (_, entry) => state.problem === undefined && this.#place(entry as ReadEntry),
      onwarn: (code, message) => {
        // The library takes an empty layer for a bad one.
        if (code === 'TAR_BAD_ARCHIVE' && state.hasEnded) return;
        state.problem ??= code === 'TAR_ENTRY_ERROR' ? message : `invalid tar data (${message})`;
      },
    });
    unpack.on('eof', () => (state.hasEnded = true));
    unpack.on('ignoredEntry', ({ type, path }: ReadEntry) => {
      if (![...WRITTEN, ...SKIPPED].includes(type)) state.problem ??= `${path} is a ${type}`;
    });
    unpack.on('error', ({ message }: Error) => {
      if (!state.hasEnded) state.problem ??= `invalid tar data (${message})`;
    });
    for await (const chunk of await decompressed(file)) {
      this.#checkSize((this.#streamedBytes += chunk.length));
      hash.update(chunk);
      if (!state.hasEnded) unpack.write(chunk);
      if (state.problem !== undefined) break;
    }
    unpack.end();
    if (state.problem !== undefined) throw new Error(state.problem);
    return `sha256:${hash.digest('hex')}`;
  }

  /** Sets the modes, and lists all but the links, parents first. No program becomes set-user-ID. */
  finish(path = '/', isFolder = true): readonly Ownership[] {
    const { mode, uid, gid } = this.#owners.get(path) ?? OF_ROOT;
    chmodSync(this.#root + path, isFolder ? mode | 0o700 : (mode & 0o777) | 0o400);
    const entries = isFolder ? readdirSync(this.#root + path, { withFileTypes: true }) : [];
    const below = entries.flatMap((each) =>
      each.isSymbolicLink() ? [] : this.finish(join(path, each.name), each.isDirectory()),
    );
    const size = isFolder ? undefined : lstatSync(this.#root + path).size;
    return [{ path, isFolder, mode, uid, gid, size }, ...below];
  }

  /** Makes room for an entry and rewrites its paths. Returns whether to write it. */
  #place(entry: ReadEntry): boolean {
    const { entriesMax } = this.#limits;
    if (++this.#entries > entriesMax) throw new Error(`it has more than ${entriesMax} files`);
    this.#checkSize((this.#writtenBytes += entry.size));
    const path = this.#resolve(entry.path);
    const [parent, name] = [dirname(path), basename(path)];
    for (let at = path; !this.#fresh.has(at); at = dirname(at)) this.#fresh.add(at);
    if (name.startsWith(WHITEOUT)) {
      this.#hide(name === OPAQUE ? parent : join(parent, name.slice(WHITEOUT.length)));
      return false;
    }
    const isFolder = entry.type === 'Directory';
    if (!WRITTEN.includes(entry.type) || (path === '/' && !isFolder)) return false;
    if (!isFolder || !this.#isFolder(path)) this.#remove(path);
    const { mode = 0, uid = 0, gid = 0 } = entry;
    const original = entry.type === 'Link' ? this.#resolve(entry.linkpath ?? '') : '';
    this.#owners.set(path, this.#owners.get(original) ?? { mode: mode & 0o7777, uid, gid });
    if (original !== '') entry.linkpath = this.#root + original;
    entry.path = this.#root + path;
    entry.mode = 0o700;
    return true;
  }

  /** The last name is not followed: an entry replaces a link. */
  #resolve(name: string): string {
    if (/^\.\.(\/|$)/.test(normalize(name))) throw new Error(`the entry ${name} leaves its root`);
    const path = join('/', name);
    return join(resolveInRoot(this.#root, dirname(path)), basename(path));
  }

  #hide(path: string): void {
    if (!this.#fresh.has(path)) this.#remove(path);
    else if (this.#isFolder(path)) {
      for (const name of readdirSync(this.#root + path)) this.#hide(join(path, name));
    }
  }

  #remove(path: string): void {
    const stats = lstatSync(this.#root + path, { throwIfNoEntry: false });
    // On some versions of Node.js, `rmSync` leaves a link that leads nowhere.
    if (stats?.isDirectory() === false) unlinkSync(this.#root + path);
    else if (stats !== undefined) rmSync(this.#root + path, { recursive: true });
    this.#owners.delete(path);
  }

  #isFolder(path: string): boolean {
    return lstatSync(this.#root + path, { throwIfNoEntry: false })?.isDirectory() === true;
  }

  #checkSize(bytes: number): void {
    const { bytesMax } = this.#limits;
    if (bytes > bytesMax) throw new Error(`it unpacks to more than ${bytesMax / 2 ** 30} GiB`);
  }
}

/** Reads the file only once, so it may be a pipe. */
async function decompressed(file: string): Promise<AsyncIterable<Buffer>> {
  const input: Readable = createReadStream(file, { highWaterMark: CHUNK_BYTES });
  await once(input, 'readable');
  const head = input.read() as Buffer | null;
  if (head === null) return input;
  input.unshift(head);
  const magic = head.toString('hex', 0, 4);
  const { createZstdDecompress } = zlib as { createZstdDecompress?: () => Transform };
  if (magic.startsWith('1f8b')) {
    return pipeline(input, zlib.createGunzip({ chunkSize: CHUNK_BYTES }), () => undefined);
  }
  if (magic !== '28b52ffd') return input;
  if (createZstdDecompress) return pipeline(input, createZstdDecompress(), () => undefined);
  input.destroy();
  throw new Error('it is compressed with zstd, which needs Node.js 22.15');
}
