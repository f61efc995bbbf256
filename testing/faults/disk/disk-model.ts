/**
 * What POSIX lets a power cut lose of a directory tree, as a pure model. `file-model.ts` covers
 * contents, and this file names.
 *
 * A creation, link, rename or removal is durable once its directory is synced; syncing the file is
 * not enough. Any subset of the others survives, with two limits: a rename is atomic, and changes
 * of the same name or the same file keep their order. So a move between directories is durable
 * once either is synced, together with their own creation.
 */
import type { Random } from '../../../base/ports/random';
import { FileModel, type FileChange, type Severity } from './file-model';

/** A successful system call. Paths are relative to the root. */
export type Operation =
  | (FileChange & { readonly inode: bigint })
  | {
      readonly kind: 'create' | 'mkdir';
      readonly path: string;
      readonly inode: bigint;
      readonly mode: number;
    }
  | { readonly kind: 'rename' | 'link'; readonly path: string; readonly to: string }
  | { readonly kind: 'remove'; readonly path: string }
  /** A sync does not cover the last `overlapped` operations, which happened while it ran. */
  | { readonly kind: 'sync'; readonly inode: bigint | 'root'; readonly overlapped: number };

/** A file or a directory. */
export interface TreeEntry {
  /** Equal for hard links to one file. */
  readonly inode: bigint;
  readonly mode: number;
  /** Undefined for a directory. */
  readonly bytes: Buffer | undefined;
}

/** By path, with each directory before its entries. */
export type Tree = ReadonlyMap<string, TreeEntry>;

interface Inode {
  /** Unlike the numbers of the real file system, it is never reused. */
  readonly id: number;
  readonly mode: number;
  readonly file: FileModel | undefined;
  entries: Map<string, Inode>;
  readonly syncedEntries: Map<string, Inode>;
}

interface Name {
  readonly directory: Inode;
  readonly name: string;
}

interface NameChange {
  readonly inode: Inode;
  readonly removed?: Name;
  readonly added?: Name;
  readonly time: number;
  readonly text: string;
}

/** Draws from mild to total losses. One stale page among many is often the hardest to notice. */
export function drawSeverity(random: Random): Severity {
  return {
    pageBytes: random.pick([512, 4096, 4096]),
    pages: random.pick([0, 0.02, 0.02, 0.1, 0.5, 1]),
    sizes: random.pick([0, 0, 0.5, 1]),
    names: random.pick([0, 0.2, 0.5, 0.5, 1]),
  };
}

/** Follows the operations on a tree, and decides what a power cut leaves of it. */
export class DiskModel {
  #lastId = 0;
  #time = 0;
  #pending: NameChange[] = [];
  readonly #root = this.#newInode(0, undefined);
  readonly #byNumber = new Map<bigint, Inode>();

  /** All of `synced` is durable. */
  constructor(synced: Tree = new Map()) {
    for (const [path, { inode: number, mode, bytes }] of synced) {
      const inode = this.#byNumber.getOrInsertComputed(number, () => this.#newInode(mode, bytes));
      const { directory, name } = this.#nameOf(path);
      directory.entries.set(name, inode);
      directory.syncedEntries.set(name, inode);
    }
  }

