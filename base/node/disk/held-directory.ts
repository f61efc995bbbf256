/**
 * A directory that stays the same one, whatever happens to its path. A mount, a rename, a deletion
 * or a changed link makes a path lead elsewhere, and work by path would then damage foreign data
 * (S70).
 *
 * On Linux, files are reached through the directory's descriptor, as `/proc/self/fd/N/name`, so no
 * call can reach another directory. Without `/proc`, each use first compares the path with the
 * descriptor, which leaves the time between that check and the call.
 */
import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readlinkSync,
  statSync,
  type BigIntStats,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { assert } from '../../assert';
import type { KeelsonError } from '../../error';
import type { Cancel, Clock } from '../../ports/clock';
import { nodeError, systemCode } from '../errors';

const WATCH_INTERVAL_MS = 250;
/** Other errors, such as a denied permission, do not show where a path leads. */
const NO_DIRECTORY = /^(ENOENT|ENOTDIR|ELOOP)$/;

/** Linux's flag for a descriptor that only names a file, and so needs no permission to read it. */
const O_PATH = process.platform === 'linux' ? 0o10000000 : 0;

/** The error that says why a path no longer leads to its directory. */
export type DirectoryLoss = KeelsonError<'DIRECTORY_LOST'>;

/** An open directory. It is no lock: any number of processes may hold it. */
export class HeldDirectory {
  /** The absolute path that it was opened by, for messages. */
  readonly path: string;
  readonly #fd: number;
  readonly #anchor: string | undefined;
  readonly #subdirectories = new Map<string, HeldDirectory>();
  readonly #watches = new Set<Cancel>();
  /** The owner, and each unfinished `use` or `retain`. */
  #users = 1;
  #isClosed = false;
  #loss: DirectoryLoss | undefined;

  private constructor(path: string, openedBy: string) {
    this.path = path;
    this.#fd = openSync(openedBy, O_PATH | constants.O_DIRECTORY);
    this.#anchor = anchorOf(this.#fd);
  }

  /**
   * Opens an existing directory. With `expectedId`, it must be the one with that {@link id}, which
   * its first holder keeps open until now: the inode of a deleted directory is reused.
   */
  static hold(given: string, expectedId?: string): HeldDirectory {
    const path = resolve(given);
    if (expectedId !== undefined && idAt(path) === 'none') throw lossOf(path, 'is gone');
    const held = new HeldDirectory(path, path);
    if (expectedId === undefined || held.id === expectedId) return held;
    held.close();
    throw lossOf(path, REPLACED);
  }

