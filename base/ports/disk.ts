/**
 * The injected disk: real files (`node/real-disk.ts`), or a model that loses and tears what was not
 * synced. Paths use `/` and are relative to the directory the disk was made for.
 */

/** A file opened for reading and writing. */
export interface DiskFile {
  /**
   * Up to `length` bytes at `offset`, fewer only at the end of the file; the caller owns them. They
   * may be read into `spare`, instead of new memory.
   */
  readAt(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array>;
  /** Writes at `offset`, growing the file if needed. Durable only after {@link sync}. */
  writeAt(offset: number, bytes: Uint8Array): Promise<void>;
  /**
   * Writes and then syncs the data, as one request. `bytes` must not be changed until it ends.
   * A failure means that nothing is known about the file's pages: never retry (R61).
   */
  writeAndSync(offset: number, bytes: Uint8Array): Promise<void>;
  /** Makes all written data durable (fdatasync: contents and length). A failure is final (R61). */
  sync(): Promise<void>;
  truncate(length: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** An exclusive hold on a directory; ends with the process at the latest. */
export interface DirectoryLock {
  release(): Promise<void>;
}

/** @internal A real path that stays in its disk's directory, for code that opens files itself. */
export interface HeldPath {
  readonly path: string;
  /** The error to report for one that was thrown there. It names the user's path. */
  explain(error: unknown): unknown;
  /** Afterwards `path` may lead anywhere. */
  release(): void;
}

/** A directory tree on some disk. Missing things give `undefined` where the type says so. */
export interface Disk {
  /** Whether a plain `fsync` stops at the drive's cache. This disk's syncs flush all of that. */
  readonly isFsyncWeak?: boolean;
  /**
   * Opens a file. `create` makes it if it is missing; without it a missing file is an error. With
   * `neverWaits`, so is a lack of descriptors, for a caller that can give some up.
   */
  open(
    path: string,
    options: { readonly create: boolean; readonly neverWaits?: boolean },
  ): Promise<DiskFile>;
  /** The whole file, or undefined if it does not exist. */
  readFile(path: string): Promise<Uint8Array | undefined>;
  /** Replaces a file atomically and durably: write aside, sync, rename, sync directory. */
  replaceFile(path: string, bytes: Uint8Array): Promise<void>;
  /** Names in a directory in byte order; empty if there is no such directory. */
  list(path: string): Promise<readonly string[]>;
  /** Makes a directory if it is missing. Either way, syncs it and its parents (S61). */
  makeDirectory(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory with all it holds. Nothing there is not an error. */
  remove(path: string): Promise<void>;
  /** Makes creations, renames and removals in a directory durable (R62). */
  syncDirectory(path: string): Promise<void>;
  /** Bytes that may still be written on the file system of a path. Infinity if it has no size. */
  freeBytes(path: string): Promise<number>;
  /** @internal Holds a path. Undefined if the ordinary path must do. */
  pin?(path: string): HeldPath | undefined;
  /** Takes the exclusive lock of a directory, or reports its holder (`undefined` if unknown). */
  lock(path: string): Promise<DirectoryLock | { readonly heldBy: string | undefined }>;
}