  /** What a process sees. Valid until the next operation or cut. */
  get tree(): Tree {
    const tree = new Map<string, TreeEntry>();
    for (const [path, { id, mode, file }] of walk(this.#root)) {
      tree.set(path, { inode: BigInt(id), mode, bytes: file?.bytes });
    }
    return tree;
  }

  apply(operation: Operation): void {
    const time = ++this.#time;
    switch (operation.kind) {
      case 'write':
      case 'truncate':
        this.#byNumber.get(operation.inode)?.file?.change(operation, time);
        return;
      case 'sync': {
        const inode = operation.inode === 'root' ? this.#root : this.#byNumber.get(operation.inode);
        if (inode?.file !== undefined) inode.file.sync(time - operation.overlapped);
        else if (inode !== undefined) this.#syncDirectory(inode, time - operation.overlapped);
        return;
      }
      case 'create':
      case 'mkdir': {
        const { kind, path, mode } = operation;
        const inode = this.#newInode(mode, kind === 'create' ? Buffer.alloc(0) : undefined);
        this.#byNumber.set(operation.inode, inode);
        this.#change({ inode, added: this.#nameOf(path), time, text: `${kind} ${path}` });
        return;
      }
      case 'link':
      case 'rename':
      case 'remove': {
        const { kind, path } = operation;
        const to = 'to' in operation ? operation.to : undefined;
        this.#change({
          inode: this.#find(path),
          ...(kind !== 'link' && { removed: this.#nameOf(path) }),
          ...(to !== undefined && { added: this.#nameOf(to) }),
          time,
          text: to === undefined ? `${kind} ${path}` : `${kind} ${path} to ${to}`,
        });
      }
    }
  }

  /** Cuts the power: what is left of the tree is durable. Returns a line for each loss. */
  cut(severity: Severity, random: Random): readonly string[] {
    const losses: string[] = [];
    const blocked = new Set<string>();
    for (const change of this.#pending.splice(0)) {
      const subjects = subjectsOf(change);
      if (random.unit() < severity.names || subjects.some((each) => blocked.has(each))) {
        for (const each of subjects) blocked.add(each);
        losses.push(change.text);
      } else applyTo('syncedEntries', change);
    }
    this.#root.entries = new Map(this.#root.syncedEntries);
    for (const [path, inode] of walk(this.#root)) {
      inode.entries = new Map(inode.syncedEntries);
      const loss = inode.file?.cut(severity, random);
      if (loss !== undefined) losses.push(`${path}: ${loss}`);
    }
    return losses;
  }

  /** Learns the real inode numbers, after files were rewritten. */
  renumber(numberOf: (path: string) => bigint): void {
    this.#byNumber.clear();
    for (const [path, inode] of walk(this.#root)) this.#byNumber.set(numberOf(path), inode);
  }

  #change(change: NameChange): void {
    applyTo('entries', change);
    this.#pending.push(change);
  }

  /** Also makes durable the earlier changes elsewhere that this directory's changes follow. */
  #syncDirectory(directory: Inode, startTime: number): void {
    const needed = new Set<string>();
    const durable = new Set<NameChange>();
    for (const change of [...this.#pending].reverse()) {
      const { added, removed, time } = change;
      const isHere = added?.directory === directory || removed?.directory === directory;
      const subjects = subjectsOf(change);
      if ((isHere && time < startTime) || subjects.some((each) => needed.has(each))) {
        for (const each of subjects) needed.add(each);
        durable.add(change);
      }
    }
    for (const change of [...durable].reverse()) applyTo('syncedEntries', change);
    this.#pending = this.#pending.filter((change) => !durable.has(change));
  }

  #newInode(mode: number, bytes: Buffer | undefined): Inode {
    const file = bytes && new FileModel(bytes);
    return { id: ++this.#lastId, mode, file, entries: new Map(), syncedEntries: new Map() };
  }

  #nameOf(path: string): Name {
    const slash = path.lastIndexOf('/');
    const directory = slash < 0 ? this.#root : this.#find(path.slice(0, slash));
    return { directory, name: path.slice(slash + 1) };
  }

  #find(path: string): Inode {
    const { directory, name } = this.#nameOf(path);
    const inode = directory.entries.get(name);
    if (inode === undefined) throw new Error(`The simulated disk missed the creation of ${path}`);
    return inode;
  }
}

/** Two changes keep their order if they share one of these. */
function subjectsOf({ inode, removed, added }: NameChange): readonly string[] {
  const names = [removed, added].filter((name) => name !== undefined);
  const directories = new Set(names.map(({ directory }) => directory));
  // Otherwise a synced file could vanish with the directory that it has left or entered.
  const inodes = directories.size > 1 ? [inode, ...directories] : [inode];
  return [
    ...inodes.map(({ id }) => `${id}`),
    ...names.map(({ directory, name }) => `${directory.id}/${name}`),
  ];
}

function applyTo(view: 'entries' | 'syncedEntries', { inode, removed, added }: NameChange): void {
  removed?.directory[view].delete(removed.name);
  added?.directory[view].set(added.name, inode);
}

function* walk(directory: Inode, prefix = ''): Generator<readonly [string, Inode]> {
  for (const [name, inode] of directory.entries) {
    yield [`${prefix}${name}`, inode];
    yield* walk(inode, `${prefix}${name}/`);
  }
}