  /** Device and inode, for another thread or process that must find the same directory. */
  get id(): string {
    this.#assertOpen();
    return idOf(fstatSync(this.#fd, { bigint: true }));
  }

  /**
   * The path for calls of `fs`. Do not keep it: after `close` it may lead anywhere. It is a link,
   * so it serves for entries, and not to rename or remove the directory or to find its parent.
   */
  get anchored(): string {
    this.#assertOpen();
    if (this.#anchor === undefined) this.confirm();
    return this.#anchor ?? this.path;
  }

  /** Throws `DIRECTORY_LOST` if the path leads elsewhere, or was ever seen to. */
  confirm(): void {
    const loss = this.loss();
    if (loss !== undefined) throw loss;
  }

  /** What {@link confirm} would throw. It also covers the subdirectories that are held. */
  loss(): DirectoryLoss | undefined {
    if (this.#users === 0) return this.#loss;
    this.#loss ??= this.#findLoss();
    for (const each of this.#subdirectories.values()) this.#loss ??= each.loss();
    return this.#loss;
  }

  /** Calls `onLoss` once, soon after a loss. Ends when cancelled, or with `close`. */
  watch(clock: Clock, onLoss: (loss: DirectoryLoss) => void): Cancel {
    const check = (): void => {
      const loss = this.loss();
      if (loss === undefined) cancel = clock.after(WATCH_INTERVAL_MS, check);
      else onLoss(loss);
    };
    let cancel = clock.after(WATCH_INTERVAL_MS, check);
    const stop = (): void => cancel();
    this.#watches.add(stop);
    return stop;
  }

  /** Rejects soon after a loss, unless the directory is closed first. It need not be awaited. */
  whenLost(clock: Clock): Promise<never> {
    const { promise, reject } = Promise.withResolvers<never>();
    this.watch(clock, reject);
    promise.catch(() => undefined);
    return promise;
  }

  /** Confirms the directory, and runs `work` on {@link anchored}. Its errors show {@link path}. */
  useSync<T>(work: (anchored: string) => T): T {
    this.confirm();
    try {
      return work(this.anchored);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /** Like {@link useSync}. The anchored path is valid until `work` ends, even after `close`. */
  async use<T>(work: (anchored: string) => Promise<T>): Promise<T> {
    this.confirm();
    const release = this.retain();
    try {
      return await work(this.anchored);
    } catch (error) {
      throw this.explain(error);
    } finally {
      release();
    }
  }

  /** Keeps the descriptor open until the result is called. */
  retain(): Cancel {
    this.#assertOpen();
    this.#users += 1;
    let isReleased = false;
    return () => {
      if (!isReleased) this.#release();
      isReleased = true;
    };
  }

  /** Replaces anchored paths in a text with those that the user knows. */
  show(text: string): string {
    let shown = text;
    for (const each of this.#subdirectories.values()) shown = each.show(shown);
    if (this.#anchor === undefined) return shown;
    return shown.replace(new RegExp(`${this.#anchor}(?!\\d)`, 'g'), () => this.path);
  }

  /** Returns the loss if there is one, or else `error`, with the user's paths in its texts. */
  explain(error: unknown): unknown {
    const seen = new Set<unknown>();
    for (let each = error; Error.isError(each) && !seen.has(each); each = each.cause) {
      seen.add(each);
      for (const field of ['message', 'stack', 'path', 'dest']) {
        const text: unknown = Reflect.get(each, field);
        if (typeof text === 'string') Reflect.set(each, field, this.show(text));
      }
    }
    return this.loss() ?? error;
  }

  /**
   * Holds the entry `name` too, since a volume can be mounted there as well. Undefined if it is no
   * directory. This object closes it.
   */
  subdirectory(name: string): HeldDirectory | undefined {
    const known = this.#subdirectories.get(name);
    if (known !== undefined) return known;
    try {
      const held = new HeldDirectory(join(this.path, name), join(this.anchored, name));
      this.#subdirectories.set(name, held);
      return held;
    } catch (error) {
      if (NO_DIRECTORY.test(systemCode(error) ?? '')) return undefined;
      throw this.explain(error);
    }
  }

  /** Lets go of a subdirectory that the holder itself is about to rename or remove. */
  forget(name: string): void {
    const held = this.#subdirectories.get(name);
    if (held === undefined) return;
    this.confirm();
    this.#subdirectories.delete(name);
    held.close();
  }

  close(): void {
    for (const stop of this.#watches) stop();
    if (!this.#isClosed) this.#release();
    this.#isClosed = true;
  }

  #release(): void {
    if (--this.#users > 0) return;
    for (const each of this.#subdirectories.values()) each.close();
    closeSync(this.#fd);
  }

  #findLoss(): DirectoryLoss | undefined {
    const found = idAt(this.path);
    try {
      return found === 'unknown' ? undefined : this.#compareWith(found);
    } catch (error) {
      // On NFS, the descriptor of a directory that another machine has deleted is stale.
      const isGone = /^(ESTALE|ENOENT)$/.test(systemCode(error) ?? '');
      return isGone ? lossOf(this.path, DELETED) : undefined;
    }
  }

  #compareWith(found: ReturnType<typeof idAt>): DirectoryLoss | undefined {
    // Read again, because overlayfs may renumber a directory when it copies it up.
    const own = fstatSync(this.#fd, { bigint: true });
    if (found === idOf(own)) return undefined;
    if (own.nlink === 0n) return lossOf(this.path, DELETED);
    const now = this.#anchor && readlinkSync(this.#anchor);
    if (now !== undefined && idAt(now) === idOf(own)) {
      return lossOf(this.path, `is at ${now}, and its path no longer leads there`);
    }
    return lossOf(this.path, found === 'none' ? HIDDEN : REPLACED);
  }

  /** Descriptor numbers are reused, so a later use would reach another directory. */
  #assertOpen(): void {
    assert(this.#users > 0, 'a directory is used before it is closed', { path: this.path });
  }
}

const DELETED = 'was deleted';
const REPLACED = 'was replaced by another one, as by a mount';
const HIDDEN = 'is no longer at its path, as after a mount over a parent';

function lossOf(path: string, what: string): DirectoryLoss {
  const message =
    `The directory ${path} ${what}. keelson has stopped working there. Check which directory ` +
    'has your data, put it at that path, and start again';
  const details = { directory: path, isDeleted: what === DELETED };
  return nodeError('DIRECTORY_LOST', message, { details });
}

/** Splits an anchored path, for a child process that gets the descriptor under another number. */
export function splitAnchored(path: string): { fd: number; rest: string } | undefined {
  const [, fd, rest = ''] = /^\/proc\/self\/fd\/(\d+)(.*)$/.exec(path) ?? [];
  return fd === undefined ? undefined : { fd: Number(fd), rest };
}

/** As numbers, inodes above 2^53 would be rounded. */
function idOf({ dev, ino }: BigIntStats): `${bigint}:${bigint}` {
  return `${dev}:${ino}`;
}

function idAt(path: string): ReturnType<typeof idOf> | 'none' | 'unknown' {
  try {
    return idOf(statSync(path, { bigint: true }));
  } catch (error) {
    return NO_DIRECTORY.test(systemCode(error) ?? '') ? 'none' : 'unknown';
  }
}

/** Undefined without Linux's `/proc`, or if Node's permission model forbids its use. */
function anchorOf(fd: number): string | undefined {
  const anchor = `/proc/self/fd/${fd}`;
  const { permission } = process as Partial<Pick<typeof process, 'permission'>>;
  if (process.platform !== 'linux' || permission?.has('fs.write', anchor) === false) {
    return undefined;
  }
  return idAt(`${anchor}/.`) === idOf(fstatSync(fd, { bigint: true })) ? anchor : undefined;
}
